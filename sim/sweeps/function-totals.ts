// Names the functions of the programs that have run in no seed of a sweep.

import { relative } from 'node:path'
import type {
  NeverRan,
  ProgramFunction,
  ScenarioVerdict,
} from '../scenarios/plan-and-result-types.ts'

const LEFT_OUT =
  'the functions that were never called are not listed, because node:inspector is not available'

/** The functions of many runs. The result does not depend on the order of the runs. */
export class FunctionTotals {
  readonly #ran = new Set<string>()
  readonly #others = new Map<string, ProgramFunction>()
  /** Why a run has not told its functions. */
  #gap: 'no inspector' | 'not recorded' | undefined

  add({ functions, hasFiles }: ScenarioVerdict): void {
    if (typeof functions === 'object') {
      for (const id of functions.ran) this.#ran.add(id)
      for (const one of functions.others) this.#others.set(one.id, one)
    } else if (hasFiles) this.#gap = functions ?? 'not recorded'
  }

  /** The lines for the report. */
  get lines(): string[] {
    return this.#gap === 'no inspector' ? [LEFT_OUT] : linesOf(this.neverRan ?? [])
  }

  /** In the order of files and lines. Undefined if a thread could not tell what has run. */
  get neverRan(): NeverRan[] | undefined {
    if (this.#gap !== undefined) return undefined
    return [...this.#others.values()]
      .filter(({ id }) => !this.#ran.has(id))
      .map(({ file, line, column, name, outerId }) => {
        const isOutermost = outerId === undefined || this.#ran.has(outerId)
        return { file, line, column, name, isOutermost }
      })
      .sort(
        (one, other) =>
          one.file.localeCompare(other.file, 'en') ||
          one.line - other.line ||
          one.column - other.column,
      )
  }
}

/** A line for each file, with its outermost functions. */
function linesOf(functions: readonly NeverRan[]): string[] {
  const files = new Map<string, Set<string>>()
  for (const { file, line, name } of functions.filter(({ isOutermost }) => isOutermost)) {
    const near = relative('.', file)
    const place = `${near.startsWith('..') ? file : near}:${line}`
    const places = files.get(file) ?? new Set()
    files.set(file, places.add(name === '' ? place : `${place} (${name})`))
  }
  return [...files.values()].map((places) => `never called: ${[...places].join(', ')}`)
}
