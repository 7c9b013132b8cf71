// Saves and loads a file of a program as a whole.

import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { checkInteger, shown } from '../../base/argument-checks.ts'
import { bytesOf, codeOf } from '../../base/disk-helpers.ts'
import { hideSecrets } from '../../base/secret-redaction.ts'
import { refuseUnknownOptions } from '../../base/unknown-options.ts'
import { UsageError } from '../../errors.ts'
import type { Disk, DiskData, DiskEncoding } from '../host.ts'
import { awaitSteps, follow } from './atomic-replace.ts'
import { SaveQueue } from './save-queue.ts'

/**
 * Each disk's generator of random names for temporary files. Other disks, such as those that a
 * program wraps, use a counter.
 */
export const randomNameOf = new WeakMap<Disk, () => string>()
const FOLDERS_MAX = 256

/** What the calls for one disk share. */
interface Shared {
  readonly queue: SaveQueue
  readonly sweptAt: RecentMap<string, number>
}

const sharedByDisk = new WeakMap<Disk, Shared>()

/**
 * Creates or replaces a file, so that a crash or power cut leaves the old or the new content.
 * Links, owner and mode stay. Calls run in their order, and a call that still waits is replaced by
 * the next one if that has the same path. Several processes may save the same file.
 * @param options `mode`: the permissions of a new file, before the umask. Default: 0o666.
 * @returns a promise that resolves when the new content would survive a power cut. If the program
 *   ignores it, a failure is printed.
 * @throws the errors of the disk. The file has its old content then.
 */
export function saveFile(
  disk: Disk,
  path: string,
  data: DiskData,
  options: { readonly mode?: number | undefined } = {},
): Promise<void> {
  const save = async () => {
    checkPlace('saveFile', disk, path)
    refuseUnknownOptions('saveFile()', options, { mode: true })
    const mode = checkInteger('mode', options?.mode ?? 0o666, { min: 0, max: 0o7777 })
    let count = 0
    const draw = randomNameOf.get(disk) ?? (() => (count++).toString(16).padStart(12, '0'))
    const { queue, sweptAt } = sharedOf(disk)
    // Copy the bytes, because the program may change its buffer while the save is queued.
    const content = { bytes: bytesOf(data).slice(), mode, isSecret: false, draw, sweptAt }
    await queue.save(path, content)
  }
  return Outcome.of(save(), (error) => {
    // biome-ignore lint/style/noRestrictedGlobals: the function has no node that could warn.
    console.warn(hideSecrets(`lyre: cannot save ${path}: ${String(error)}`))
  })
}

/**
 * A promise that reports an unhandled failure, such as a full SD card, instead of ending the
 * program with an unhandled rejection.
 */
class Outcome extends Promise<undefined> {
  #isAsked = false

  static of(work: Promise<void>, report: (error: unknown) => void): Promise<void> {
    const outcome = new Outcome((resolve, reject) => work.then(() => resolve(undefined), reject))
    Promise.prototype.then.call(outcome, undefined, (error) => outcome.#isAsked || report(error))
    return outcome
  }

  static override get [Symbol.species](): PromiseConstructor {
    return Promise
  }

  // biome-ignore lint/suspicious/noThenProperty: await, catch() and finally() all call it.
  override then<Done = void, Failed = never>(
    done?: ((value: undefined) => Done | PromiseLike<Done>) | null,
    failed?: ((error: unknown) => Failed | PromiseLike<Failed>) | null,
  ): Promise<Done | Failed> {
    this.#isAsked = true
    return super.then(done, failed)
  }
}

/**
 * Reads a file after all earlier calls of saveFile() for its path.
 * @returns undefined if the file has not been saved yet.
 * @throws the errors of the disk, and UsageError if its folder is missing, as on a disk that is not
 *   mounted.
 */
export function loadFile(disk: Disk, path: string): Promise<Uint8Array | undefined>
export function loadFile(
  disk: Disk,
  path: string,
  encoding: DiskEncoding,
): Promise<string | undefined>
export async function loadFile(
  disk: Disk,
  path: string,
  encoding?: DiskEncoding,
): Promise<Uint8Array | string | undefined> {
  checkPlace('loadFile', disk, path)
  return await sharedOf(disk).queue.load(path, async () => {
    try {
      return await disk.readFile(path, encoding as DiskEncoding)
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') throw error
      await checkFolder(disk, path)
      return undefined
    }
  })
}

function checkPlace(call: string, disk: Disk, path: string): void {
  if (typeof disk?.open !== 'function' || typeof disk.path?.resolve !== 'function') {
    throw new UsageError(`the first argument of ${call}() is a disk: ${call}(lyre.disk, path, ...)`)
  }
  if (typeof path !== 'string' || path === '' || path.endsWith(disk.path.sep)) {
    throw new UsageError(`${call}() needs the path of a file, not ${shown(path)}`)
  }
}

/**
 * @throws UsageError if the file's folder is missing. saveFile() could not create the file then, so
 *   it is not merely unsaved.
 */
async function checkFolder(disk: Disk, path: string): Promise<void> {
  await awaitSteps(follow(disk, path)).catch((cause: unknown) => {
    if (codeOf(cause) !== 'ENOENT') throw cause
    const text = `the folder of ${path} is missing: mount its disk, put it back, or create it`
    throw new UsageError(text, { cause })
  })
}

function sharedOf(disk: Disk): Shared {
  const shared = sharedByDisk.get(disk) ?? {
    queue: new SaveQueue(disk),
    sweptAt: new RecentMap<string, number>(FOLDERS_MAX),
  }
  sharedByDisk.set(disk, shared)
  return shared
}
