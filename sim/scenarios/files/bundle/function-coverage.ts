// Knows which functions of the programs have run in this thread.

import type { FunctionCoverage, ProgramFunction } from '../../plan-and-result-types.ts'
import { idOf } from './function-catalogue.ts'
import { isOwn } from './module-names.ts'
import type { ParsedBundle } from './parsed-bundle.ts'
import { isFunction, methodOf } from './syntax.ts'
import { openCounters, type ReadCounters } from './v8-counters.ts'

/** The script of a bundle whose runs count. */
interface CountedScript {
  readonly name: string
  readonly functions: readonly ProgramFunction[]
  /** The result of locateFunctions(). */
  readonly ids: ReadonlyMap<number, string>
}

/** The functions of one thread. */
class FunctionRecord {
  readonly #scripts: CountedScript[] = []
  readonly #ran = new Set<string>()
  #readCounters: ReadCounters | undefined

  /** Call it before V8 compiles the script. A scenario without files never opens the inspector. */
  add(script: CountedScript): void {
    this.#readCounters ??= openCounters()
    this.#scripts.push(script)
  }

  /** Covers all counted runs so far. Undefined without a script. */
  read(): FunctionCoverage | 'no inspector' | undefined {
    if (this.#scripts.length === 0) return undefined
    if (this.#readCounters === undefined) return 'no inspector'
    const counted = this.#readCounters()

    for (const { name, ids } of this.#scripts) {
      // The inspector turns a path into a URL, but leaves the unique end of the name as it is.
      const ending = name.slice(name.lastIndexOf('lyre-'))
      const functions = counted.flatMap((one) => (one.url.endsWith(ending) ? one.functions : []))
      for (const {
        ranges: [range],
      } of functions) {
        const id = range?.count ? ids.get(range.startOffset) : undefined
        if (id !== undefined) this.#ran.add(id)
      }
    }

    const all = this.#scripts.flatMap(({ functions }) => functions)
    return { ran: [...this.#ran], others: all.filter(({ id }) => !this.#ran.has(id)) }
  }
}

let record: FunctionRecord | undefined

/** Call it before the first run of a thread that belongs to a sweep. */
export function recordFunctions(): void {
  record = new FunctionRecord()
}

/** Undefined outside of sweeps, so that a run leaves the inspector of its caller alone. */
export function functionRecord(): FunctionRecord | undefined {
  return record
}

/**
 * The ids of the user's functions, by the offsets at which they begin for V8.
 * @param offsetOf converts an offset in the bundle to one in its script.
 */
export function locateFunctions(
  bundle: ParsedBundle,
  offsetOf: (offset: number) => number,
): Map<number, string> {
  const ids = new Map<number, string>()
  for (const node of bundle.nodesOf(isOwn).filter(isFunction)) {
    const head = methodOf(node) ?? node
    const skipped = 'static' in head && head.static ? 'static '.length : 0
    const id = idOf(node, bundle)
    if (id !== undefined) ids.set(offsetOf(head.start + skipped), id)
  }
  return ids
}
