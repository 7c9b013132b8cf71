// Replaces a file of a program as a whole.

import type { Disk, DiskData } from '../host.ts'
import { closeAfter, isMissing } from './files.ts'
import { Turns } from './turns.ts'

const turnsOf = new WeakMap<Disk, Turns>()

/**
 * Creates or replaces a file, so that a crash or power cut leaves the old or the new content. It writes `PATH.draft` first. Calls run
 * in their order. A link to the file and the file's mode stay.
 * @returns a promise that resolves when the new content would survive a power cut.
 * @throws the errors of the disk.
 */
export function saveFile(disk: Disk, path: string, data: DiskData): Promise<void> {
  const turns = turnsOf.get(disk) ?? new Turns()
  turnsOf.set(disk, turns)
  const saved = turns.take(() => save(disk, path, data))
  // A full SD card must not end a program that does not await the call.
  saved.catch(() => undefined)
  return saved
}

async function save(disk: Disk, path: string, data: DiskData): Promise<void> {
  const old = await disk.stat(path).catch((error: unknown) => {
    if (!isMissing(error)) throw error
  })
  const target = old ? await disk.realpath(path) : path
  const draft = `${target}.draft`
  try {
    await closeAfter(disk.open(draft, 'w', old ? 0o600 : 0o666), async (file) => {
      // FAT has no modes.
      if (old) await file.chmod(old.mode & 0o777).catch(() => undefined)
      await file.writeFile(data, { flush: true })
    })
    await disk.rename(draft, target)
  } catch (error) {
    await disk.unlink(draft).catch(() => undefined)
    throw error
  }
  await disk.sync(disk.path.dirname(target))
}
