// Small files that outlive the process: the synchronous view of a disk.

import { refuseUnknownOptions } from '../../base/unknown-options.ts'
import { UsageError } from '../../errors.ts'
import type { Folder, Storage } from '../host.ts'
import { exists, pathIn, readText, statOf } from './blocking-calls.ts'
import type { FileSystem } from './file-system.ts'
import { type Claim, claimFolder, LOCK } from './folder-lock.ts'
import { replaceFile, replaceFileSoon } from './replace-file.ts'

/** The folders of a file system. */
export function createStorage(fs: FileSystem): Storage {
  return { folder: (path, mode) => folderOf(fs, path, mode), date: () => fs.date() }
}

function folderOf(fs: FileSystem, given: string, mode: number | undefined): Folder {
  // Expand `~` here, because no shell may have done so. If a path with a literal `~` exists, keep
  // using it, so that its data is not lost.
  const isAtHome = /^~([/\\]|$)/.test(given) && !exists(fs, given)
  const folder = isAtHome
    ? attempt(`cannot find ${given}`, () => pathIn(fs, fs.home(), `.${given.slice(1)}`))
    : given
  // Resolve the path now, because the program may change its working directory later.
  const pinned = attempt(`cannot find ${given}`, () =>
    fs.path.isAbsolute(folder) ? folder : pathIn(fs, fs.path.resolve('.'), folder),
  )

  const at = <Result>(verb: string, name: string, act: (path: string) => Result): Result => {
    return attempt(`cannot ${verb} ${pathIn(fs, folder, name)}`, () =>
      act(pathIn(fs, pinned, name)),
    )
  }
  let held: Claim | undefined
  /** The writes that are under way, by the names of their files. */
  const latest = new Map<string, symbol>()

  return {
    path: pinned,
    read: (name) =>
      at('read', name, (path) => {
        const text = readText(fs, path)
        if (text === undefined) checkLinks(fs, path)
        return text
      }),
    list: () =>
      attempt(`cannot read ${folder}`, () =>
        statOf(fs, pinned) ? fs.call('readdir', pinned) : [],
      ),
    realPathOf: (name) => at('read', name, (path) => statOf(fs, path) && fs.call('realpath', path)),
    writtenAt: (name) =>
      at('read', name, (path) => {
        const status = statOf(fs, path)
        return status?.isFile() ? status.mtimeMs : undefined
      }),
    write: (name, text, options = {}) => {
      refuseUnknownOptions('write()', options, {
        isSecret: true,
        isPublic: true,
        like: true,
      })
      latest.delete(name)
      held?.renew()
      at('write', name, (path) => replaceFile(fs, path, text, options))
    },
    async writeSoon(name, text, options) {
      held?.renew()
      const path = pathIn(fs, pinned, name)
      const own = Symbol(name)
      const isLatest = () => latest.get(name) === own
      latest.set(name, own)
      await replaceFileSoon(fs, path, text, isLatest, options).catch((error: unknown) => {
        if (isLatest()) throw explained(`cannot write ${path}`, error)
      })
    },
    renew: () => held?.renew(),
    claim() {
      const claim = at('write', LOCK, () => claimFolder(fs, pinned, mode))
      held = claim
      return () => {
        held = undefined
        claim.release()
      }
    },
  }
}

function attempt<Result>(what: string, act: () => Result): Result {
  try {
    return act()
  } catch (error) {
    throw explained(what, error)
  }
}

function explained(what: string, error: unknown): UsageError {
  if (error instanceof UsageError) return error
  // Strip the syscall and path that Node.js appends. The path may be that of a temporary file, or
  // contain a secret.
  const { message, syscall, code } = error as Error & { syscall?: string; code?: string }
  const [reason] = message.split(`, ${syscall}`)
  const cause = Object.assign(new Error(reason), { code })
  return new UsageError(`${what}: ${reason}`, { cause })
}

/**
 * @throws Error if the path has a dangling link, for example to an unmounted disk. The file must
 *   then not be treated as absent.
 */
function checkLinks(fs: FileSystem, path: string): void {
  const parent = fs.path.dirname(path)
  if (exists(fs, path) || parent === path) return
  checkLinks(fs, parent)
  if (statOf(fs, path, 'lstat')?.isSymbolicLink()) {
    throw new Error(`the link ${path} leads nowhere (ENOENT)`)
  }
}
