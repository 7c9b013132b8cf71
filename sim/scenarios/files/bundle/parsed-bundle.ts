// Parses the user's files in a bundle, in one pass. It skips packages except schedulers, because
// parsing one such as Zod takes longer than a run.

import type { Built } from './build.ts'
import { countUpTo, MappedText } from './mapped-text.ts'
import { isOwn, isScheduler } from './module-names.ts'
import { parseNodes, type Syntax } from './syntax.ts'

/** esbuild prints the path of each file in a comment before its code. */
const HEADING = /^\/\/ (.+)$/gm
/** The bundle runs as the body of such a function. */
const HEAD = 'async()=>{'

/** The statements of one file, with their heading. A file may have several sections. */
export interface Section {
  /** Its key in `Built.inputs`. */
  readonly path: string
  readonly start: number
  readonly end: number
}

export class ParsedBundle extends MappedText {
  readonly sections: readonly Section[]
  /** The nodes of all parsed files, each before its children. */
  readonly nodes: readonly Syntax[]
  readonly #starts: readonly number[]

  /** @throws SyntaxError */
  constructor({ text, map, inputs }: Built, folder: string) {
    super(text, map, folder)
    // Unlike a heading, a line of a template literal has a source.
    const headings = [...text.matchAll(HEADING)].filter(
      ({ 1: path = '', index }) => Object.hasOwn(inputs, path) && !this.placeAt(index),
    )
    this.#starts = headings.map(({ index }) => index)
    this.sections = headings.map(({ 1: path = '', index: start }, index) => ({
      path,
      start,
      end: this.#starts[index + 1] ?? text.length,
    }))

    // Spaces keep the offsets. The head takes the place of esbuild's helpers, which come first.
    let wanted = HEAD
    for (const { start, end } of this.sections) {
      if (this.isParsed(start)) wanted = wanted.padEnd(start) + text.slice(start, end)
    }
    this.nodes = parseNodes(`${wanted}}`, 'script').filter(({ start }) => start >= HEAD.length)
  }

  /** Undefined among esbuild's helpers. */
  sectionAt(offset: number): Section | undefined {
    return this.sections[countUpTo(this.#starts, offset) - 1]
  }

  isParsed(offset: number): boolean {
    const section = this.sectionAt(offset)
    return section !== undefined && (isOwn(section.path) || isScheduler(section.path))
  }

  /** The nodes of some files. */
  nodesOf(isWanted: (path: string) => boolean): Syntax[] {
    const wanted = new Set(this.sections.filter(({ path }) => isWanted(path)))
    return this.nodes.filter(({ start }) => wanted.has(this.sectionAt(start) as Section))
  }
}
