// Reports the problems of a role, such as missing voters or mismatched options.

import { NEVER } from '../../../protocol/base/time.ts'
import { type ElectionConfig, majorityOf } from '../../../protocol/leaders/leaders.ts'
import type { Census } from '../../../protocol/leaders/members.ts'
import type { Scope, WarningCode } from '../kit.ts'
import type { NamedTerm } from './member-table.ts'

/**
 * How long a voter may be missing before it is reported. After a power cut, all machines boot
 * within this time.
 */
const BOOT_MS = 120_000

/**
 * Raises each problem that two checks in a row find, because nodes never start at the same moment.
 */
export class RoleWarnings {
  readonly #scope: Scope
  readonly #role: string
  readonly #config: ElectionConfig
  /** The problems that the last check found, keyed by their text. */
  #found = new Map<string, { readonly code: WarningCode; readonly isReported: boolean }>()
  #hasIgnored = false
  /** Since when each missing voter is missing. */
  #missingAts = new Map<string, number>()

  constructor(scope: Scope, role: string, config: ElectionConfig) {
    this.#scope = scope
    this.#role = role
    this.#config = config
    if (config.voters.length !== 2) return
    const text = `${role} has two voters and needs both, so it has no leader when one fails: add a third voter`
    scope.raise('no-failover', text, { subject: role, severity: 'warning' })
  }

  /**
   * Call it periodically.
   * @param isStarting whether the voter of this node still waits for its disk.
   * @param ignored a term that is too far above the known one.
   */
  check(census: Census, isStarting: boolean, ignored: NamedTerm | undefined): void {
    this.#checkTerm(ignored)
    this.#checkAbsent(census)
    const before = this.#found
    this.#found = new Map()
    const subject = this.#role
    for (const [code, text] of this.#problems(census, isStarting)) {
      if (before.get(text)?.isReported === false) {
        this.#scope.raise(code, text, { subject, topic: text, quietMs: 0 })
      }
      this.#found.set(text, { code, isReported: before.has(text) })
    }
    for (const [text, { code }] of before) if (!this.#found.has(text)) this.#scope.clear(code, text)
  }

  /**
   * Raises `voter-absent` for long-missing voters, unless `peer-missing` (a crash) or `no-majority`
   * already reports them.
   */
  #checkAbsent({ missing }: Census): void {
    const { lyre } = this.#scope
    const now = lyre.clock.now()
    this.#missingAts = new Map(missing.map((name) => [name, this.#missingAts.get(name) ?? now]))

    const hasCrashed = (name: string): boolean =>
      lyre.problems().some(({ code, subject }) => code === 'peer-missing' && subject === name)
    const absent = [...this.#missingAts].flatMap(([name, at]) =>
      now - at < BOOT_MS || hasCrashed(name) ? [] : name,
    )
    const hasMajority = this.#config.voters.length - missing.length >= majorityOf(this.#config)
    if (absent.length === 0 || !hasMajority) {
      this.#scope.clear('voter-absent')
      return
    }

    const lower = absent.map((name) => name.toLowerCase())
    const like = [lyre, ...lyre.peers()].find(
      ({ name }) => lower.includes(name.toLowerCase()) && !absent.includes(name),
    )
    const advice = like
      ? `a node is called ${like.name}, so correct the name`
      : 'start its program, or correct the name in voters'
    const text = `the voter ${absent.join(', ')} of ${this.#role} does not take part, so the role survives fewer failures: ${advice}`
    this.#scope.raise('voter-absent', text, {
      subject: this.#role,
      severity: 'warning',
      quietMs: NEVER,
    })
  }

  #checkTerm(ignored: NamedTerm | undefined): void {
    if (ignored === undefined) this.#scope.clear('term-ignored')
    else if (this.#hasIgnored) {
      const text = `${ignored.name} names term ${ignored.term} of ${this.#role}, which this node ignores because it is too far above its own: check that node`
      this.#scope.note('term-ignored', text, { subject: this.#role, severity: 'warning' })
    }
    this.#hasIgnored = ignored !== undefined
  }

  *#problems(
    { missing, doubled, mismatched }: Census,
    isStarting: boolean,
  ): Iterable<[WarningCode, string]> {
    const role = this.#role
    const config = this.#config
    const [other] = mismatched
    if (other !== undefined) {
      const text = `${other.name} has ${describe(other)} for ${role}, but this node has ${describe(config)}`
      yield [
        'voters-differ',
        `${text}; they do not vote for each other, and only one side may lead: give all nodes the same`,
      ]
    }

    for (const name of doubled) {
      const text = `several voters of ${role} have the name ${name}, so their votes do not count`
      yield ['voters-differ', `${text}: give each node its own name`]
    }

    const own = this.#scope.lyre.name
    if (isStarting)
      yield ['vote-unsaved', `${own} does not vote for ${role} until its disk answers`]

    const absent = [...missing.filter((name) => !isStarting || name !== own), ...doubled].sort()
    if (absent.length > 0 && config.voters.length - absent.length < majorityOf(config)) {
      const text = `${role} can have no leader, because it needs ${majorityOf(config)} of ${config.voters.length} voters`
      yield ['no-majority', `${text}. Missing: ${absent.join(', ')}`]
    }
  }
}

function describe({ voters, leaseMs }: ElectionConfig): string {
  return `${voters.length === 0 ? 'no voters' : `the voters ${voters.join(', ')}`} and a lease of ${leaseMs} ms`
}
