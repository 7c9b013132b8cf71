// Uploads the application with its packages to a machine.

import { createReadStream } from 'node:fs'
import type { VersionEntry } from '../../libraries/files/index.ts'
import type { Piece } from '../installer/received-files.ts'
import type { Target } from './ssh.ts'

/** The payload size of one call, which the target machine has to hold in memory. */
const CALL_BYTES = 2 ** 20

/**
 * Uploads the entries to the target machine.
 * @throws Error if a file has changed since it was listed.
 */
export async function send(
  target: Target,
  entries: readonly VersionEntry[],
  signal: AbortSignal,
): Promise<void> {
  let pieces: Piece[] = []
  let bytes = 0

  for (const entry of entries) {
    if (entry.kind !== 'file' || entry.bytes === 0) pieces.push({ entry })
    if (entry.kind !== 'file') continue

    let leftBytes = entry.bytes
    const chunks =
      entry.text === undefined
        ? createReadStream(entry.path, { highWaterMark: CALL_BYTES })
        : [Buffer.from(entry.text)]
    for await (const chunk of chunks) {
      pieces.push({ entry, content: chunk.toString('base64') })
      leftBytes -= chunk.length
      bytes += chunk.length
      if (bytes < CALL_BYTES) continue

      signal.throwIfAborted()
      await target.receive(pieces)
      pieces = []
      bytes = 0
    }

    if (leftBytes !== 0)
      throw new Error(`${entry.path} has changed while it was sent: run this again`)
  }

  await target.receive(pieces)
}
