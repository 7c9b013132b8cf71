// Follows how far the processes of program files get: whether they end at once, or wait for ever.

import type { CallSite } from '../../../src/base/call-site.ts'
import type { ExecutionContext } from '../execution-context.ts'
import type { Counts } from './counts.ts'
import type { Suspicion } from './types.ts'
import { mentionLeftOut, type WorkContext, type WorkingCopy } from './work-context.ts'

/** A process that ends within this time has ended right after its start. */
const START_MS = 10_000
/** A copy keeps ending if a run has this many early exits of it. */
const EXITS_MIN = 3

interface EarlyExits {
  readonly count: number
  /** The last one without a fault. */
  readonly evident?: { readonly site: string; readonly leftOut: string | undefined }
}

/** The `await` at which each frame of a process waits, the oldest first. */
interface Waits {
  readonly context: ExecutionContext
  /** `localCount` is that of the copy when the wait began. */
  readonly sites: Map<number, { readonly site: string; readonly localCount: number }>
}

/** The starts of one run. */
export class Starts {
  readonly #run: WorkContext
  readonly #counts: Counts
  readonly #exits = new Map<string, EarlyExits>()
  /** Those of the latest process of each copy. */
  readonly #waits = new Map<string, Waits>()
  readonly #passed = new Set<string>()

  constructor(run: WorkContext, counts: Counts) {
    this.#run = run
    this.#counts = counts
  }

  proofsOf(copies: readonly WorkingCopy[]): string[] {
    const ofCopies = copies.flatMap(({ name }) => [
      ...(this.#counts.hasWorked(name) ? [`work ${name}`] : []),
      ...(this.#counts.hasCommunicated(name) ? [`network ${name}`] : []),
      ...(this.#counts.resultCountOf(name) > 0 ? [`result ${name}`] : []),
      ...(this.#counts.waitsByDesign(name) ? [`standby ${name}`] : []),
    ])
    return [...ofCopies, ...this.#passed]
  }

  suspicionsOf(copies: readonly WorkingCopy[]): Suspicion[] {
    return copies.flatMap((copy) => [...this.#suspectExits(copy), ...this.#suspectWait(copy)])
  }

  /**
   * A process has come further.
   * @param frame `TOP_LEVEL`, or the offset of an async function in its bundle.
   * @param site that of the `await` at which the frame waits next. Undefined if it ends, or loops.
   */
  noteProgress(context: ExecutionContext, frame: number, site: string | undefined): void {
    const { name } = context
    if (this.#waits.get(name)?.context !== context)
      this.#waits.set(name, { context, sites: new Map() })
    const { sites } = this.#waits.get(name) as Waits

    const last = sites.get(frame)
    if (last !== undefined) this.#passed.add(`await ${name} ${last.site}`)
    sites.delete(frame)
    if (site !== undefined) sites.set(frame, { site, localCount: this.#counts.localCountOf(name) })
  }

  /** A process ends by itself, and will start again. */
  noteExit(context: ExecutionContext, trace: CallSite): void {
    const { name, clock, beganAt } = context
    for (const frame of this.#waits.get(name)?.sites.keys() ?? [])
      this.noteProgress(context, frame, undefined)
    const copy = this.#run.copyOf(name)
    if (clock.now() > beganAt + START_MS) return

    const last = this.#exits.get(name)
    const site = this.#run.isFaultActive() ? undefined : copy?.siteIn?.(trace)
    // Only a process with a node can have missed another program.
    const leftOut = copy?.nodes.length ? this.#run.findLeftOut(undefined) : undefined
    const count = (last?.count ?? 0) + 1
    this.#exits.set(name, { ...last, count, ...(site && { evident: { site, leftOut } }) })
  }

  #suspectExits({ name, settings: { program } }: WorkingCopy): Suspicion[] {
    const { count = 0, evident } = this.#exits.get(name) ?? {}
    if (count < EXITS_MIN || evident === undefined) return []

    const { site, leftOut } = evident
    const text = `${name} keeps ending right after its start at ${site}, without a fault and without any work${mentionLeftOut(leftOut)}`
    const facts = { program, site, text, count, isEvident: true, isError: leftOut === undefined }
    return [{ kind: 'exit', ...facts, refutedBy: [`work ${name}`] }]
  }

  #suspectWait({ name, restarts, settings: { program } }: WorkingCopy): Suspicion[] {
    const wait = this.#waits.get(name)
    const [oldest] = wait?.sites.values() ?? []
    if (oldest === undefined || wait?.context.isOver) return []
    // Most programs switch an output off or write to their log before they wait for anything.
    if (this.#counts.localCountOf(name) > oldest.localCount) return []

    const { site } = oldest
    const text = `${name} never gets past the await at ${site}, and does no work${mentionLeftOut(this.#run.findLeftOut(undefined))}`
    const facts = { program, site, text, count: restarts + 1, isEvident: true, isError: false }
    const refutedBy = [`await ${name} ${site}`, `network ${name}`, `standby ${name}`]
    return [{ kind: 'await', ...facts, refutedBy }]
  }
}
