// Reads a named pipe, through which password managers provide `.env`.

import { closeSync, constants, openSync, readSync } from 'node:fs'

/** A password manager that runs is already waiting for a reader. */
const WRITER_WAIT_MS = 3_000
/** It may then ask its user for permission. */
const CONTENT_WAIT_MS = 60_000
const POLL_MS = 10
const BYTES_MAX = 16_000_000

/**
 * Blocks, like the reading of a file, but not for ever.
 * @param pause waits that many milliseconds.
 * @returns undefined if no writer has sent its content and closed the pipe in time.
 */
export function readNamedPipe(
  path: string,
  pause: (ms: number) => void = block,
): Buffer | undefined {
  const descriptor = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK)
  try {
    const chunks: Buffer[] = []
    let bytes = 0
    let waitedMs = 0
    while (bytes < BYTES_MAX) {
      const chunk = readAvailable(descriptor)
      if (chunk?.length) {
        chunks.push(chunk)
        bytes += chunk.length
        continue
      }

      const hasWriter = chunk === undefined
      if (!hasWriter && bytes > 0) return Buffer.concat(chunks)
      if (waitedMs >= (hasWriter ? CONTENT_WAIT_MS : WRITER_WAIT_MS)) break
      pause(POLL_MS)
      waitedMs += POLL_MS
    }
    return undefined
  } finally {
    closeSync(descriptor)
  }
}

/** @returns no bytes if the pipe has no writer; undefined if its writer has sent nothing new. */
function readAvailable(descriptor: number): Buffer | undefined {
  const buffer = Buffer.allocUnsafe(4_096)
  try {
    return buffer.subarray(0, readSync(descriptor, buffer))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return undefined
    throw error
  }
}

function block(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
}
