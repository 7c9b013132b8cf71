// Lets c8 and other V8 coverage tools report a program's original lines. They look for source maps
// in the coverage folder, but Node.js saves only the maps of modules there, so this file saves the
// map of the bundle.

import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import type { SourceMapping } from 'node:module'
import { extname, join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Metafile } from 'esbuild'
import { readVariable } from '../../../../src/node/options/flag-options.ts'
import type { Edited } from './edits.ts'

const BASE64 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'

/** A bundle as V8 gets it. */
export interface CoveredScript {
  /** The source of the script. The bundled code starts on the second line. */
  readonly code: string
  readonly map: Edited['map']
  /** The folder to which the paths in the source map are relative. */
  readonly folder: string
  /** The real path of the program. */
  readonly file: string
}

/**
 * Saves the source map of a script, if V8 coverage is on.
 * @returns the file name to give the script. It is beside the program, so that the same coverage
 *   patterns match both.
 */
export function prepareCoverage(script: CoveredScript): string | undefined {
  const coverage = coverageFolder()
  if (!coverage) return undefined
  const { code, file } = script
  const id = `lyre-${createHash('sha256').update(`${file} ${code}`).digest('hex').slice(0, 16)}`
  const name = `${file}.${id}${extname(file)}`
  const lineLengths = code.split('\n').map(({ length }) => length)
  const entry = { lineLengths, data: ownPartOf(script, lineLengths), url: null }
  const report = { result: [], 'source-map-cache': { [pathToFileURL(name).href]: entry } }
  mkdirSync(coverage, { recursive: true })
  writeFileSync(join(coverage, `${id}.json`), JSON.stringify(report))
  return name
}

/**
 * The modules that have to keep their unused exports, because c8 counts a line that is missing in
 * the bundle as covered.
 * @param own the ES modules of the program itself.
 * @returns the modules that `main` imports statically. Lazily loaded modules keep all exports
 *   anyway.
 */
export function coveredModules(
  inputs: Metafile['inputs'],
  own: readonly string[],
  main: string,
): string[] {
  if (!coverageFolder()) return []
  const reached = new Set([main])
  for (const file of reached) {
    for (const { path, kind } of inputs[file]?.imports ?? []) {
      if (kind === 'import-statement' && own.includes(path)) reached.add(path)
    }
  }
  return [...reached].slice(1)
}

function coverageFolder(): string | undefined {
  return readVariable(process.env, 'NODE_V8_COVERAGE')
}

/** The source map without packages, which c8 would report too. */
function ownPartOf({ map, folder }: CoveredScript, lineLengths: readonly number[]): object {
  const pathOf = (source: string): string => resolve(folder, decodeURI(source))
  const own = map.payload.sources.filter(
    (source) => !source.includes('node_modules/') && existsSync(pathOf(source)),
  )
  let last = [0, 0, 0, 0]
  const encodeLine = (length: number, line: number): string => {
    last[0] = 0
    const segments = entriesOf(map, line - 1, length).flatMap((entry) => {
      const source = own.indexOf(entry.originalSource)
      if (source < 0) return []
      const before = last
      last = [entry.generatedColumn, source, entry.originalLine, entry.originalColumn]
      return last.map((value, index) => encodeVlq(value - (before[index] as number))).join('')
    })
    return segments.join()
  }
  const sources = own.map((source) => pathToFileURL(pathOf(source)).href)
  return { version: 3, sources, names: [], mappings: lineLengths.map(encodeLine).join(';') }
}

function entriesOf(map: Edited['map'], line: number, length: number): SourceMapping[] {
  const entries: SourceMapping[] = []
  for (let column = length; column >= 0; ) {
    const entry = map.findEntry(line, column) as SourceMapping
    if (entry.generatedLine !== line) break
    entries.unshift(entry)
    column = entry.generatedColumn - 1
  }
  return entries
}

/** Base64 VLQ, as in source maps: the sign in the lowest bit, then five bits in each digit. */
function encodeVlq(value: number): string {
  let text = ''
  let rest = value < 0 ? 1 - 2 * value : 2 * value
  for (; rest >= 32; rest >>>= 5) text += BASE64[32 + (rest & 31)]
  return text + BASE64[rest]
}
