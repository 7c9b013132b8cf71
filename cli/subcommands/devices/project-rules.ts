// Brings the rules of a project file into the list of devices, and describes how the two differ.

import { listingOf } from '../../../src/fleet/common/device-listing.ts'
import { isRefused } from '../../../src/fleet/common/refusal.ts'
import { commandFor } from '../../../src/fleet/common/typed-commands.ts'
import {
  describeRefusal,
  isOwner,
  saveRules,
  showChanges,
  unenforcedNotes,
} from '../../../src/fleet/laptop/device-list.ts'
import { formatRole, ownerAdvice } from '../../../src/fleet/plan/key-advice.ts'
import { type Lyre, UsageError } from '../../../src/index.ts'
import { devices, hasDevices } from '../../../src/libraries/devices/index.ts'
import {
  missingOf,
  missingRules,
  surplusRoles,
  surplusRules,
} from '../../../src/project/list-differences.ts'
import type { Project } from '../../../src/project/model.ts'
import { formatRule } from '../../../src/project/rights.ts'
import type { KeySettings } from '../../shared/key-flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Visit, VisitHooks } from '../../shared/subcommand-runner.ts'
import { askYesOrNo } from '../../terminal/prompts.ts'
import { describeMissingKey } from './joining.ts'

/** The flags that replace the question before a change of the list. */
export interface ConsentFlags {
  readonly yes?: true
  readonly dryRun?: true
}

export const YES_HELP = 'change the list of devices or a group, and send stale packages'

/** Adds the rules that a deploy needs. A machine that is no owner only warns of them. */
export async function addRulesForDeploy(
  context: Visit,
  project: Project,
  flags: ConsentFlags,
  io: ProcessIo,
): Promise<void> {
  if (!hasDevices(context.lyre)) return
  const listing = devices(context.lyre).list()
  const added = missingRules(project, listing).map(formatRule)
  if (added.length === 0) return

  if (!isOwner(context.lyre)) {
    context.warn(
      `the list of devices lacks rules: ${added.join(', ')}. ${ownerAdvice(project, listing)}`,
    )
    return
  }
  showChanges(context, project, { added })
  await requireConsent(context, 'change the list of devices', flags, io)
  await saveRules(context, project)
}

/** @throws UsageError unless the user agrees to the action. */
export async function requireConsent(
  { output, signal }: VisitHooks,
  action: string,
  { yes, dryRun }: ConsentFlags,
  io: ProcessIo,
): Promise<void> {
  if (yes || dryRun) return
  await output.ready()
  const answer = await askYesOrNo(io, `Do you want to ${action}?`, signal, false)
  if (answer) return
  const how = answer === undefined ? 'add --yes' : 'run this again and answer y'
  throw new UsageError(`nothing has changed: to ${action}, ${how}`)
}

/** Says for `lyre status` how the list differs from the project. */
export function describeRights(lyre: Lyre, project: Project, flags: KeySettings): string[] {
  if (isRefused(lyre)) return [describeRefusal(lyre, project)]
  if (!hasDevices(lyre))
    return describeMissingKey(project, flags)?.split('\n') ?? unenforcedNotes(project, undefined)

  const listing = devices(lyre).list()
  const listed = project.machines.filter((machine) =>
    listing.devices.some(({ name }) => name === machine.name),
  )
  const missing = missingRules(project, listing).map(formatRule)
  const surplus = surplusRules(project, listing).map(formatRule)
  for (const machine of listed) {
    const { roles, nodes } = missingOf(machine, listing)
    missing.push(...roles.map((role) => formatRole(machine.name, role)))
    missing.push(...nodes.map((node) => `${machine.name} has the name ${node}`))
    surplus.push(
      ...surplusRoles(project, machine, listing).map((role) => formatRole(machine.name, role)),
    )
  }

  const note = (state: string, lines: readonly string[], remedy: string): string[] =>
    lines.length === 0 ? [] : [`${state} in the list of devices: ${lines.join(', ')}. ${remedy}`]
  return [
    ...note('Missing', missing, `Add that with ${commandFor(project, 'install')}`),
    ...note('Surplus', surplus, `Remove that with ${commandFor(project, 'install', '--prune')}`),
    ...unenforcedNotes(project, listing),
  ]
}

/** The rules that the programs need, and that an enforced list lacks. */
export function lackingRulesOf(lyre: Lyre, project: Project): string[] {
  const listing = listingOf(lyre)
  return listing?.isEnforced ? missingRules(project, listing).map(formatRule) : []
}

/** @throws UsageError if programs would lack rights that this computer cannot give them. */
export function refuseWithoutRules(lyre: Lyre, project: Project): void {
  const rules = lackingRulesOf(lyre, project)
  if (rules.length === 0 || isOwner(lyre)) return
  throw new UsageError(
    `nothing is deployed, because the list of devices lacks rules: ${rules.join(', ')}. ${ownerAdvice(project, devices(lyre).list())}. To send only the code, add --code-only`,
  )
}
