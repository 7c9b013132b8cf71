// The warnings of a node about files, and the problems that peers report.
// Spec: files.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { FilesProblem } from '../../../protocol/files/files.ts'
import { readStatus, statusKey } from '../../../protocol/files/fleet.ts'
import type { Lyre } from '../../node/lyre.ts'
import type { Holding } from './holding.ts'

/** A warning is not repeated within this time, and there are at most so many different ones. */
const QUIET_MS = 60_000
const WARNINGS_MAX = 256

const REASONS: Readonly<Record<FilesProblem, string>> = {
  other: 'see the message there',
  damaged: 'a piece from here arrived damaged, and is requested again',
  'too-large': 'it is larger than allowed there (bytesMax, --max)',
  'in-the-way': 'other files are in the way there',
  'no-rights': 'it may not write into its folder',
  unsafe: 'it takes the list of files for wrong or unsafe',
}

/** A peer has given up the version that this node offers with a key. */
export type FailureListener = (uuid: Uuid, key: string, reason: string) => void

/** The warnings of one node about files. */
export class FileWarnings {
  readonly #lyre: Lyre
  readonly #recent = new Set<string>()
  readonly #listeners = new Set<FailureListener>()
  #forgetAt = 0

  constructor(lyre: Lyre) {
    this.#lyre = lyre
  }

  /** Calls back before the warning about a failed fetch of a peer. @returns a function that ends this. */
  watchFailures(listener: FailureListener): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /** A peer reports a problem with something that this node offers. */
  handleProblem(uuid: Uuid, { key, value }: Holding, problem: FilesProblem): void {
    let reason = REASONS[problem]
    if (problem !== 'damaged') {
      for (const listener of this.#listeners) listener(uuid, key, reason)
      const said = this.#lyre.values(statusKey(key)).find(({ peer }) => peer.uuid === uuid)
      const { entries = [], more = 0, reason: told } = readStatus(said?.value) ?? {}
      const names = entries.map(({ name }) => name).join(', ')
      if (names !== '') {
        const start = problem === 'other' ? 'it cannot write' : `${reason}:`
        reason = `${start} ${names}${more > 0 ? ` and ${more} more` : ''}`
      } else if (problem === 'other' && told) reason = told
    }
    this.warn(`${this.#lyre.peer(uuid)?.name ?? uuid} has not got ${value.name}: ${reason}`)
  }

  /** @param topic warnings with the same one count as repetitions. */
  warn(text: string, topic = text): void {
    const now = this.#lyre.clock.now()
    if (now >= this.#forgetAt) {
      this.#recent.clear()
      this.#forgetAt = now + QUIET_MS
    }
    if (this.#recent.has(topic) || this.#recent.size === WARNINGS_MAX) return
    this.#recent.add(topic)
    this.#lyre.emit('warning', { type: 'warning', code: 'offer-failed', text, causes: [] })
  }
}
