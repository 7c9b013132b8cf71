// Answers `lyre output` and `lyre restart` in the updater. Spec: programs/programs.md.

import type { Channel, Lyre, Peer } from '../../index.ts'
import { hasDevices } from '../../libraries/devices/has-devices.ts'
import { devices } from '../../libraries/devices/index.ts'
import {
  type Batch,
  CHANNEL,
  decodeRequest,
  isTabOrBridge,
  type Range,
  type Reply,
  type Request,
} from '../common/program-messages.ts'

/** Each read is a process, so their number is limited. */
const READS_MAX = 64

/** The programs of one application on this machine. */
export interface LocalPrograms {
  readonly app: string
  readonly names: readonly string[]
  /** Whether a trial, a probation or a rollback is under way. */
  isOnTrial(): boolean
  read(name: string, range: Range, signal: AbortSignal): AsyncIterator<Batch>
  /** @throws Error if the program does not keep running. */
  restart(name: string): Promise<void>
}

interface Read {
  readonly batches: AsyncIterator<Batch>
  readonly ending: AbortController
  isBusy: boolean
}

/** Serves the programs until the node stops. In an open network, it does nothing. */
export function servePrograms(lyre: Lyre, programs: LocalPrograms): void {
  if (lyre.isSealed) new ProgramServer(lyre, programs).listen(lyre.channel(CHANNEL))
}

class ProgramServer {
  readonly #lyre: Lyre
  readonly #programs: LocalPrograms
  /** By the uuid of the reader and the id of its request. */
  readonly #reads = new Map<string, Read>()

  constructor(lyre: Lyre, programs: LocalPrograms) {
    this.#lyre = lyre
    this.#programs = programs
  }

  listen(channel: Channel): void {
    channel.on('message', async ({ peer, content }) => {
      const request = decodeRequest(content)
      if (request === undefined || isTabOrBridge(peer)) return
      const reply = await this.#answer(peer, request)
      channel.send(peer, JSON.stringify({ ...reply, id: request.id }))
    })
    channel.on('exit', ({ peer }) => {
      for (const key of this.#reads.keys()) if (key.startsWith(peer.uuid)) this.#endRead(key)
    })
  }

  async #answer(peer: Peer, request: Request): Promise<Partial<Reply>> {
    const { app, names } = this.#programs
    if (request.type === 'list') return { app, programs: names }

    const key = `${peer.uuid} ${request.id}`
    const result: Partial<Reply> =
      this.#refusal(peer) ??
      (await this.#perform(key, request).catch(({ message }: Error) => ({ error: message })))

    // The next line can take days, and the peer may have lost its right by then.
    const reply = this.#refusal(peer) ?? result
    if (reply.lines === undefined) this.#endRead(key)
    return reply
  }

  #refusal(peer: Peer): Partial<Reply> | undefined {
    const { app } = this.#programs
    if (!hasDevices(this.#lyre) || devices(this.#lyre).allows('update', app, peer)) return undefined
    const role = peer.device?.roles[0] ?? 'ROLE'
    return {
      error: `this needs the right update, as a deploy does. An owner adds it with: lyre allow ${role} update ${app}`,
    }
  }

  async #perform(
    key: string,
    request: Exclude<Request, { type: 'list' }>,
  ): Promise<Partial<Reply>> {
    if (request.type === 'more') return this.#nextBatch(key)
    if (!this.#programs.names.includes(request.program)) throw new Error('there is no such program')
    if (request.type === 'read') {
      this.#beginRead(key, request.program, request)
      return this.#nextBatch(key)
    }

    if (this.#programs.isOnTrial()) {
      throw new Error(
        'a deploy is testing a version there, and a restart would count as a crash: try again after the deploy',
      )
    }
    await this.#programs.restart(request.program)
    return {}
  }

  #beginRead(key: string, program: string, range: Range): void {
    this.#endRead(key)
    if (this.#reads.size >= READS_MAX) {
      throw new Error('the machine has too many readers: end another lyre output')
    }
    const ending = new AbortController()
    const batches = this.#programs.read(program, range, ending.signal)
    this.#reads.set(key, { batches, ending, isBusy: false })
  }

  async #nextBatch(key: string): Promise<Partial<Batch>> {
    const read = this.#reads.get(key)
    if (read === undefined || read.isBusy) throw new Error('the request is out of turn')

    read.isBusy = true
    const next = await read.batches.next()
    read.isBusy = false
    return next.done ? {} : next.value
  }

  #endRead(key: string): void {
    this.#reads.get(key)?.ending.abort()
    this.#reads.delete(key)
  }
}
