// Notices a --peer that matches no node of the saved logs, because an empty result would look like
// a node without records in that time.

import { sorted } from '../../../src/base/sort-order.ts'
import { listNames, sanitize } from '../../../src/base/wording.ts'
import type { LogLine } from '../../../src/index.ts'
import { isNodeCalled, type LogFilter } from './settings.ts'

const NAMES_MAX = 1_000

/** Watches the nodes of one query. */
export class UnknownPeers {
  #unknown: readonly string[]
  readonly #names = new Set<string>()

  constructor({ peer = [] }: LogFilter) {
    this.#unknown = peer
  }

  /** Call it with each line, whether or not the filter wants it. */
  add({ node }: Pick<LogLine, 'node'>): void {
    if (this.#unknown.length === 0) return
    this.#unknown = this.#unknown.filter((called) => !isNodeCalled(node, called))
    if (node.name !== '' && this.#names.size < NAMES_MAX) this.#names.add(node.name)
  }

  report(warn: (what: string) => void): void {
    const names = sorted([...this.#names].map((name) => sanitize(name)))
    const known = names.length === 0 ? 'no named node' : listNames(names)
    for (const called of this.#unknown)
      warn(`--peer ${sanitize(called)} matches no node in these logs. They have ${known}`)
  }
}
