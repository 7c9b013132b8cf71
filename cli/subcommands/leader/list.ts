// `lyre leader list`: lists the roles in the network, and leaves.

import { compareTexts, sorted } from '../../../src/base/sort-order.ts'
import { sanitize } from '../../../src/base/wording.ts'
import { findRoles, type RoleStatus } from '../../../src/libraries/leaders/index.ts'
import { completenessOf } from '../../../src/visitors/incomplete-results.ts'
import type { MinimumWaitSettings, NodeSettings } from '../../shared/flags.ts'
import { isNameChosen, type PeerFilterSettings, reportEmpty } from '../../shared/peer-flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { visit } from '../../shared/subcommand-runner.ts'
import { tableOf } from '../../terminal/table.ts'

/** The flags of `lyre leader list`. */
type ListSettings = NodeSettings & PeerFilterSettings & MinimumWaitSettings

/** Longer texts are cut. */
const CELL_LENGTH_MAX = 60
const HEADS = ['ROLE', 'LEADER', 'TERM', 'CONTENDERS', 'VOTERS', 'MISSING']

/** Looks for roles, and prints them. */
export function listLeaders(settings: ListSettings, io: ProcessIo): Promise<number> {
  return visit(settings, io, async (visit) => {
    const { lyre, signal, print, printJson, warn } = visit
    await lyre.start({ signal })

    const answer = await visit.gather((options) => findRoles(lyre, options), settings.wait)
    const isShown = (name: string) => isNameChosen(lyre, name, settings)
    const roles = answer.items
      .filter((role) => settings.peer === undefined || namesIn(role).some(isShown))
      .map(sortNames)
      .sort((one, other) => compareTexts(one.role, other.role))

    printJson({
      reply: 'roles',
      roles: roles.map((role) => ({ ...role, leader: role.leader ?? null })),
      ...completenessOf(answer),
    })
    if (roles.length === 0) reportEmpty(visit, settings, 'takes part in a role')
    else print(tableOf(HEADS, roles.map(rowOf)))

    for (const { role, disagreeing } of roles.filter((role) => role.disagreeing.length > 0)) {
      const names = sanitize(disagreeing.join(', '))
      warn(
        `${sanitize(role)}: other --voters or another --lease on ${names}; use the same everywhere`,
      )
    }
    return 0
  })
}

function namesIn({ contenders, voters, disagreeing }: RoleStatus): string[] {
  return [...contenders, ...(voters === 'none' ? [] : voters), ...disagreeing]
}

function sortNames(role: RoleStatus): RoleStatus {
  return {
    ...role,
    voters: role.voters === 'none' ? 'none' : sorted(role.voters),
    missing: sorted(role.missing),
    contenders: sorted(role.contenders),
    disagreeing: sorted(role.disagreeing),
  }
}

function rowOf({ role, leader, contenders, voters, missing }: RoleStatus): string[] {
  const lists = [contenders, voters === 'none' ? [voters] : voters, missing]
  const cells = [role, leader?.name, leader?.term?.toString(), ...lists.map((list) => list.join())]
  return cells.map((cell) => sanitize(cell || '-', CELL_LENGTH_MAX))
}
