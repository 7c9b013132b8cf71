// The names in the folder of an archive, and how its files are read. Spec: storage.md.

import { type Disk, isMissing } from '../../kit.ts'

export const GAPS_PREFIX = 'gaps-'
export const INVALID_PREFIX = 'invalid-'
/** Lists the writers whose entries for other readers the logger has skipped, as lines of JSON. */
const ADDRESSED_FILE = '.addressed'
/**
 * Without a `.used` file, only files numbered below this can be ours. That excludes files named by
 * an eight-digit date.
 */
export const WITHOUT_MARKER_MAX = 1_000_000
/** Lines are parsed and sent in pieces of this size. */
const CHUNK_BYTES = 32_768

export function stemOf(number: number, prefix = ''): string {
  return prefix + String(number).padStart(8, '0')
}

export function fileNameOf(number: number, prefix = ''): string {
  return `${stemOf(number, prefix)}.ndjson`
}

/** The ascending numbers of the files of a series, and of its `.used` files. */
export function seriesIn(
  names: readonly string[],
  prefix = '',
): { readonly numbers: number[]; readonly markers: number[] } {
  const numbersOf = (pattern: string): number[] =>
    names
      .flatMap((name) => name.match(pattern)?.slice(1).map(Number) ?? [])
      .sort((one, other) => one - other)
  return {
    numbers: numbersOf(`^${prefix}(\\d{8})\\.ndjson$`),
    markers: numbersOf(`^\\.${prefix}(\\d{8})\\.used$`),
  }
}

/**
 * The lines in the first `bytes` of a file, some at a time. A torn last line is left out, because
 * the logger is still writing it, or will write it again.
 */
export async function* linesIn(
  disk: Disk,
  path: string,
  bytes = Number.POSITIVE_INFINITY,
): AsyncGenerator<string[]> {
  const content = (await disk.readFile(path)).subarray(0, bytes)
  const decoder = new TextDecoder()
  for (let start = 0; start < content.length; ) {
    const end = content.indexOf(0x0a, start + CHUNK_BYTES) + 1 || content.length
    const lines = decoder.decode(content.subarray(start, end)).split('\n')
    if (!lines.at(-1) || !isWholeLine(lines.at(-1) as string)) lines.pop()
    yield lines.filter((line) => line.length > 1)
    start = end
  }
}

export async function addressingIn(disk: Disk, folder: string): Promise<string[]> {
  const lines = await linesOfNote(disk, disk.path.join(folder, ADDRESSED_FILE))
  return lines.map((line) => JSON.parse(line))
}

export async function addAddressing(disk: Disk, folder: string, writer: string): Promise<void> {
  if ((await addressingIn(disk, folder)).includes(writer)) return
  await appendLine(disk, disk.path.join(folder, ADDRESSED_FILE), writer)
}

/** The whole lines of a file that appendLine() has written. It may be missing. */
export async function linesOfNote(disk: Disk, path: string): Promise<string[]> {
  const text = (await unlessMissing(disk.readFile(path, 'utf8'))) ?? ''
  return text.split('\n').filter(isWholeLine)
}

export async function appendLine(disk: Disk, path: string, value: unknown): Promise<void> {
  // The line feed comes first, so that a torn line spoils no later one.
  await unlessMissing(disk.appendFile(path, `\n${JSON.stringify(value)}`, { flush: true }))
}

/**
 * Whether a line is complete. Tests for valid JSON, which a torn line never is, because an editor
 * may remove the last line feed.
 */
export function isWholeLine(line: string): boolean {
  try {
    JSON.parse(line)
    return true
  } catch {
    return false
  }
}

export async function unlessMissing<Result>(promise: Promise<Result>): Promise<Result | undefined> {
  try {
    return await promise
  } catch (error) {
    if (!isMissing(error)) throw error
    return undefined
  }
}
