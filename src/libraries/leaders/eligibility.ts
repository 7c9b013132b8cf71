// What the list of devices allows this node in one role.
// Spec: leaders.md.

import type { ElectionConfig } from '../../../protocol/leaders/leaders.ts'
import { type Lyre, quoted, Rights, type Scope } from '../kit.ts'

/**
 * The name in `voters` that this node was meant to have. The node's actual name differs if the list
 * of devices does not allow that name on this machine.
 */
export function intendedVoterOf(lyre: Lyre, voters: readonly string[]): string | undefined {
  if (voters.includes(lyre.name)) return lyre.name
  return voters.find((voter) => Rights.of(lyre).nameOf(lyre, voter) === lyre.name)
}

/** Whether this node may lead or vote in a role. That changes with the list of devices. */
export class Eligibility {
  readonly #scope: Scope
  readonly #rights: Rights
  readonly #role: string
  readonly #config: ElectionConfig

  constructor(scope: Scope, role: string, config: ElectionConfig) {
    this.#scope = scope
    this.#rights = Rights.of(scope.lyre)
    this.#role = role
    this.#config = config
  }

  get mayLead(): boolean {
    return this.#rights.allows(this.#scope.lyre, 'lead', this.#role)
  }

  get mayVote(): boolean {
    return this.mayLead && this.#config.voters.includes(this.#scope.lyre.name)
  }

  /** Reports missing rights. Call it periodically, because a reported refusal expires. */
  check(): void {
    const { lyre } = this.#scope
    const role = this.#role
    this.#rights.refusal(lyre, 'lead', role)
    const voter = intendedVoterOf(lyre, this.#config.voters)
    if (voter === undefined || voter === lyre.name) {
      this.#scope.clear('forbidden')
      return
    }
    const device = quoted(lyre.device?.name ?? 'DEVICE')
    const text = `this node does not vote for ${role}: it is called ${lyre.name}, because its machine may not use the name ${voter}. An owner allows that with: lyre devices set ${device} --node ${quoted(voter)}`
    this.#scope.raise('forbidden', text, { subject: role })
  }
}
