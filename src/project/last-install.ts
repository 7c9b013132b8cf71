// Finds the package manager that has last written `node_modules`. Each one leaves the records and
// the lock files of the others lying, and does not keep them up to date.

import { statSync } from 'node:fs'
import { dirname, join, sep } from 'node:path'

export type Manager = 'npm' | 'pnpm' | 'yarn' | 'bun'

export interface LastInstall {
  readonly manager: Manager
  /** The folder of the project, or of its workspace. */
  readonly folder: string
}

const PNPM_STORE = join(sep, 'node_modules', '.pnpm', sep)
/** What an install writes. Bun has only its lock file. Of equal times, the first one wins. */
const RECORDS: readonly (readonly [path: string, manager: Manager])[] = [
  ['node_modules/.modules.yaml', 'pnpm'],
  ['node_modules/.yarn-integrity', 'yarn'],
  ['node_modules/.yarn-state.yml', 'yarn'],
  ['node_modules/.package-lock.json', 'npm'],
  ['bun.lock', 'bun'],
  ['bun.lockb', 'bun'],
]

/** @param installed the real folders of the project's direct dependencies, without linked ones. */
export function findLastInstall(
  folder: string,
  installed: readonly string[],
): LastInstall | undefined {
  // A copy changes the times, and npm writes its record even with --package-lock-only. So the
  // times decide only if the packages do not show it.
  const [top = ''] = installed[0]?.split(PNPM_STORE) ?? []
  const isInStore = (path: string): boolean => path.startsWith(top + PNPM_STORE)
  if (installed.length > 0 && installed.every(isInStore)) return { manager: 'pnpm', folder: top }
  return findLastRecord(folder, installed)
}

function findLastRecord(folder: string, installed: readonly string[]): LastInstall | undefined {
  const [last] = RECORDS.flatMap(([path, manager]) => {
    const record = statSync(join(folder, path), { throwIfNoEntry: false })
    if (record === undefined) return []
    // Git writes lock files too, so only the packages show when Bun has installed.
    const times =
      manager === 'bun' ? installed.map((one) => statSync(one).ctimeMs) : [record.mtimeMs]
    return { manager, writtenAt: Math.max(0, ...times) }
  }).sort((one, other) => other.writtenAt - one.writtenAt)
  if (last !== undefined) return { manager: last.manager, folder }
  return dirname(folder) === folder ? undefined : findLastRecord(dirname(folder), installed)
}
