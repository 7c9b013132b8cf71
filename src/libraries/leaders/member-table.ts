// The members of roles, as live values show them.
// Spec: leaders.md.

import { ROLE_PREFIX } from '../../../protocol/leaders/leaders.ts'
import {
  type Member,
  type MemberStatus,
  readMemberStatus,
  termIn,
} from '../../../protocol/leaders/members.ts'
import {
  knownValues,
  type Lyre,
  listen,
  perNode,
  Rights,
  UsageError,
  type ValueEvent,
} from '../kit.ts'

/** The member table of a node. From the first call on, the node wants the values of all roles. */
export const memberTableOf = perNode((lyre) => new MemberTable(lyre))

/** A member status, with the highest term that this node knows of. */
type OwnStatus = MemberStatus & { readonly term: number }

/** A term that a node has published, with that node's name. */
export interface NamedTerm {
  readonly name: string
  readonly term: number
}

/** A node, and its live value for a role. */
interface PeerValue {
  readonly peer: Pick<Lyre, 'uuid' | 'name'>
  readonly value: unknown
}

/** The members of all roles that one node sees. */
export class MemberTable {
  readonly #lyre: Lyre
  readonly #rights: Rights
  readonly #own = new Map<string, OwnStatus>()
  /** By role: the highest term that fence() has let pass. */
  readonly #fenced = new Map<string, number>()
  readonly #watchers = new Set<{ readonly role: string; readonly changed: () => void }>()

  constructor(lyre: Lyre) {
    this.#lyre = lyre
    this.#rights = Rights.of(lyre)
    lyre.want(`${ROLE_PREFIX}*`)
    listen(lyre, 'value', ({ peer, key, value }: ValueEvent) => {
      if (!key.startsWith(ROLE_PREFIX)) return
      const role = key.slice(ROLE_PREFIX.length)
      // A value with only a term is that of a fence, which needs no right.
      if (readMemberStatus(value) !== undefined) this.#rights.refusal(peer, 'lead', role)
      this.#notify(role)
    })
    for (const type of ['silent', 'heard', 'stop'] as const)
      listen(lyre, type, () => this.#notify())
  }

  /**
   * Publishes or deletes the status of this node.
   * @throws UsageError if the node has too many values.
   */
  publish(role: string, status: OwnStatus | undefined): void {
    this.#lyre.set(ROLE_PREFIX + role, this.#valueOf(role, status))
    if (status === undefined) this.#own.delete(role)
    else this.#own.set(role, status)
    this.#notify(role)
  }

  /** Publishes the term below which the fence of this node refuses commands. */
  publishFence(role: string, term: number): void {
    if (term <= (this.#fenced.get(role) ?? 0)) return
    this.#fenced.set(role, term)
    try {
      this.publish(role, this.#own.get(role))
    } catch (error) {
      // The fence also has to work on a node that has too many values. Its next call tries again.
      if (!(error instanceof UsageError)) throw error
      this.#fenced.delete(role)
    }
  }

  /** The terms that members and fences have published for a role, in ascending order. */
  terms(role: string): NamedTerm[] {
    return this.#peerValuesOf(role, this.#valueOf(role, this.#own.get(role)))
      .map(({ peer, value }) => ({ name: peer.name, term: termIn(value) }))
      .sort((one, other) => one.term - other.term)
  }

  /** The names of all roles that have a value, sorted. */
  roles(): string[] {
    const keys = knownValues(this.#lyre).map(({ key }) => key)
    const theirs = keys.filter((key) => key.startsWith(ROLE_PREFIX))
    const roles = theirs.map((key) => key.slice(ROLE_PREFIX.length))
    return [...new Set([...roles, ...this.#own.keys()])].sort()
  }

  /**
   * The members of a role, including this node, sorted by name. Silent peers are left out, because
   * they may have lost power.
   */
  members(role: string): Member[] {
    return this.#peerValuesOf(role, this.#own.get(role))
      .filter(({ peer }) => this.#lyre.peer(peer.uuid)?.state !== 'silent')
      .flatMap(({ peer: { uuid, name }, value }) => {
        const status = readMemberStatus(value)
        return status === undefined ? [] : [{ uuid, name, ...status, term: termIn(value) }]
      })
      .sort((one, other) => (one.name + one.uuid < other.name + other.uuid ? -1 : 1))
  }

  /**
   * Calls back when the members of a role may have changed.
   * @returns a function that ends this.
   */
  watch(role: string, changed: () => void): () => void {
    const watcher = { role, changed }
    this.#watchers.add(watcher)
    const unwatch = this.#rights.watch(changed)
    return () => {
      this.#watchers.delete(watcher)
      unwatch()
    }
  }

  /** The values of the nodes that may take part in a role now. */
  #peerValuesOf(role: string, own: unknown): PeerValue[] {
    const lyre = this.#lyre
    return [...knownValues(lyre, ROLE_PREFIX + role), { peer: lyre, value: own }].filter(
      ({ peer }) => this.#rights.allows(peer, 'lead', role),
    )
  }

  #valueOf(role: string, status: OwnStatus | undefined): object | undefined {
    const fenced = this.#fenced.get(role)
    if (fenced === undefined) return status
    return { ...status, term: Math.max(fenced, status?.term ?? 0) }
  }

  #notify(role?: string): void {
    for (const watcher of this.#watchers) {
      if (role === undefined || role === watcher.role) watcher.changed()
    }
  }
}
