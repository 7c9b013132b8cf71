/** Real nodes that log only what a test tells them. */

import type { Test } from 'tap'
import type { Timer } from '../../src/host/host.ts'
import { systemHost } from '../../src/host/system/index.ts'
import type { Lyre, LyreOptions } from '../../src/index.ts'
import { PubSocketSender } from '../../src/node/log/pub-socket-sender.ts'
import { entryOf, RING } from './log.ts'
import { createNode } from './nodes.ts'

/** A node and its log. */
export class Logger {
  readonly lyre: Lyre
  readonly sender: PubSocketSender
  readonly #timer: Timer
  #told = 0

  constructor(lyre: Lyre) {
    const { clock } = systemHost
    this.#timer = clock.timer(() => this.sender.handleTimeout(clock.now()))
    this.lyre = lyre
    this.sender = new PubSocketSender(
      systemHost,
      { uuid: lyre.uuid, name: lyre.name, level: 'debug', ...RING },
      { rearmTimer: () => this.#timer.set(this.sender.pollTimeout()) },
    )
    this.sender.start(String(lyre.endpoint))
    lyre.on('enter', ({ peer }) => {
      const { 'X-ZRELOG': header } = peer.headers
      if (header !== undefined) this.sender.announce(peer.uuid, header, ['127.0.0.1'])
    })
    lyre.on('exit', ({ peer }) => this.sender.forget(peer.uuid))
  }

  /** Logs this number of texts, with their numbers. */
  say(count: number): void {
    for (let index = 0; index < count; index++) {
      this.sender.log(entryOf(`${this.lyre.name} ${++this.#told}`))
    }
  }

  async stop(): Promise<void> {
    await this.sender.stop()
    this.#timer.set(Number.POSITIVE_INFINITY)
  }
}

/** Creates and starts a logger. */
export async function startLogger(t: Test, options: LyreOptions): Promise<Logger> {
  const { lyre } = createNode(t, options)
  await lyre.start()
  const logger = new Logger(lyre)
  t.teardown(() => logger.stop())
  return logger
}
