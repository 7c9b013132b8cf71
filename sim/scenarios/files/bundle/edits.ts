// Collects the changes of all rewrites, and applies them at once. No change adds or removes a line.
// Most additions end a line, because debuggers get the columns of esbuild's own source map.

import type { SourceMap, SourceMapping } from 'node:module'
import type { AnyNode } from 'acorn'
import { countUpTo, type MappedText } from './mapped-text.ts'

interface Edit {
  readonly start: number
  readonly end: number
  readonly text: string
}

/** A text after its edits. */
export interface Edited {
  readonly code: string
  /** Its findEntry() knows the columns of `code`. */
  readonly map: Pick<SourceMap, 'payload' | 'findEntry'>
  /** The offset in `code` of a character of the former text. */
  offsetOf(former: number): number
}

/** All offsets are those of the unchanged text. Additions at one offset keep their order. */
export class Edits {
  readonly #edits: Edit[] = []
  readonly #enclosed = new Map<AnyNode, readonly [before: string, after: string]>()

  /** Spaces fill up a shorter text. */
  replace(start: number, length: number, text: string): void {
    this.#edits.push({ start, end: start + length, text: text.padEnd(length) })
  }

  insert(offset: number, text: string): void {
    this.replace(offset, 0, text)
  }

  /**
   * Puts code around the statements of a body, within that of earlier calls.
   * @param body a single statement or the expression of an arrow function becomes a block.
   */
  enclose(body: AnyNode, before: string, after = ''): void {
    const [outerBefore, outerAfter] = this.#enclosed.get(body) ?? ['', '']
    this.#enclosed.set(body, [outerBefore + before, after + outerAfter])
  }

  applyTo(former: MappedText): Edited {
    const edits = this.#sorted()
    const formerEnds = edits.map(({ end }) => end)
    const shifts: number[] = []
    let code = ''
    let copied = 0
    for (const { start, end, text } of edits) {
      code += former.text.slice(copied, start) + text
      copied = end
      shifts.push(code.length - end)
    }
    code += former.text.slice(copied)

    const offsetOf = (offset: number): number =>
      offset + (shifts[countUpTo(formerEnds, offset) - 1] ?? 0)
    return { code, map: shiftMap(former, offsetOf), offsetOf }
  }

  /** At one offset, inner bodies end before outer ones, and all end before the next statement. */
  #sorted(): Edit[] {
    const pairs = [...this.#enclosed]
      .sort(([one], [other]) => one.start - other.start)
      .map(([body, [before, after]]) => editsAround(body, before, after))
    const openings = pairs.map(([opening]) => opening)
    const closings = pairs.map(([, closing]) => closing).reverse()
    return [...openings, ...closings, ...this.#edits].sort(
      (one, other) => one.start - other.start || one.end - other.end,
    )
  }
}

/** The offset at which code can begin a body. Directives have to stay its first statements. */
export function entranceOf(body: AnyNode): number {
  if (body.type !== 'BlockStatement') return body.start
  return body.body.findLast((statement) => 'directive' in statement)?.end ?? body.start + 1
}

function editsAround(body: AnyNode, before: string, after: string): [Edit, Edit] {
  const at = (start: number, text: string): Edit => ({ start, end: start, text })
  const start = entranceOf(body)
  if (body.type === 'BlockStatement')
    return [at(start, before), at(body.body.at(-1)?.end ?? start, after)]

  const keyword = /(Statement|Declaration)$/.test(body.type) ? '' : 'return '
  return [at(start, `{${before}${keyword}`), at(body.end, `${after}}`)]
}

function shiftMap(former: MappedText, offsetOf: Edited['offsetOf']): Edited['map'] {
  const findEntry = (line: number, column: number): SourceMapping => {
    const formerStart = former.startOf(line)
    const start = offsetOf(formerStart - 1) + 1
    // Code only moves to the right, so the wanted token is this one or an earlier one.
    let entry = former.map.findEntry(line, column) as SourceMapping
    while (entry.generatedLine === line) {
      const generatedColumn = offsetOf(formerStart + entry.generatedColumn) - start
      if (generatedColumn <= column) return { ...entry, generatedColumn }
      entry = former.map.findEntry(line, entry.generatedColumn - 1) as SourceMapping
    }
    return entry
  }
  return { payload: former.map.payload, findEntry }
}
