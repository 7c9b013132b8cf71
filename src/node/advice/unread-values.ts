// Notices a node that gets the values of all its peers by default, and has no use for them.

import type { CallSite } from '../../base/call-site.ts'
import type { UsageWarnings } from './usage-warnings.ts'

/** Fewer values cost too little to warn of. */
const VALUES_MIN = 100
/** A program gets this time for its first read, because all values come at once at the start. */
const FIRST_READ_MS = 30_000

const UNREAD =
  'this node receives all values of all its peers and reads none, which wastes airtime: give it the option want: [], or list there the keys that it reads'

/** The values that a node without the option `want` has received. */
export class UnreadValues {
  readonly #usageWarnings: UsageWarnings
  readonly #site: CallSite
  #count = 0
  #firstAt: number | undefined

  /** @param site where the program has created the node. */
  constructor(usageWarnings: UsageWarnings, site: CallSite) {
    this.#usageWarnings = usageWarnings
    this.#site = site
  }

  /** A value has arrived that no handler gets. */
  add(now: number): void {
    this.#firstAt ??= now
    if (++this.#count < VALUES_MIN || now < this.#firstAt + FIRST_READ_MS) return
    this.#usageWarnings.warn('values-unread', UNREAD, this.#site)
  }
}
