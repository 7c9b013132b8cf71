// Writes a file whole or not at all.

import { open, realpath, rename, rm, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { UsageError } from '../../../src/index.ts'

/**
 * An earlier file stays until the new one is complete. A link is followed.
 * @throws UsageError if the file cannot be written; what `pieces` throws.
 */
export async function writeWhole(
  given: string,
  pieces: AsyncIterable<string | Uint8Array>,
): Promise<void> {
  const path = await realpath(given).catch(() => given)
  const draft = join(dirname(path), `.${basename(path).slice(0, 60)}.${process.pid}.part`)
  const mode = (await stat(path).catch(() => undefined))?.mode
  const refuse = (error: NodeJS.ErrnoException): never => {
    throw new UsageError(`--output ${given} cannot be written: ${reasonOf(error)}`)
  }

  const file = await open(draft, 'w', mode).catch(refuse)
  try {
    for await (const piece of pieces)
      if (piece.length > 0) await file.writeFile(piece).catch(refuse)
    await file.sync().catch(refuse)
    await file.close()
    await rename(draft, path).catch(refuse)
  } finally {
    await file.close()
    await rm(draft, { force: true })
  }
}

/** The message of Node.js would name the draft. */
function reasonOf({ code, syscall, message }: NodeJS.ErrnoException): string {
  const reason = message.replace(/, \w+( '.*)?$/s, '')
  const isHeld = syscall === 'rename' && (code === 'EPERM' || code === 'EBUSY')
  return isHeld ? `${reason}. If a spreadsheet has it open, close it there` : reason
}
