// Asks before a change of the list of devices, and describes how it differs from a project file.

import { isRefused } from '../../../src/fleet/common/refusal.ts'
import { commandFor } from '../../../src/fleet/common/typed-commands.ts'
import { describeRefusal, unenforcedNotes } from '../../../src/fleet/laptop/device-list.ts'
import { compareRights } from '../../../src/fleet/plan/rights-comparison.ts'
import { type Lyre, UsageError } from '../../../src/index.ts'
import { hasDevices } from '../../../src/libraries/devices/has-devices.ts'
import { devices } from '../../../src/libraries/devices/index.ts'
import type { Project } from '../../../src/project/model.ts'
import type { KeySettings } from '../../shared/key-flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { VisitHooks } from '../../shared/subcommand-runner.ts'
import { askYesOrNo } from '../../terminal/prompts.ts'
import { describeMissingKey } from './joining.ts'

/** The flags that replace the question before a change of the list. */
export interface ConsentFlags {
  readonly yes?: true
  readonly dryRun?: true
}

export const YES_HELP = 'change the list of devices or a group, and send stale packages'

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
  const { missing, surplus } = compareRights(project, listing)
  const note = (state: string, lines: readonly string[], remedy: string): string[] =>
    lines.length === 0 ? [] : [`${state} in the list of devices: ${lines.join(', ')}. ${remedy}`]
  return [
    ...note('Missing', missing, `Add that with ${commandFor(project, 'install')}`),
    ...note('Surplus', surplus, `Remove that with ${commandFor(project, 'install', '--prune')}`),
    ...unenforcedNotes(project, listing),
  ]
}
