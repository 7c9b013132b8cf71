// Where a program of a project may write. It follows the unit that `lyre install` writes, in
// cli/subcommands/install/machine/.

import { posix } from 'node:path'
import type { Sandbox } from '../../world/disk/sandbox.ts'
import { APPS, DATA, OUTSIDE_ADVICE } from '../files/installed-app.ts'
import { isWithin } from '../files/project-paths.ts'
import { userSite } from '../stack-traces.ts'
import { type Placement, stateFolderOf } from './programs.ts'

const WRITABLE = ['/tmp', '/var/tmp', '/dev', '/proc', '/sys', DATA]
/** On a real machine, the updater saves the list of devices here. A simulated one has none. */
const KEYS = '/etc/lyre'
const WRITE_ADVICE =
  'On its machine, a program can write only to its state folder (HOME), to /tmp, and to the paths that "data" lists in the project file'

export function sandboxOf(placement: Placement, warn: (text: string) => void): Sandbox {
  const { project, machine, program } = placement
  const home = stateFolderOf(placement)
  const writable = [...WRITABLE, KEYS, home]
  if (machine.isRoot) writable.push('/run', '/var/run')
  if (machine.isRoot || machine.capabilities.includes('CAP_DAC_OVERRIDE')) writable.push(APPS)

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
      warn(`${program.name} may not write in ${place}. ${WRITE_ADVICE}`)
      return WRITE_ADVICE
    },
    adviceForMissing(path) {
      const isOwn = isWithin(posix.join(APPS, project.name), path) || isWithin(DATA, path)
      return isWithin(APPS, path) && !isOwn ? OUTSIDE_ADVICE : undefined
    },
  }
}
