// Saves and loads a file of a program as a whole.

import { UsageError } from '../errors.ts'
import type { Disk, DiskData, DiskEncoding } from '../host.ts'
import { bytesOf, isMissing } from './files.ts'
import { follow, replace, type Steps } from './replacing.ts'
import { Turns } from './turns.ts'

/** The random names that a disk gives its drafts. Other disks, such as those that a program wraps, count instead. */
export const drawOf = new WeakMap<Disk, () => string>()
const turnsOf = new WeakMap<Disk, Turns>()

/**
 * Creates or replaces a file, so that a crash or power cut leaves the old or the new content. Links, owner and mode stay. Calls run
 * in their order, and several processes may save the same file.
 * @returns a promise that resolves when the new content would survive a power cut.
 * @throws the errors of the disk. The file has its old content then.
 */
export function saveFile(disk: Disk, path: string, data: DiskData): Promise<void> {
  let count = 0
  const draw = drawOf.get(disk) ?? (() => (count++).toString(16).padStart(12, '0'))
  const saved = inTurn(disk, () =>
    run(replace(disk, path, { bytes: bytesOf(data), mode: 0o666, isSecret: false, draw })),
  )
  // A full SD card must not end a program that does not await the call.
  saved.catch(() => undefined)
  return saved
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
export function loadFile(
  disk: Disk,
  path: string,
  encoding?: DiskEncoding,
): Promise<Uint8Array | string | undefined> {
  return inTurn(disk, async () => {
    try {
      return await disk.readFile(path, encoding as DiskEncoding)
    } catch (error) {
      if (!isMissing(error)) throw error
      await checkLinks(disk, path)
      return undefined
    }
  })
}

/** A link to the file may lead nowhere, because saveFile() creates its target. A link to a folder may not. */
async function checkLinks(disk: Disk, path: string, isFile = true): Promise<void> {
  const parent = disk.path.dirname(path)
  const stats = await disk.lstat(path).catch(() => undefined)
  if (stats === undefined) return parent === path ? undefined : checkLinks(disk, parent, false)
  await (isFile ? run(follow(disk, path)) : disk.stat(path)).catch((cause: unknown) => {
    const text = `the link ${path} leads to a folder that is missing: mount its disk, or create it`
    throw new UsageError(text, { cause })
  })
}

function inTurn<Result>(disk: Disk, act: () => Promise<Result>): Promise<Result> {
  const turns = turnsOf.get(disk) ?? new Turns()
  turnsOf.set(disk, turns)
  return turns.take(async () => await act())
}

async function run(steps: Steps<unknown>): Promise<void> {
  for (let next = steps.next(); !next.done; ) {
    next = await Promise.resolve(next.value).then(
      (result) => steps.next(result),
      (error: unknown) => steps.throw(error),
    )
  }
}
