// Converts between the offsets of a text, its lines, and the places in its sources.

import type { SourceMap, SourceMapping } from 'node:module'
import { resolve } from 'node:path'

/** A place in a source. Lines and columns count from 1. */
export interface SourcePlace {
  readonly file: string
  readonly line: number
  readonly column: number
}

/** An output of esbuild. Its own lines count from 0, as in source maps. */
export class MappedText {
  readonly text: string
  readonly map: SourceMap
  /** The paths in the source map are relative to it. */
  readonly folder: string
  readonly #lineStarts = [0]

  constructor(text: string, map: SourceMap, folder: string) {
    this.text = text
    this.map = map
    this.folder = folder
    for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1))
      this.#lineStarts.push(at + 1)
  }

  startOf(line: number): number {
    return this.#lineStarts[line] ?? this.text.length
  }

  lineAt(offset: number): number {
    return countUpTo(this.#lineStarts, offset) - 1
  }

  /** The source of the nearest token up to an offset. Undefined if its line has none. */
  placeAt(offset: number): SourcePlace | undefined {
    const entry = this.#entryAt(offset)
    if (entry === undefined) return undefined
    const file = resolve(this.folder, decodeURI(entry.originalSource))
    return { file, line: entry.originalLine + 1, column: entry.originalColumn + 1 }
  }

  /** Whether a token of a source begins exactly there, which rules out the text of strings. */
  isToken(offset: number): boolean {
    return this.#entryAt(offset)?.generatedColumn === offset - this.startOf(this.lineAt(offset))
  }

  #entryAt(offset: number): SourceMapping | undefined {
    const line = this.lineAt(offset)
    const entry = this.map.findEntry(line, offset - this.startOf(line)) as SourceMapping
    return entry.generatedLine === line && entry.originalSource !== undefined ? entry : undefined
  }
}

/** A place as stacks print it. */
export function siteOf({ file, line, column }: SourcePlace): string {
  return `${file}:${line}:${column}`
}

/** How many of the rising numbers are at most `limit`. */
export function countUpTo(numbers: readonly number[], limit: number): number {
  let low = 0
  let high = numbers.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((numbers[middle] as number) <= limit) low = middle + 1
    else high = middle
  }
  return low
}
