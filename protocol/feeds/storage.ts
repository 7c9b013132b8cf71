// The names of the folder and the files of a feed. storage.md, section 1.

import { utf8 } from '../base/bytes.ts'

/**
 * The format version. It is in the file names, so that a corrupt byte in a file cannot look like a
 * later version.
 */
export const STORE_VERSION = 1

const SEGMENT = /^(own|copy)-([\da-f]{16})-(\d{16})\.v1$/

/** What the name of a segment says. */
export interface SegmentName {
  readonly isOwn: boolean
  readonly id: string
  /** The number of the first entry that the segment has, or will have. */
  readonly first: number
}

/** A name for the folder of a feed that all file systems take, also those that ignore case. */
export function folderNameOf(feed: string): string {
  let hash = 0xcbf29ce484222325n
  for (const octet of utf8(feed)) hash = BigInt.asUintN(64, (hash ^ BigInt(octet)) * 0x100000001b3n)
  const readable = feed.replace(/[^\dA-Za-z]+/g, '_').toLowerCase()
  return `${readable.slice(0, 32)}-${hash.toString(16).padStart(16, '0')}`
}

/** The file of a segment. The names of one log sort by `first`. */
export function segmentFileOf({ isOwn, id, first }: SegmentName): string {
  return `${isOwn ? 'own' : 'copy'}-${id}-${String(first).padStart(16, '0')}.v${STORE_VERSION}`
}

/** @returns undefined if the file is no segment. */
export function parseSegmentFile(file: string): SegmentName | undefined {
  const [, kind, id, first] = SEGMENT.exec(file) ?? []
  return id === undefined ? undefined : { isOwn: kind === 'own', id, first: Number(first) }
}

/**
 * A journal alternates between two files. Returns the one for the state with this sequence number.
 */
export function journalFileOf(name: string, count: number): string {
  return `${name}-${count % 2}.v${STORE_VERSION}`
}

/** The name of the journal to which a file belongs. Undefined if there is none. */
export function parseJournalFile(file: string): string | undefined {
  return /^(.+)-[01]\.v1$/.exec(file)?.[1]
}

/** The empty marker file that proves that a journal was saved at least once. */
export function witnessFileOf(name: string): string {
  return `has-${name}.v${STORE_VERSION}`
}

/** The version of the format of a file. 0 if it is not ours. */
export function versionOf(file: string): number {
  return Number(/\.v(\d+)$/.exec(file)?.[1] ?? 0)
}
