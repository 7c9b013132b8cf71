// Unpacks an input file if its name ends in `.gz`.

import { pipeline, Readable } from 'node:stream'
import { constants, createGunzip, gunzipSync } from 'node:zlib'
import { UsageError } from '../index.ts'

/** Lets a truncated file, as from a killed writer, be read as far as it goes. */
const UNPACKING = { finishFlush: constants.Z_SYNC_FLUSH }

export function isGzipName(path: string): boolean {
  return path.toLowerCase().endsWith('.gz')
}

/**
 * @param name the file in error messages.
 * @throws UsageError if it is damaged.
 */
export async function* unpackStream(
  input: AsyncIterable<Uint8Array>,
  path: string,
  name = path,
): AsyncGenerator<Uint8Array, void> {
  if (!isGzipName(path)) return yield* input
  try {
    // The callback can ignore errors, because pipeline() also passes them to its reader.
    yield* pipeline(Readable.from(input), createGunzip(UNPACKING), () => {})
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (!code?.startsWith('Z_')) throw error
    throw new UsageError(`${name} is damaged: gzip reports ${message}`)
  }
}

/** @throws the error of zlib if the file is damaged, or unpacks to more than `bytesMax`. */
export function unpackWhole(bytes: Uint8Array, path: string, bytesMax: number): Uint8Array {
  return isGzipName(path) ? gunzipSync(bytes, { maxOutputLength: bytesMax }) : bytes
}
