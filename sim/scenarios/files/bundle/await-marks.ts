// Lets a bundle say at which `await` it waits, because no stack shows that.

import type { SourceMap, SourceMapping } from 'node:module'
import { resolve } from 'node:path'
import { TOP_LEVEL } from '../../execution-context.ts'
import type { Built } from './build.ts'
import { LOADER, quote } from './module-names.ts'

const AWAIT = /\bawait /g
/**
 * Matches the function in which esbuild wraps a module. Its body is the top level of that module.
 */
const WRAPPER = /^ {2}async ".*"\(\) \{$/
/** Matches the head of an async function or method that is no generator. */
const HEAD = /\basync ?(function ?)?[\w$#]*\([^()]*\)( =>)? \{$/
/** Matches a line after which a statement can begin: the end of another, or the head of a block. */
const BEFORE_STATEMENT =
  /[;}]$|^\s*(\} )?((else|try|catch|finally|do) )?\{$|^\s*(\} )?(else )?(if|catch|for|while) .*\) \{$/
/** Matches a line that continues a statement. */
const CONTINUATION = /^\s*([})\]]|(else|case|default)\b|$)/
const LAST_COLUMN = 2 ** 20
const SOURCE_FIELDS = ['originalSource', 'originalLine', 'originalColumn'] as const

/**
 * Calls noteAwait() before each statement with an `await` in the user's modules, and at the end of
 * its function. Lines and columns stay where they are, because each call ends the line before.
 * @param code has the same lines as the text of `built`.
 */
export function markAwaits(code: string, built: Built, folder: string): string {
  const { text, map, files, own } = built
  const lines = text.split('\n')
  const marked = code.split('\n')
  const headings = new Map(files.map((path) => [`// ${path}`, own.includes(path)]))
  const output = { lines, map, headings }

  const append = (at: number, added: string): void => {
    marked[at] = `${headings.has(String(marked[at])) ? '' : marked[at]} ${added}`
  }
  const wrapped = new Set<number>()

  let isOwn = false
  for (const [at, line] of lines.entries()) {
    isOwn = headings.get(line) ?? isOwn
    if (!isOwn || !line.includes('await ')) continue
    const frame = findFrame(output, at)
    const mark = frame && findMark(output, at, folder)
    const start = mark && findStatement(output, at, frame.head)
    if (!start) continue

    const { head, end } = frame
    if (end !== undefined && !wrapped.has(head)) {
      wrapped.add(head)
      append(head, 'try {')
      append(end - 1, `} finally { ${LOADER}.noteAwait(${head}) }`)
    }
    append(start - 1, `${LOADER}.noteAwait(${head}${mark.site ? `, ${quote(mark.site)}` : ''});`)
  }
  return marked.join('\n')
}

/** What esbuild has printed. */
interface Output {
  readonly lines: readonly string[]
  readonly map: SourceMap
  /** The comments before the code of each file. */
  readonly headings: ReadonlyMap<string, boolean>
}

/** The first and last line of an async function, or only `TOP_LEVEL`. */
interface Frame {
  readonly head: number
  readonly end?: number
}

/** @returns undefined within a `for await`, and in a function of an unknown form. */
function findFrame(output: Output, at: number): Frame | undefined {
  const { lines } = output
  const head = enclosingLines(output, at).find((outer) =>
    /\basync\b|\bfor await\b/.test(String(lines[outer])),
  )
  if (head === undefined || WRAPPER.test(String(lines[head]))) return { head: TOP_LEVEL }
  if (!HEAD.test(String(lines[head])) || !isCode(output, head)) return undefined

  const indent = indentOf(lines[head])
  for (let end = at + 1; end < lines.length; end++) {
    if (indentOf(lines[end]) > indent || !isCode(output, end)) continue
    return lines[end]?.startsWith(`${' '.repeat(indent)}}`) ? { head, end } : undefined
  }
  return undefined
}

/** @returns undefined if the line has no `await` of its frame, and no site for a loop. */
function findMark(output: Output, at: number, folder: string): { site?: string } | undefined {
  const line = String(output.lines[at])
  if (/^\s*([\w$]+: )?for await\b/.test(line)) return isCode(output, at) ? {} : undefined

  for (const { index } of line.matchAll(AWAIT)) {
    if (/\basync\b/.test(line.slice(0, index))) break
    const { originalSource, originalLine = 0, originalColumn = 0 } = mappingAt(output, at, index)
    if (originalSource === undefined) continue
    const file = resolve(folder, decodeURI(originalSource))
    return { site: `${file}:${originalLine + 1}:${originalColumn + 1}` }
  }
  return undefined
}

/** The lines that open the blocks and expressions around a line. */
function enclosingLines(output: Output, at: number): number[] {
  const found: number[] = []
  let indent = indentOf(output.lines[at])
  for (let above = at - 1; above >= 0 && indent > 0; above--) {
    const line = String(output.lines[above])
    if (line === '' || indentOf(line) >= indent) continue
    found.push(above)
    // The text of a template literal has any indentation.
    if (isCode(output, above) || WRAPPER.test(line)) indent = indentOf(line)
  }
  return found
}

/** The line at which the statement around a line begins. */
function findStatement(output: Output, at: number, head: number): number | undefined {
  const { lines, headings } = output
  let indent = indentOf(lines[at])
  for (let start = at; start > Math.max(0, head); start--) {
    const line = String(lines[start])
    const before = String(lines[start - 1])
    if (indentOf(line) > indent || CONTINUATION.test(line) || !isCode(output, start)) continue
    indent = indentOf(line)
    if (start === head + 1 || headings.has(before) || WRAPPER.test(before)) return start
    if (BEFORE_STATEMENT.test(before) && !/^\s*\/\//.test(before)) return start
  }
  return undefined
}

function isCode(output: Output, at: number): boolean {
  return mappingAt(output, at, indentOf(output.lines[at])).originalSource !== undefined
}

/** Empty unless a token of a source begins exactly there. */
function mappingAt({ map, lines }: Output, line: number, column: number): Partial<SourceMapping> {
  const entry: Partial<SourceMapping> = map.findEntry(line, column)
  if (entry.generatedLine !== line) return {}
  if (entry.generatedColumn === column && column > 0) return entry

  // The mapping of a statement stands before its indentation. A line of a template literal has one
  // there too, but that repeats the last one.
  const last: Partial<SourceMapping> = map.findEntry(line - 1, LAST_COLUMN)
  const isRepeated = SOURCE_FIELDS.every((field) => last[field] === entry[field])
  const isFirst = WRAPPER.test(String(lines[line - 1]))
  return column === indentOf(lines[line]) && (isFirst || !isRepeated) ? entry : {}
}

function indentOf(line = ''): number {
  return line.length - line.trimStart().length
}
