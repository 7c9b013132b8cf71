// `lyre output --follow`: follows each selected program, also on machines that come later or again.

import { sanitize } from '../../../src/base/wording.ts'
import type { Peer } from '../../../src/index.ts'
import { printLines } from './output-lines.ts'
import { listPrograms } from './program-search.ts'
import type { ProgramVisit } from './program-visit.ts'
import {
  jsonOf,
  labelOf,
  type RemoteProgram,
  selectsMachine,
  selectsProgram,
  shortLabelOf,
} from './targets.ts'
import { UpdaterGoneError } from './updater-client.ts'

const POLL_MS = 500

/** How far a program was read. */
interface Progress {
  position: string
}

export class Follower {
  readonly #visit: ProgramVisit
  readonly #count: number
  /** By label: the programs that are followed, or whose machine may come back. */
  readonly #progress = new Map<string, Progress>()
  /** The uuids of the present updaters that were asked. */
  readonly #asked = new Set<string>()

  /** @param count how many of the existing lines of each program to show. */
  constructor(visit: ProgramVisit, count: number) {
    this.#visit = visit
    this.#count = count
  }

  /** Runs until Ctrl-C, or until nothing is left to wait for. */
  async run(programs: readonly RemoteProgram[]): Promise<void> {
    const { lyre, client, signal, pause } = this.#visit
    lyre.on('exit', ({ peer }) => this.#asked.delete(peer.uuid))
    for (const program of programs) {
      this.#asked.add(program.peer.uuid)
      void this.#follow(program, undefined)
    }

    while (!signal.aborted && this.#progress.size > 0) {
      for (const peer of client.updaters()) void this.#meet(peer)
      await pause(POLL_MS).catch(() => {})
    }
  }

  async #meet(peer: Peer): Promise<void> {
    if (this.#asked.has(peer.uuid) || !selectsMachine(this.#visit, peer)) return
    this.#asked.add(peer.uuid)

    for (const program of await listPrograms(this.#visit, peer)) {
      if (!selectsProgram(this.#visit, program)) continue
      this.#announce(program, 'connected', 'its updater has connected')
      void this.#follow(program, this.#progress.get(labelOf(program))?.position)
    }
  }

  async #follow(program: RemoteProgram, after: string | undefined): Promise<void> {
    const visit = this.#visit
    const label = labelOf(program)
    const progress: Progress = { position: after ?? '' }
    this.#progress.set(label, progress)

    try {
      const range = { count: this.#count, follow: true, after }
      for await (const { lines, position } of visit.client.read(program, range)) {
        progress.position = position
        await printLines(visit, program, lines)
      }
      throw new Error('the journal has ended: run this command again')
    } catch (error) {
      // After a power cut, the new updater can enter before the old one has expired.
      const isLatest = this.#progress.get(label) === progress
      if (error instanceof UpdaterGoneError) {
        if (isLatest)
          this.#announce(program, 'disconnected', 'its updater has left: waiting for it')
        return
      }
      if (isLatest) this.#progress.delete(label)
      visit.fail(`${label}: ${(error as Error).message}`, program.peer.name)
    }
  }

  #announce(program: RemoteProgram, event: string, text: string): void {
    this.#visit.printJson({ event, time: Date.now(), ...jsonOf(program) })
    this.#visit.warn(`${sanitize(shortLabelOf(program, this.#visit.projectName))}: ${text}`)
  }
}
