// Reads the list of devices, and saves the rules of a project in it.

import { basename } from 'node:path'
import { listNames } from '../../base/wording.ts'
import { type Lyre, TimeoutError, UsageError } from '../../index.ts'
import { hasDevices } from '../../libraries/devices/has-devices.ts'
import type { DeviceListing } from '../../libraries/devices/index.ts'
import { devices } from '../../libraries/devices/index.ts'
import { listedRulesOf, missingRules } from '../../project/list-differences.ts'
import type { Project } from '../../project/model.ts'
import type { RoleRule } from '../../project/rights.ts'
import { rulesOf } from '../../project/rights.ts'
import { isRefused, refusalOf } from '../common/refusal.ts'
import { commandFor, ownCommand } from '../common/typed-commands.ts'
import { recoveryCommand } from '../plan/key-advice.ts'
import type { Mesh, Reporter } from './operator.ts'

/** Rules and roles, as sentences. */
interface ListChanges {
  readonly added: readonly string[]
  readonly removed?: readonly string[]
}

/**
 * Starts the node, and gets the latest list from the devices.
 * @returns undefined with one shared key.
 * @throws UsageError if the devices refuse this computer.
 */
export async function readList(
  { lyre, signal, warn }: Mesh,
  project: Project,
): Promise<DeviceListing | undefined> {
  await lyre.start({ signal })
  await lyre.synced({ signal })
  if (isRefused(lyre)) throw new UsageError(describeRefusal(lyre, project))

  const listing = hasDevices(lyre) ? devices(lyre).list() : undefined
  for (const note of unenforcedNotes(project, listing)) warn(note)
  return listing
}

export function isOwner(lyre: Lyre): boolean {
  return lyre.device?.roles.includes('owner') === true
}

export function showChanges(
  { print, printJson }: Reporter,
  project: Project,
  { added, removed = [] }: ListChanges,
): void {
  if (added.length + removed.length === 0) return
  printJson({ event: 'rules', time: Date.now(), added, removed })
  print(`${basename(project.file)} asks for these changes to the list of devices:`)
  for (const line of added) print(`  + ${line}`)
  for (const line of removed) print(`  - ${line}`)
}

/** Adds the missing rules and removes the given ones, with one change for each role. */
export async function saveRules(
  context: Mesh,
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
export async function spreadList({ lyre, signal, warn }: Mesh): Promise<void> {
  const { saved, unsaved, behind, absent } = await devices(lyre).spread({ signal })
  const lacking = [...unsaved, ...behind, ...(saved.length === 0 ? absent : [])]
  if (lacking.length === 0) return
  warn(
    `the changed list of devices is not saved on ${listNames(lacking)} yet: ${ownCommand()} devices passes it on`,
  )
}

export function unenforcedNotes(project: Project, listing: DeviceListing | undefined): string[] {
  if (listing?.isEnforced || rulesOf(project).length === 0) return []
  const why =
    listing === undefined
      ? `without a key for each device: ${commandFor(project, 'devices', 'init')} begins a list of devices`
      : `until you run ${commandFor(project, 'devices', 'enforce')}`
  return [`"may" in ${basename(project.file)} has no effect ${why}`]
}

export function describeRefusal(lyre: Lyre, project: Project): string {
  // A list that is missing or damaged here says nothing about who is in it.
  const refusal = refusalOf(lyre)
  if (refusal?.cause === 'list-in-doubt') return refusal.text
  return `this computer is not in the list of devices: run ${recoveryCommand(project)} with the recovery key, or let an owner run ${ownCommand()} pair --as NAME`
}

export function ignoreTimeout(error: unknown): void {
  if (!(error instanceof TimeoutError)) throw error
}
