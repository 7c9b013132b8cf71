// Marks a new SD card until an install or a deploy has passed there. Its programs run after a
// failed replacement too, so nothing else tells it from a machine that has worked.

import { type CrashFacts, isCrash } from '../../../protocol/updates/facts.ts'
import { crashLogOf, INSTALLATIONS } from '../../project/machine-paths.ts'
import type { UnitSite } from '../systemd/unit-switch.ts'

type Site = Pick<UnitSite, 'machine' | 'app'>

export type ProgramCrashes = CrashFacts & { readonly program: string }

/** Only the existence of the file counts. */
export function markReplacement({ machine, app }: Site): Promise<void> {
  return machine.write(pathOf(app), '{}\n')
}

export function hasReplacementMark({ machine, app }: Site): boolean {
  return machine.read(pathOf(app)) !== undefined
}

export async function removeReplacementMark(site: Site): Promise<void> {
  if (hasReplacementMark(site)) await site.machine.remove(pathOf(site.app))
}

/** The counts with which the next updater begins. It takes a damaged log for an empty one. */
export function readCrashCounts({ machine, app }: Site): ProgramCrashes[] {
  try {
    return JSON.parse(machine.read(crashLogOf(app)) ?? '').crashes.filter(isCrash)
  } catch {
    return []
  }
}

function pathOf(app: string): string {
  return `${INSTALLATIONS}/${app}/replacement.json`
}
