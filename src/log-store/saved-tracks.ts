// The file in which a folder of logs remembers the records that it has got. Nodes send their latest
// records to each new collector, so a restarted one would save them again. Without this file,
// nothing is lost.

import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseSavedObject } from '../json-lines/saved-json.ts'
import type { SavedTrack } from './duplicate-records.ts'

/** Patterns such as `logs/*` skip a name with a leading dot. */
export const TRACKS_FILE = '.lyre-saved'
const LINE_BYTES_MAX = 65_536

/** Empty if the file is absent or unreadable. */
export function readTracks(folder: string): SavedTrack[] {
  try {
    const lines = readFileSync(join(folder, TRACKS_FILE), 'utf8').split('\n')
    return lines.map((line): unknown => parseSavedObject(line, LINE_BYTES_MAX)).filter(isTrack)
  } catch {
    return []
  }
}

/** A failure only lets the next collector save some records again. */
export function writeTracks(folder: string, tracks: readonly SavedTrack[]): void {
  if (tracks.length === 0) return
  // Each release skips the event `notice` when it reads a folder.
  const text = tracks.map((track) => `${JSON.stringify({ event: 'notice', ...track })}\n`).join('')
  // A reader of the folder skips this name, but not the drafts of replaceFile().
  const draft = join(folder, `${TRACKS_FILE}-draft`)
  try {
    writeFileSync(draft, text, { mode: 0o640, flush: true })
    renameSync(draft, join(folder, TRACKS_FILE))
  } catch {
    rmSync(draft, { force: true })
  }
}

function isTrack(value: unknown): value is SavedTrack {
  const { key, records, gaps } = Object(value)
  return typeof key === 'string' && isRanges(records) && isRanges(gaps)
}

function isRanges(value: unknown): boolean {
  const isRange = (one: unknown): boolean =>
    Array.isArray(one) && one.length === 2 && one.every(Number.isSafeInteger)
  return Array.isArray(value) && value.every(isRange)
}
