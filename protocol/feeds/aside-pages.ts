// The pages in which a reader keeps the entries that its schema has refused. storage.md,
// section 12.

import { Writer } from '../base/bytes.ts'
import { readerOfState } from './saved-state.ts'
import { decodeBody, encodeBody, type StoredBatch } from './segment.ts'

const VERSION = 1
const PAGE_NAME = /^aside-(\d{8})$/

/** An entry that is set aside. Its batch has no other entry. */
export interface AsideEntry extends StoredBatch {
  /** Whether a person has allowed its late delivery. */
  readonly isReleased: boolean
}

/** The name of the journal of a page. */
export function pageNameOf(number: number): string {
  return `aside-${String(number).padStart(8, '0')}`
}

/** @returns undefined if the journal is no page. */
export function parsePageName(name: string): number | undefined {
  const [, number] = PAGE_NAME.exec(name) ?? []
  return number === undefined ? undefined : Number(number)
}

export function encodePage(entries: readonly AsideEntry[]): Uint8Array {
  const writer = new Writer().u8(VERSION)
  for (const entry of entries) {
    const body = encodeBody(entry)
    writer.u8(Number(entry.isReleased)).u32(body.length).bytes(body)
  }
  return writer.finish()
}

/** @throws WireError if it is of a later version. */
export function decodePage(bytes: Uint8Array): AsideEntry[] {
  const reader = readerOfState(bytes)
  const entries: AsideEntry[] = []
  while (reader.left > 0) {
    const isReleased = reader.u8() === 1
    const content = decodeBody(reader.bytes(reader.u32()))
    if (content !== undefined && 'batch' in content) entries.push({ ...content, isReleased })
  }
  return entries
}
