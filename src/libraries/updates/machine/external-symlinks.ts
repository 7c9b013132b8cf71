// Fixes relative symlinks that point out of a folder, which would break when it moves two levels
// deeper to become a release folder.

import { codeOf, UsageError } from '../../kit.ts'
import { changeFolder, orAbsent } from './fs-helpers.ts'
import { type InstallRoot, TEMP_LINK } from './install-root.ts'

const REFUSALS = ['EACCES', 'EPERM']

/**
 * Makes outward relative symlinks absolute, so that they work before and after the move. It can be
 * called again after a crash.
 * @param tops the names in `TO` that will move.
 * @throws UsageError if this user cannot replace a link.
 */
export async function pinOutwardLinks(root: InstallRoot, tops: readonly string[]): Promise<void> {
  const { disk, store, to } = root
  const visit = async (name: string): Promise<void> => {
    const path = store.join(to, name)
    const stats = await orAbsent(disk.lstat(path))
    if (stats?.isDirectory()) {
      for (const one of await disk.readdir(path)) {
        if (one !== TEMP_LINK) await visit(`${name}/${one}`).catch(skipUnreadable)
      }
    } else if (stats?.isSymbolicLink() && name.includes('/')) {
      const target = await outwardTargetOf(root, name, tops)
      if (target !== undefined) await replaceLink(root, path, target)
    }
  }
  for (const top of tops) await visit(top).catch(skipUnreadable)
}

/**
 * The absolute target for a symlink that the move would break.
 * @returns undefined if the link stays valid.
 */
async function outwardTargetOf(
  { disk, store, to }: InstallRoot,
  name: string,
  tops: readonly string[],
): Promise<string | undefined> {
  const target = await disk.readlink(store.join(to, name))
  if (disk.path.isAbsolute(target)) return undefined
  const steps = target.split('/').filter((step) => step !== '' && step !== '.')
  let depth = name.split('/').length - 1
  while (depth > 0 || tops.includes(steps[0] ?? '')) {
    const step = steps.shift()
    if (step === undefined) return undefined
    depth += step === '..' ? -1 : 1
  }
  let start = await disk.realpath(to)
  for (; steps[0] === '..'; steps.shift()) start = disk.path.dirname(start)
  // The remaining path segments may be symlinks, so they are not normalized.
  return [disk.path.join(start, steps.shift() ?? ''), ...steps].join('/')
}

async function replaceLink({ disk }: InstallRoot, path: string, target: string): Promise<void> {
  const folder = disk.path.dirname(path)
  const tempPath = disk.path.join(folder, TEMP_LINK)
  try {
    await changeFolder(disk, folder, async () => {
      await disk.rm(tempPath, { force: true })
      await disk.symlink(target, tempPath)
      await disk.rename(tempPath, path)
    })
  } catch (error) {
    if (!REFUSALS.includes(`${codeOf(error)}`)) throw error
    throw new UsageError(
      `the update would break the relative link ${path}, and this user cannot replace it: let it lead to ${target}`,
    )
  }
  await disk.sync(folder)
}

/**
 * Ignores errors from a folder that belongs to another user or was just removed, so that it does
 * not block the update.
 */
function skipUnreadable(error: unknown): void {
  if (![...REFUSALS, 'ENOENT'].includes(`${codeOf(error)}`)) throw error
}
