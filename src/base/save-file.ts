// Replaces a file of a program as a whole.

import type { Disk, DiskData } from '../host.ts'
import { closeAfter, isMissing } from './files.ts'

/** The last call on each disk. It never rejects. */
const lastCalls = new WeakMap<Disk, Promise<void>>()

/**
 * Creates or replaces a file, so that a crash or power cut leaves the old or the new content. It writes `PATH.draft` first. Calls run
 * in their order. A link to the file and the file's mode stay.
 * @returns a promise that resolves when the new content would survive a power cut.
 * @throws the errors of the disk.
 */
export function saveFile(disk: Disk, path: string, data: DiskData): Promise<void> {
  const done = Promise.resolve(lastCalls.get(disk)).then(() => save(disk, path, data))
  lastCalls.set(
    disk,
    done.catch(() => undefined),
  )
  return done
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
