// The warnings about files, and the problems that peers report.
// Spec: files.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { andMore } from '../../../protocol/base/short-lists.ts'
import type { FilesProblem } from '../../../protocol/files/files.ts'
import { readStatus, statusKey } from '../../../protocol/files/fleet.ts'
import { knownValues, type Scope, type WarningOptions } from '../kit.ts'
import type { Holding } from './served-version.ts'

/**
 * The limit on warnings per minute. It is high, because every machine of a large fleet may fail in
 * the same minute.
 */
const PER_MINUTE_MAX = 256

const REASONS: Readonly<Record<FilesProblem, string>> = {
  other: 'see the message there',
  damaged: 'a piece from here arrived damaged, and is requested again',
  'too-large': 'it is larger than allowed there (bytesMax, --max)',
  'in-the-way': 'other files are in the way there',
  'no-rights': 'it may not write into its folder',
  unsafe: 'it takes the list of files for wrong or unsafe',
}

/** Called when a peer has given up fetching the version that this node offers under `key`. */
export type FailureListener = (uuid: Uuid, key: string, reason: string) => void

/** Emits the warning `offer-failed`. */
export function warnOfOffer(scope: Scope, text: string, options?: WarningOptions): void {
  scope.warn('offer-failed', text, {
    perMinuteMax: PER_MINUTE_MAX,
    severity: 'warning',
    ...options,
  })
}

/**
 * Emits only the warning, for a failure that should not also be listed as the problem
 * `offer-failed`.
 */
export function emitOfferWarning(scope: Scope, text: string): void {
  scope.emitWarning('offer-failed', text, { perMinuteMax: PER_MINUTE_MAX })
}

/** The problems that the peers of one node report. */
export class PeerProblems {
  readonly #scope: Scope
  readonly #listeners = new Set<FailureListener>()

  constructor(scope: Scope) {
    this.#scope = scope
  }

  /**
   * Registers a listener that is called before each warning about a peer's failed fetch.
   * @returns a function that unsubscribes.
   */
  watchFailures(listener: FailureListener): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /** A peer reports a problem with something that this node offers. */
  handleProblem(uuid: Uuid, { key, value }: Holding, problem: FilesProblem): void {
    const { lyre } = this.#scope
    let reason = REASONS[problem]
    if (problem !== 'damaged') {
      for (const listener of this.#listeners) listener(uuid, key, reason)
      const announced = knownValues(lyre, statusKey(key)).find(({ peer }) => peer.uuid === uuid)
      const { entries = [], more = 0, reason: reported } = readStatus(announced?.value) ?? {}
      const names = entries.map(({ name }) => name).join(', ')
      if (names !== '') {
        const start = problem === 'other' ? 'it cannot write' : `${reason}:`
        reason = `${start} ${names}${andMore(more)}`
      } else if (problem === 'other' && reported) reason = reported
    }
    warnOfOffer(
      this.#scope,
      `${lyre.peer(uuid)?.name ?? uuid} has not got ${value.name}: ${reason}`,
      { subject: value.name, peerUuid: uuid },
    )
  }
}
