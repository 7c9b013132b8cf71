// Replaces a file atomically, so that a power failure leaves the old or the new content. Normally a
// temporary file is renamed over it. If that is impossible, as for a file that is bind-mounted into
// a container, the old file is rewritten in place. The steps are generators, so that saveFile() can
// run them asynchronously, and the state and keys of a node synchronously.

import { codeOf, isMissing } from '../../base/disk-helpers.ts'
import { noteHandled } from '../../base/failure-observer.ts'
import type { DiskPaths, DiskStats } from '../host.ts'

type MaybePromise<Result> = Result | Promise<Result>

/** Yields the result of each call, which may be a promise, and is resumed with its value. */
export type Steps<Result = void> = Generator<unknown, Result, unknown>

/** A part of `Disk`, whose calls may also block. */
export interface StepDisk {
  readonly path: DiskPaths
  stat(path: string): MaybePromise<DiskStats>
  lstat(path: string): MaybePromise<DiskStats>
  realpath(path: string): MaybePromise<string>
  readlink(path: string): MaybePromise<string>
  readdir(path: string): MaybePromise<string[]>
  open(path: string, flags: 'wx' | 'r+', mode?: number): MaybePromise<StepFile>
  rename(from: string, to: string): MaybePromise<void>
  unlink(path: string): MaybePromise<void>
  sync(folder: string): MaybePromise<void>
}

/** The methods of `DiskFile` that replace() needs, either synchronous or asynchronous. */
export interface StepFile {
  stat(): MaybePromise<DiskStats>
  readFile(): MaybePromise<Uint8Array>
  write(bytes: Uint8Array, offset: 0, length: number, position: 0): MaybePromise<unknown>
  truncate(bytes: number): MaybePromise<void>
  chmod(mode: number): MaybePromise<void>
  chown?(uid: number, gid: number): MaybePromise<void>
  sync(): MaybePromise<void>
  close(): MaybePromise<void>
}

/** What is written. */
export interface Replacement {
  readonly bytes: Uint8Array
  /** The permissions of a new file, before the umask. */
  readonly mode: number
  /** Whether an existing file loses its permissions for "others". */
  readonly isSecret: boolean
  /** Whether a new file gets `mode` whatever the umask is. */
  readonly isPublic?: boolean
  /** As in `WriteOptions`. */
  readonly like?: string | undefined
  /** Returns 12 hexadecimal digits for the name of a temporary file. They differ at each call. */
  draw(): string
  /**
   * When each folder was last scanned for stale temporary files. Without this map, every
   * replacement scans its folder.
   */
  readonly sweptAt?: {
    get(folder: string): number | undefined
    set(folder: string, at: number): unknown
  }
}

const TEMPORARY_NAME = /^\.lyre-[\da-f]{12}\.draft$/
/** A temporary file that is older than this is stale. */
const STALE_MS = 60_000
/** A disk overwrites this many bytes atomically. */
const SECTOR_BYTES = 512
/** The permissions of users other than the owner and the group. */
const EVERYBODY = 0o007
/** Errors that mean that the folder, the owner or a mount does not allow replacing the file. */
const IRREPLACEABLE: readonly unknown[] = ['EACCES', 'EPERM', 'EROFS', 'EBUSY', 'EXDEV', 'EINVAL']

/**
 * The name of a temporary file. It does not contain the target's name, because that may already
 * have the maximum length.
 */
export function temporaryName(digits: string): string {
  return `.lyre-${digits}.draft`
}

/**
 * Replaces or creates a file, and ends when it is on the disk. Links, owner and mode stay.
 * @throws the error of the system. The file has its old content then.
 */
export function* replace(disk: StepDisk, path: string, content: Replacement): Steps {
  // This also rejects a loop of symbolic links.
  const old = yield* unlessMissing(() => disk.stat(path))
  if (old?.isFile() === false) {
    throw Object.assign(new Error('it is not a file'), { code: 'EISDIR', path })
  }
  const target = yield* follow(disk, path)
  // A rename breaks hard links. So a hard-linked file is rewritten in place, but only if it fits
  // one sector and cannot be torn.
  const isShared =
    old !== undefined && old.nlink > 1 && Math.max(old.size, content.bytes.length) <= SECTOR_BYTES
  try {
    if (!isShared) return yield* writeAndRename(disk, target, content, old)
  } catch (error) {
    if (old === undefined) throw error
    if (!IRREPLACEABLE.includes(codeOf(error)) && !(yield* isMounted(disk, target, old)))
      throw error
  }
  yield* withFile(yield* call(disk.open(target, 'r+')), (file) => rewrite(file, content))
}

/**
 * The end of a chain of links, which need not exist.
 * @throws the error of the system if its folder does not.
 */
export function* follow(disk: StepDisk, path: string): Steps<string> {
  const { dirname, basename, join, isAbsolute, sep } = disk.path
  const folder = yield* call(disk.realpath(dirname(path)))
  const stats = yield* unlessMissing(() => disk.lstat(path))
  if (!stats?.isSymbolicLink()) return join(folder, basename(path))
  const next = yield* call(disk.readlink(path))
  // Behind a link, `..` leads somewhere else than join() would say.
  return yield* follow(disk, isAbsolute(next) ? next : folder + sep + next)
}

/** Runs steps whose calls may return promises. */
export async function awaitSteps(steps: Steps<unknown>): Promise<void> {
  for (let next = steps.next(); !next.done; ) {
    const { value } = next
    const isPending = typeof Object(value).then === 'function'
    next = isPending
      ? await Promise.resolve(value).then(
          (result) => steps.next(result),
          (error: unknown) => {
            // If the steps pass it on, the program catches it itself.
            noteHandled(error)
            return steps.throw(error)
          },
        )
      : steps.next(value)
  }
}

/**
 * Whether a file is a mount point. If so, it can be rewritten even if its folder is full. Only real
 * disks report `dev`.
 */
function* isMounted(disk: StepDisk, target: string, stats: DiskStats): Steps<boolean> {
  const folder = yield* attempt(() => disk.stat(disk.path.dirname(target)))
  return folder !== undefined && Reflect.get(folder, 'dev') !== Reflect.get(stats, 'dev')
}

function* writeAndRename(
  disk: StepDisk,
  target: string,
  content: Replacement,
  old: DiskStats | undefined,
  isRetry = false,
): Steps {
  const { bytes, mode, isSecret, like } = content
  const folder = disk.path.dirname(target)
  const temporary = disk.path.join(folder, temporaryName(content.draw()))

  let opened: StepFile
  try {
    opened = yield* call(disk.open(temporary, 'wx', old ? 0o600 : mode))
  } catch (error) {
    if (codeOf(error) !== 'EEXIST') throw error
    return yield* writeAndRename(disk, target, content, old, isRetry)
  }

  try {
    yield* withFile(opened, function* (file) {
      const stats = yield* call(file.stat())
      yield* removeStaleFiles(disk, folder, stats.mtimeMs, content)
      if (old !== undefined) yield* inherit(file, stats, old, isSecret)
      else if (content.isPublic) yield* attempt(() => file.chmod(mode))
      else if (like !== undefined) yield* copyPermissions(disk, file, like, isSecret)
      yield file.write(bytes, 0, bytes.length, 0)
      yield file.sync()
    })
    yield disk.rename(temporary, target)
  } catch (error) {
    // After a jump of the clock, another writer may have removed the temporary file as stale.
    if (isMissing(error) && !isRetry) return yield* writeAndRename(disk, target, content, old, true)
    yield* attempt(() => disk.unlink(temporary))
    throw error
  }

  yield disk.sync(folder)
}

/** FAT refuses to change owners and modes, but there they are the same for all files. */
function* inherit(file: StepFile, stats: DiskStats, old: DiskStats, isSecret: boolean): Steps {
  if (stats.uid !== old.uid || stats.gid !== old.gid) yield file.chown?.(old.uid, old.gid)
  try {
    yield file.chmod(old.mode & 0o7777 & ~(isSecret ? EVERYBODY : 0))
  } catch (error) {
    if (stats.mode !== old.mode) throw error
  }
}

/**
 * Copies the owner, group and mode of another file. If chown fails, the mode is not copied, because
 * it could expose the file.
 */
function* copyPermissions(disk: StepDisk, file: StepFile, path: string, isSecret: boolean): Steps {
  try {
    yield* inherit(file, yield* call(file.stat()), yield* call(disk.stat(path)), isSecret)
  } catch (error) {
    if (!isMissing(error) && !IRREPLACEABLE.includes(codeOf(error))) throw error
  }
}

/** Removes temporary files that a power failure left behind, because they may contain a key. */
function* removeStaleFiles(
  disk: StepDisk,
  folder: string,
  nowMs: number,
  { sweptAt }: Replacement,
): Steps {
  const lastMs = sweptAt?.get(folder)
  if (lastMs !== undefined && Math.abs(nowMs - lastMs) <= STALE_MS) return
  sweptAt?.set(folder, nowMs)
  const names = (yield* attempt(() => disk.readdir(folder))) ?? []
  for (const name of names.filter((one) => TEMPORARY_NAME.test(one))) {
    const path = disk.path.join(folder, name)
    const { mtimeMs = nowMs } = (yield* attempt(() => disk.lstat(path))) ?? {}
    if (Math.abs(nowMs - mtimeMs) > STALE_MS) yield* attempt(() => disk.unlink(path))
  }
}

function* rewrite(file: StepFile, { bytes, isSecret }: Replacement): Steps {
  const { mode } = yield* call(file.stat())
  if (isSecret && (mode & EVERYBODY) !== 0) yield file.chmod(mode & 0o777 & ~EVERYBODY)
  const before = yield* call(file.readFile())
  // Pad with line feeds to one length, so that no write changes both the size and the content.
  const size = Math.max(bytes.length, before.length)
  try {
    for (const content of before.length < size ? [before, bytes] : [bytes]) {
      const padded = new Uint8Array(size).fill(0x0a)
      padded.set(content)
      yield file.write(padded, 0, size, 0)
      yield file.sync()
    }
  } catch (error) {
    yield file.truncate(before.length)
    yield file.write(before, 0, before.length, 0)
    throw error
  }
  yield file.truncate(bytes.length)
  yield file.sync()
}

function* withFile(file: StepFile, act: (file: StepFile) => Steps): Steps {
  try {
    yield* act(file)
  } finally {
    yield file.close()
  }
}

function* call<Result>(result: MaybePromise<Result>): Steps<Result> {
  return (yield result) as Result
}

function* unlessMissing<Result>(act: () => MaybePromise<Result>): Steps<Result | undefined> {
  return yield* attempt(act, isMissing)
}

function* attempt<Result>(
  act: () => MaybePromise<Result>,
  isHarmless: (error: unknown) => boolean = () => true,
): Steps<Result | undefined> {
  try {
    return yield* call(act())
  } catch (error) {
    if (isHarmless(error)) return undefined
    throw error
  }
}
