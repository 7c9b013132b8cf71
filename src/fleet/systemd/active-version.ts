// Reads which version of an application is active on a machine.

import { readlinkSync } from 'node:fs'
import { APPS } from '../../project/machine-paths.ts'
import type { UnitSite } from './unit-switch.ts'

/** The first digits of the id of the version that a program gets if it starts now. */
export function activeVersionOf({ machine, app }: Pick<UnitSite, 'machine' | 'app'>): string {
  try {
    const [root] = readlinkSync(machine.at(`${APPS}/${app}`)).split('/')
    return readlinkSync(machine.at(`${APPS}/${root}/current`))
  } catch {
    // Somebody has replaced the link, which the updates report.
    return 'unknown'
  }
}
