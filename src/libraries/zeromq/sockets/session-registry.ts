// Tracks all sessions of a context. When the program is otherwise done, it keeps the process alive
// until their messages are sent.

import type { Pipe } from '../../../../protocol/sockets/pipe.ts'
import type { Timer } from '../../../host/host.ts'
import type { SocketHost } from '../../../host/socket-host.ts'
import type { ContextSettings } from './options.ts'
import type { SendHold } from './send-hold-after-block.ts'
import { deadlineOf, NEVER, weakTimer } from './timers.ts'

/** If process exit is delayed for this long, a warning says why. */
const WARNING_MS = 500
const WARNING = 'Waiting for queued ZeroMQ messages to be delivered.'
const ADVICE = " Set 'context.blocky = false' to change this behaviour."

/** The methods of a session that are needed when the program exits. */
export interface LingeringSession {
  /** Whether it has messages for which the program has to wait. */
  readonly isAwaited: boolean
  linger(): void
  stay(): void
  exit(): void
  abandon(): void
  handleProcessEnd(): void
}

export class Sessions {
  readonly #host: SocketHost
  readonly #sendHold: SendHold
  readonly #all = new Set<LingeringSession>()
  readonly #byPipe = new WeakMap<Pipe, LingeringSession>()
  /** The sessions for which the end of the program waits. */
  readonly #awaited = new Set<LingeringSession>()
  readonly #warning: Timer
  #unwatch: (() => void) | undefined

  constructor(host: SocketHost, settings: ContextSettings, sendHold: SendHold) {
    this.#host = host
    this.#sendHold = sendHold
    this.#warning = weakTimer(host, () => host.warn(settings.blocky ? WARNING + ADVICE : WARNING))
  }

  add(session: LingeringSession): void {
    this.#all.add(session)
    this.#unwatch ??= this.#host.watchProgram({
      idle: () => this.#awaitAll(),
      exit: () => this.#flushAll(),
    })
  }

  link(pipe: Pipe, session: LingeringSession): void {
    this.#byPipe.set(pipe, session)
  }

  /** See `PatternHandlers.dismiss()`. */
  dismiss(pipe: Pipe): void {
    this.#byPipe.get(pipe)?.linger()
  }

  remove(session: LingeringSession): void {
    this.#all.delete(session)
    this.handleProgress(session)
    if (this.#all.size > 0) return
    this.#unwatch?.()
    this.#unwatch = undefined
  }

  /** Messages of a session have left. */
  handleProgress(session: LingeringSession): void {
    if (!this.#awaited.has(session) || session.isAwaited) return
    this.#awaited.delete(session)
    session.stay()
    this.#host.release()
    if (this.#awaited.size === 0) this.#warning.set(NEVER)
  }

  #flushAll(): void {
    this.#sendHold.release()
    for (const session of this.#all) session.handleProcessEnd()
  }

  #awaitAll(): void {
    for (const session of this.#all) {
      if (!session.isAwaited) session.abandon()
      if (!session.isAwaited || this.#awaited.has(session)) continue
      if (this.#awaited.size === 0) this.#warning.set(deadlineOf(this.#host, WARNING_MS))
      this.#awaited.add(session)
      this.#host.hold()
      session.exit()
    }
  }
}
