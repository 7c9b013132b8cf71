// Brings the rules of a project file into the list of devices, and describes how the two differ.

import { basename } from 'node:path'
import {
  listedRulesOf,
  missingOf,
  missingRules,
  surplusRoles,
  surplusRules,
} from '../../../project/list-differences.ts'
import type { Project } from '../../../project/model.ts'
import { formatRule, type RoleRule, rulesOf } from '../../../project/rights.ts'
import { type Lyre, UsageError } from '../../../src/index.ts'
import { type DeviceListing, devices, hasDevices } from '../../../src/libraries/devices/index.ts'
import { listNames } from '../../shared/event-formatter.ts'
import { ownCommand } from '../../shared/flags.ts'
import type { KeySettings } from '../../shared/key-flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Visit, VisitHooks } from '../../shared/subcommand-runner.ts'
import { askYesOrNo } from '../../terminal/prompts.ts'
import { isRefused } from '../feed/settings.ts'
import { commandFor } from '../install/fleet/comparison.ts'
import { describeMissingKey, recoveryCommand } from './joining.ts'
import { ignoreTimeout } from './list-change.ts'

/** The flags that replace the question before a change of the list. */
export interface ConsentFlags {
  readonly yes?: true
  readonly dryRun?: true
}

/** Rules and roles, as sentences. */
interface ListChanges {
  readonly added: readonly string[]
  readonly removed?: readonly string[]
}

export const YES_HELP = 'with a project file: change the list of devices without asking'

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

/**
 * Starts the node, and gets the latest list from the devices.
 * @returns undefined with one shared key.
 * @throws UsageError if the devices refuse this computer.
 */
export async function readList(
  { lyre, signal, warn }: Visit,
  project: Project,
): Promise<DeviceListing | undefined> {
  await lyre.start({ signal })
  await lyre.synced({ signal })
  if (isRefused(lyre)) throw new UsageError(describeRefusal(project))

  const listing = hasDevices(lyre) ? devices(lyre).list() : undefined
  for (const note of unenforcedNotes(project, listing)) warn(note)
  return listing
}

export function isOwner(lyre: Lyre): boolean {
  return lyre.device?.roles.includes('owner') === true
}

export function ownerAdvice(project: Project, listing: DeviceListing): string {
  const owners = listing.devices.filter(({ roles }) => roles.includes('owner'))
  return `Only an owner can change the list: run this on ${owners.map(({ name }) => name).join(' or ')}, or first run ${recoveryCommand(project)} with the recovery key`
}

export function showChanges(
  { print, printJson }: VisitHooks,
  project: Project,
  { added, removed = [] }: ListChanges,
): void {
  if (added.length + removed.length === 0) return
  printJson({ event: 'rules', time: Date.now(), added, removed })
  print(`${basename(project.file)} asks for these changes to the list of devices:`)
  for (const line of added) print(`  + ${line}`)
  for (const line of removed) print(`  - ${line}`)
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
  const answer = await askYesOrNo(io, `Do you want to ${action}?`, signal)
  if (answer) return
  const how = answer === undefined ? 'add --yes' : 'run this again and answer y'
  throw new UsageError(`nothing has changed: to ${action}, ${how}`)
}

/** Adds the missing rules and removes the given ones, with one change for each role. */
export async function saveRules(
  context: Visit,
  project: Project,
  removed: readonly RoleRule[] = [],
): Promise<void> {
  const { lyre, signal } = context
  const list = devices(lyre)
  const roles = new Set([...missingRules(project, list.list()), ...removed].map(({ role }) => role))
  if (roles.size === 0) return

  for (const role of roles) {
    const kept = listedRulesOf(list.list(), role).filter(
      ({ right, pattern }) =>
        !removed.some((one) => one.role === role && one.right === right && one.pattern === pattern),
    )
    const wanted = rulesOf(project).filter((rule) => rule.role === role)
    await list.setRules(role, [...kept, ...wanted], { timeoutMs: 0, signal }).catch(ignoreTimeout)
  }
  await spreadList(context)
}

/** Waits for the devices that are present. The others get the list from them. */
export async function spreadList({ lyre, signal, warn }: Visit): Promise<void> {
  const { saved, unsaved, behind, absent } = await devices(lyre).spread({ signal })
  const lacking = [...unsaved, ...behind, ...(saved.length === 0 ? absent : [])]
  if (lacking.length === 0) return
  warn(
    `the changed list of devices is not saved on ${listNames(lacking)} yet: ${ownCommand()} devices passes it on`,
  )
}

/** Says for `lyre status` how the list differs from the project. */
export function describeRights(lyre: Lyre, project: Project, flags: KeySettings): string[] {
  if (isRefused(lyre)) return [describeRefusal(project)]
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

export function formatRole(device: string, role: string): string {
  return `${device} has the role ${role}`
}

function unenforcedNotes(project: Project, listing: DeviceListing | undefined): string[] {
  if (listing?.isEnforced || rulesOf(project).length === 0) return []
  const why =
    listing === undefined
      ? `without a key for each device: ${commandFor(project, 'devices', 'init')} begins a list of devices`
      : `until you run ${commandFor(project, 'devices', 'enforce')}`
  return [`"may" in ${basename(project.file)} has no effect ${why}`]
}

function describeRefusal(project: Project): string {
  return `this computer is not in the list of devices: run ${recoveryCommand(project)} with the recovery key, or let an owner run ${ownCommand()} pair --as NAME`
}
