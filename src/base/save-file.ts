// Saves and loads a file of a program as a whole.

import { UsageError } from '../errors.ts'
import type { Disk, DiskData, DiskEncoding } from '../host.ts'
import { checkInteger, shown } from './checks.ts'
import { bytesOf, codeOf } from './files.ts'
import { awaitSteps, follow, replace } from './replacing.ts'
import { hideSecrets } from './secrets.ts'
import { Turns } from './turns.ts'
import { warnOfUnknownOptions } from './unknown-options.ts'

/** The random names that a disk gives its drafts. Other disks, such as those that a program wraps, count instead. */
export const drawOf = new WeakMap<Disk, () => string>()
const turnsOf = new WeakMap<Disk, Turns>()

/**
 * Creates or replaces a file, so that a crash or power cut leaves the old or the new content. Links, owner and mode stay. Calls run
 * in their order, and several processes may save the same file.
 * @param options `mode`: the permissions of a new file, before the umask. Default: 0o666.
 * @returns a promise that resolves when the new content would survive a power cut. If the program ignores it, a failure is printed.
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
    warnOfUnknownOptions(undefined, 'saveFile()', options, { mode: true })
    const mode = checkInteger('mode', options?.mode ?? 0o666, { min: 0, max: 0o7777 })
    let count = 0
    const draw = drawOf.get(disk) ?? (() => (count++).toString(16).padStart(12, '0'))
    // The program may change its buffer while the call waits.
    const content = { bytes: bytesOf(data).slice(), mode, isSecret: false, draw }
    await inTurn(disk, () => awaitSteps(replace(disk, path, content)))
  }
  return Outcome.of(save(), (error) => {
    // biome-ignore lint/style/noRestrictedGlobals: the function has no node that could warn.
    console.warn(hideSecrets(`lyre: cannot save ${path}: ${String(error)}`))
  })
}

/** A promise whose failure is reported if the program does not ask for it. A full SD card must not end such a program. */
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
 * Reads a file after all earlier calls of saveFile().
 * @returns undefined if the file has not been saved yet.
 * @throws the errors of the disk, and UsageError if a link leads to a folder that is missing, as on a disk that is not mounted.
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
  return await inTurn(disk, async () => {
    try {
      return await disk.readFile(path, encoding as DiskEncoding)
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') throw error
      await checkLinks(disk, path)
      return undefined
    }
  })
}

function checkPlace(call: string, disk: Disk, path: string): void {
  if (typeof disk?.open !== 'function') {
    throw new UsageError(`the first argument of ${call}() is a disk: ${call}(lyre.disk, path, ...)`)
  }
  if (typeof path !== 'string' || path === '' || path.endsWith(disk.path.sep)) {
    throw new UsageError(`${call}() needs the path of a file, not ${shown(path)}`)
  }
}

/** A link to the file may lead nowhere, because saveFile() creates its target. A link to a folder may not. */
async function checkLinks(disk: Disk, path: string, isFile = true): Promise<void> {
  const parent = disk.path.dirname(path)
  const stats = await disk.lstat(path).catch(() => undefined)
  if (stats === undefined) return parent === path ? undefined : checkLinks(disk, parent, false)
  await (isFile ? awaitSteps(follow(disk, path)) : disk.stat(path)).catch((cause: unknown) => {
    const text = `the link ${path} leads to a folder that is missing: mount its disk, or create it`
    throw new UsageError(text, { cause })
  })
}

function inTurn<Result>(disk: Disk, act: () => Promise<Result>): Promise<Result> {
  const turns = turnsOf.get(disk) ?? new Turns()
  turnsOf.set(disk, turns)
  return turns.take(act)
}
