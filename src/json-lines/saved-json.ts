// JSON in files that the command reads: logs, captures and repro files.

import { parseForeignJson } from '../../protocol/base/untrusted-json.ts'

export { heapBytesOf, parseForeignJson } from '../../protocol/base/untrusted-json.ts'

/**
 * Parses the object in a line.
 * @returns undefined if there is none, or if it exceeds the limits of parseForeignJson().
 */
export function parseSavedObject(text: string, bytesMax: number): unknown {
  // Exceptions are slow, and a file of another kind can have millions of lines.
  if (!text.trimStart().startsWith('{')) return undefined
  try {
    return parseForeignJson(text, bytesMax)
  } catch {
    return undefined
  }
}
