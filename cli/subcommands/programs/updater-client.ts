// Sends the requests of `lyre output` and `lyre restart` to updaters. Spec: programs.md.

import {
  type Batch,
  CHANNEL,
  decodeReply,
  isTabOrBridge,
  type Range,
  type Reply,
  type Request,
} from '../../../src/fleet/common/program-messages.ts'
import { type Channel, type Peer, UsageError } from '../../../src/index.ts'
import { isVisitor } from '../../../src/visitors/visitor-headers.ts'
import type { Visit } from '../../shared/subcommand-runner.ts'
import { formatAge } from '../../terminal/durations.ts'
import type { RemoteProgram } from './targets.ts'

/** Tells these commands from updaters, which are in the same channel. */
export const CLIENT_HEADER = 'lyre-programs-client'

const REPLY_MS = 60_000
/** Covers the 90 s that systemd gives a program to stop, and the time for loading. */
const RESTART_MS = 300_000

/** The updater has left before it replied. */
export class UpdaterGoneError extends Error {}

interface Pending {
  readonly uuid: string
  resolve(reply: Reply): void
  reject(reason: unknown): void
}

/** Each request rejects with the updater's error, an UpdaterGoneError, or the signal's reason. */
export class UpdaterClient {
  readonly #visit: Visit
  readonly #channel: Channel
  readonly #pending = new Map<number, Pending>()
  #lastId = 0

  /** @throws UsageError in an open network. */
  constructor(visit: Visit) {
    const { lyre, signal } = visit
    if (!lyre.isSealed) {
      throw new UsageError(
        'this needs the key of the sealed network, as a deploy does: leave out --open, or get the key with lyre pair --join',
      )
    }
    this.#visit = visit
    this.#channel = lyre.channel(CHANNEL)

    this.#channel.on('message', ({ peer, content }) => {
      const reply = decodeReply(content)
      const pending = reply && this.#pending.get(reply.id)
      if (reply === undefined || pending?.uuid !== peer.uuid) return
      if (reply.error === undefined) pending.resolve(reply)
      else pending.reject(new Error(reply.error))
    })
    this.#channel.on('exit', ({ peer }) => {
      for (const { uuid, reject } of this.#pending.values()) if (uuid === peer.uuid) reject(gone())
    })
    signal.addEventListener('abort', () => {
      for (const { reject } of this.#pending.values()) reject(signal.reason)
    })
  }

  updaters(): Peer[] {
    return this.#channel.peers().filter(mayBeUpdater)
  }

  async list(peer: Peer): Promise<RemoteProgram[]> {
    const { app, programs } = await this.#ask(peer, { id: ++this.#lastId, type: 'list' }, REPLY_MS)
    return programs.map((name) => ({ peer, app, name }))
  }

  /** Asks for each batch only when the caller has taken the one before. */
  async *read({ peer, name }: RemoteProgram, range: Range): AsyncGenerator<Batch> {
    const id = ++this.#lastId
    const timeoutMs = range.follow ? undefined : REPLY_MS
    let batch = await this.#ask(peer, { id, type: 'read', program: name, ...range }, timeoutMs)
    while (batch.lines.length > 0) {
      yield batch
      batch = await this.#ask(peer, { id, type: 'more' }, timeoutMs)
    }
  }

  async restart({ peer, name }: RemoteProgram): Promise<void> {
    await this.#ask(peer, { id: ++this.#lastId, type: 'restart', program: name }, RESTART_MS)
  }

  async #ask(peer: Peer, request: Request, timeoutMs: number | undefined): Promise<Reply> {
    const { network, signal } = this.#visit
    signal.throwIfAborted()
    if (this.#channel.send(peer, JSON.stringify(request)) === 0) throw gone()

    let cancelTimeout = (): void => {}
    try {
      return await new Promise<Reply>((resolve, reject) => {
        this.#pending.set(request.id, { uuid: peer.uuid, resolve, reject })
        if (timeoutMs === undefined) return
        cancelTimeout = network.schedule(timeoutMs, () =>
          reject(
            new Error(`the updater has not answered for ${formatAge(timeoutMs)}: run lyre status`),
          ),
        )
      })
    } finally {
      cancelTimeout()
      this.#pending.delete(request.id)
    }
  }
}

/** Updaters are visitors, because they run `lyre fetch`. */
export function mayBeUpdater(peer: Peer): boolean {
  return isVisitor(peer) && !isTabOrBridge(peer) && !Object.hasOwn(peer.headers, CLIENT_HEADER)
}

function gone(): UpdaterGoneError {
  return new UpdaterGoneError(
    'the updater has left the network before it was done: run lyre status',
  )
}
