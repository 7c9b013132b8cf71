// The warnings of a node about its roles.

import { type Charter, majorityOf } from '../../../protocol/leaders/leaders.ts'
import type { Census } from '../../../protocol/leaders/members.ts'
import type { Scope, WarningCode } from '../kit.ts'

/** Warns once of each problem that two checks in a row find, because nodes never start at the same moment. */
export class RoleWarnings {
  readonly #scope: Scope
  readonly #role: string
  readonly #charter: Charter
  /** By text: whether it has been reported. */
  #found = new Map<string, boolean>()

  constructor(scope: Scope, role: string, charter: Charter) {
    this.#scope = scope
    this.#role = role
    this.#charter = charter
    if (charter.voters.length !== 2) return
    const text = `${role} has two voters and needs both, so it has no leader when one fails: add a third voter`
    scope.warn('no-failover', text)
  }

  /** Call it at a steady pace. @param isStarting whether the voter of this node still waits for its disk. */
  check(census: Census, isStarting: boolean): void {
    const before = this.#found
    this.#found = new Map()
    for (const [code, text] of this.#problems(census, isStarting)) {
      if (before.get(text) === false) this.#scope.warn(code, text, { quietMs: 0 })
      this.#found.set(text, before.has(text))
    }
  }

  *#problems(
    { missing, doubled, strangers }: Census,
    isStarting: boolean,
  ): Iterable<[WarningCode, string]> {
    const [role, charter] = [this.#role, this.#charter]
    const [stranger] = strangers
    if (stranger !== undefined) {
      const text = `${stranger.name} has ${describe(stranger)} for ${role}, but this node has ${describe(charter)}`
      yield ['voters-differ', `${text}; they do not vote for each other: give all nodes the same`]
    }
    for (const name of doubled) {
      const text = `several voters of ${role} have the name ${name}, so their votes do not count`
      yield ['voters-differ', `${text}: give each node its own name`]
    }
    const own = this.#scope.lyre.name
    if (isStarting)
      yield ['vote-unsaved', `${own} does not vote for ${role} until its disk answers`]
    const absent = [...missing.filter((name) => !isStarting || name !== own), ...doubled].sort()
    if (absent.length > 0 && charter.voters.length - absent.length < majorityOf(charter)) {
      const text = `${role} can have no leader, because it needs ${majorityOf(charter)} of ${charter.voters.length} voters`
      yield ['no-majority', `${text}. Missing: ${absent.join(', ')}`]
    }
  }
}

function describe({ voters, leaseMs }: Charter): string {
  return `${voters.length === 0 ? 'no voters' : `the voters ${voters.join(', ')}`} and a lease of ${leaseMs} ms`
}
