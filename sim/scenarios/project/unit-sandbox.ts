// Where a program of a project may write. It renders the description, as a unit does.

import { APPS, KEYS } from '../../../src/project/machine-paths.ts'
import type { ProgramDescription } from '../../../src/project/program-description.ts'
import { WRITE_ADVICE } from '../../../src/project/write-advice.ts'
import type { Sandbox } from '../../world/disk/sandbox.ts'
import { DATA, OUTSIDE_ADVICE } from '../files/installed-app.ts'
import { isWithin } from '../files/project-paths.ts'
import { userSite } from '../stack-traces.ts'

const WRITABLE = ['/tmp', '/var/tmp', '/dev', '/proc', '/sys', DATA]

export function sandboxOf(
  name: string,
  description: ProgramDescription,
  warn: (text: string) => void,
): Sandbox {
  const { home, isRoot, capabilities } = description
  // Root owns the applications.
  const ignoresOwners = isRoot || capabilities.includes('CAP_DAC_OVERRIDE')
  const opened = description.writable.filter((path) => ignoresOwners || path !== APPS)
  // On a real machine, the updater saves the list of devices in KEYS. A simulated one has none.
  const writable = [...WRITABLE, KEYS, home, ...opened]
  if (opened.includes('/run')) writable.push('/var/run')

  return {
    home,
    allow: (folder) => void writable.push(folder),
    refusalOf(path) {
      if (writable.some((folder) => isWithin(folder, path))) return undefined
      return isWithin(APPS, path) ? 'EACCES' : 'EROFS'
    },
    reportRefusal(folder) {
      // A program that catches the errors of its disk would otherwise pass, and save nothing.
      const site = userSite()
      const place = site === undefined ? folder : `${folder} (${site})`
      warn(`${name} may not write in ${place}. ${WRITE_ADVICE}`)
      return WRITE_ADVICE
    },
    adviceForMissing(path) {
      const isOwn = isWithin(description.folder, path) || isWithin(DATA, path)
      return isWithin(APPS, path) && !isOwn ? OUTSIDE_ADVICE : undefined
    },
  }
}
