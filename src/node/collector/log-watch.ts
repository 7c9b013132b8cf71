// Shows the logs of all nodes to a program that has a node already.

import { EventEmitter } from 'eventemitter3'
import { NEVER } from '../../../protocol/base/time.ts'
import type { LogLevel } from '../../../protocol/log/log.ts'
import { UsageError } from '../../errors.ts'
import type { Timer } from '../../host/host.ts'
import { type LogLine, lineOf } from '../log/lines.ts'
import { LogChannel } from '../log/log-channel.ts'
import { LogReceiver } from '../log/log-receiver.ts'
import type { Lyre } from '../lyre.ts'
import { Membership } from '../security/membership.ts'
import { HOLD_MS } from './collector.ts'

/** The handler of each event, for `watch.on(type, handler)`. */
export interface LogWatchEvents {
  /** A record, a gap or a restart, as a collector emits it. */
  line: (line: LogLine) => void
}

/** The logs of all nodes, until it is closed. Create it with watchLogs(). */
export class LogWatch extends EventEmitter<LogWatchEvents> {
  readonly #receiver: LogReceiver
  readonly #timer: Timer

  /** Use watchLogs(). */
  constructor(lyre: Lyre, level: LogLevel) {
    super()
    const exchange = LogChannel.of(lyre)
    if (exchange === undefined) throw new UsageError('watchLogs() takes a node')

    const { host } = lyre
    const timer = host.clock.timer(() => receiver.handleTimeout(host.clock.now()))
    const receiver: LogReceiver = new LogReceiver(
      host,
      // A watch listens on no port of its own, so it accepts no connections.
      { level, holdMs: HOLD_MS, connectionsMax: 0, membership: new Membership(host, undefined) },
      {
        event: (collected) => {
          try {
            this.emit('line', lineOf(collected))
          } catch (error) {
            host.surface(error)
          }
        },
        rearmTimer: () => timer.set(receiver.pollTimeout()),
      },
    )

    receiver.attach(exchange, { keeps: false })
    this.#receiver = receiver
    this.#timer = timer
  }

  /** How many nodes log, including those that have no record of this level. */
  get nodeCount(): number {
    return this.#receiver.diagnostics().connections
  }

  /** Stops watching, and emits the records that are still held back. It is idempotent. */
  close(): void {
    void this.#receiver.stop()
    this.#timer.set(NEVER)
  }

  /** Calls close() at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close()
  }

  /** Keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  protected get [Symbol.toStringTag](): string {
    return 'LogWatch'
  }
}
