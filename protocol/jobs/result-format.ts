// The files to which a host moves results: one checksummed record for each. Spec: jobs.md 7.

import { fromUtf8, utf8, Writer } from '../base/bytes.ts'
import { FRAME_BYTES, recordsIn, writeRecord } from '../base/checksummed-records.ts'
import { folderNameOf } from '../feeds/storage.ts'
import type { ResultPlace } from './jobs.ts'

const ENDING = '.v1'
/** The limit for all files of a queue. */
export const RESULT_FILES_BYTES_MAX = 2 ** 30
/** A file takes no further result once it has this much, because it is deleted only as a whole. */
const FILE_BYTES = 4 * 2 ** 20

/** @param random makes the name unique, so that a restored journal cannot find other results. */
export function resultFileOf(queue: string, random: string): string {
  return `${prefixOf(queue)}${random}${ENDING}`
}

export function isResultFile(queue: string, file: string): boolean {
  return file.startsWith(prefixOf(queue)) && file.endsWith(ENDING)
}

/** @returns the content of a file with the first results that fit, and the place of each. */
export function encodeResults(
  file: string,
  results: Iterable<string>,
  roomBytes: number,
): { readonly content: Uint8Array; readonly places: ResultPlace[] } {
  const writer = new Writer()
  const places: ResultPlace[] = []
  let offset = 0
  for (const result of results) {
    const body = utf8(result)
    const bytes = FRAME_BYTES + body.length
    if (offset + bytes > roomBytes) break
    writeRecord(writer, file, offset, body)
    places.push({ file, offset, bytes })
    offset += bytes
    if (offset >= FILE_BYTES) break
  }
  return { content: writer.finish(), places }
}

/**
 * @param record the bytes at the place.
 * @returns undefined if they are damaged.
 */
export function decodeResult(
  { file, offset }: ResultPlace,
  record: Uint8Array,
): string | undefined {
  const [found] = recordsIn(file, offset, record)
  return found && fromUtf8(found.body)
}

function prefixOf(queue: string): string {
  return `${folderNameOf(queue)}.results-`
}
