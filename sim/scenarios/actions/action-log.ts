// Remembers the actions of programs: their requests and their calls of mocks. It keeps the last
// one of each line, so that a line which polls a sensor displaces no other.

import type { ProgramAction } from '../plan-and-result-types.ts'
import { ownSites } from '../stack-traces.ts'

/** An action that a program begins now. */
export interface BegunAction {
  readonly kind: ProgramAction['kind']
  /** The function that runs now. The stack begins at its caller. */
  readonly method: unknown
  /** Identifies the called function, so that a tight loop is recognized without a stack. */
  readonly id: string
  /** The object that is called, such as `Gpio(17)`, if the program has constructed it. */
  readonly instance?: string | undefined
  /** The first argument, which often selects a pin or a register. */
  readonly first?: unknown
  /** How many frames at the top of the stack belong to the mock. Default: none. */
  readonly skipped?: number
  /** @returns a function that gives the text, or undefined if the stack shows no action. */
  prepare(frames: readonly NodeJS.CallSite[]): (() => string) | undefined
}

/** @param isRoutine whether its line has just done the same. */
export type ActionListener = (action: ProgramAction, isRoutine: boolean) => void

interface Entry extends Omit<ProgramAction, 'text'> {
  /** The same for all copies that run this line. */
  readonly line: string
  readonly instance: string | undefined
  readonly describe: () => string
}

/** Enough frames to get past a driver or an HTTP client. */
const FRAMES_MAX = 12
/** The bug is often in a caller of the helper that acts. */
const SITES_MAX = 3
const SHOWN_MAX = 8
/** Two copies show a conflict, such as two leaders that both open a valve. */
const COPIES_SHOWN_MAX = 2
/** A loop over many pins has to leave room for other lines. */
const OF_LINE_SHOWN_MAX = 4
/** Limits equal calls in one instant, because a stack costs far more than a call of a mock. */
const BURST_MAX = 50
const ROUTINE_GAP_MS = 2_000

/** The actions of one run. */
export class ActionLog {
  readonly #now: () => number
  readonly #listener: ActionListener | undefined
  /** The last action of each copy, line and instance, oldest first. */
  readonly #entries = new Map<string, Entry>()
  /** The source locations of each known stack, because formatting a stack is slow. */
  readonly #sites = new Map<string, readonly string[]>()
  /** How many frames tell the known stacks of a function apart, because each one costs time. */
  readonly #depths = new Map<string, number>()
  readonly #burst = new Map<string, number>()
  #burstAt = 0
  #isIgnoring = false

  constructor(now: () => number, listener?: ActionListener) {
    this.#now = now
    this.#listener = listener
  }

  /** The actions for a report, oldest first. Requests, rare calls and frequent ones take turns. */
  get latest(): ProgramAction[] {
    const entries = [...this.#entries.values()]
    const copies = new Map<string, number>()
    const lines = new Map<string, number>()
    const turns = new Map<string, number>()
    const groupOf = ({ kind, count }: Entry): string => `${kind} ${Math.floor(Math.log10(count))}`

    const shown = entries
      .toReversed()
      .filter(({ line, instance }) => increment(copies, `${line} ${instance}`) <= COPIES_SHOWN_MAX)
      .filter(({ line }) => increment(lines, line) <= OF_LINE_SHOWN_MAX)
      .map((entry) => ({ entry, turn: increment(turns, groupOf(entry)) }))
      .sort((one, other) => one.turn - other.turn)
      .slice(0, SHOWN_MAX)
      .map(({ entry }) => entry)
    return entries.filter((entry) => shown.includes(entry)).map(actionOf)
  }

  get isIgnoring(): boolean {
    return this.#isIgnoring
  }

  /**
   * Evaluates checks. They may call a program's functions, but that is no action of the program.
   */
  ignoring<Result>(check: () => Result): Result {
    this.#isIgnoring = true
    try {
      return check()
    } finally {
      this.#isIgnoring = false
    }
  }

  /**
   * @param name the copy that acts.
   * @returns false if it is no action of the program, or one of a burst.
   */
  add(name: string, action: BegunAction): boolean {
    const at = this.#now()
    if (this.#isIgnoring || this.#isInBurst(at, name, action)) return false
    const depth = this.#depths.get(action.id) ?? FRAMES_MAX
    const frames = captureStack(action.method, depth, (_, raw) => raw) as NodeJS.CallSite[]
    const describe = action.prepare(frames)
    if (describe === undefined) return false

    const { kind, id, instance } = action
    const sites = this.#sitesOf(frames, action)
    const line = `${id} ${sites.join()}`
    const key = `${name} ${line} ${instance}`
    const last = this.#entries.get(key)
    const count = (last?.count ?? 0) + 1
    const entry = { at, name, kind, sites, line, instance, describe, count }
    this.#entries.delete(key)
    this.#entries.set(key, entry)

    const isSoon = kind === 'call' && last !== undefined && at - last.at <= ROUTINE_GAP_MS
    this.#listener?.(actionOf(entry), isSoon && last.describe() === describe())
    return true
  }

  #isInBurst(at: number, name: string, { id, first }: BegunAction): boolean {
    if (at !== this.#burstAt) this.#burst.clear()
    this.#burstAt = at
    const argument = Object(first) === first ? '' : String(first)
    return increment(this.#burst, `${name} ${id} ${argument}`) > BURST_MAX
  }

  #sitesOf(frames: readonly NodeJS.CallSite[], action: BegunAction): readonly string[] {
    const { method, id, skipped = 0 } = action
    const key = `${frames[0]?.getFileName()} ${frames.map((frame) => frame.getPosition()).join()}`
    const known = this.#sites.get(key)
    if (known !== undefined) return known

    const lines = String(captureStack(method, FRAMES_MAX, Error.prepareStackTrace)).split('\n')
    const sites = ownSites({ stack: lines.slice(1 + skipped).join('\n') }).slice(0, SITES_MAX)
    this.#sites.set(key, sites)

    // One frame beyond the outermost site shows when that line gets another caller.
    const depth = lines.findLastIndex((line) => line.includes(sites.at(-1) ?? '')) + 1
    this.#depths.set(id, Math.max(depth, this.#depths.get(id) ?? 0))
    return sites
  }
}

/** The stack of the caller of `method`, as `format` returns it. */
function captureStack(
  method: unknown,
  depth: number,
  format: typeof Error.prepareStackTrace,
): unknown {
  const { stackTraceLimit, prepareStackTrace } = Error
  Error.stackTraceLimit = depth
  Error.prepareStackTrace = format
  try {
    const holder: { stack?: unknown } = {}
    Error.captureStackTrace(holder, method as () => void)
    return holder.stack
  } finally {
    Error.stackTraceLimit = stackTraceLimit
    Error.prepareStackTrace = prepareStackTrace
  }
}

function actionOf({ at, name, kind, describe, sites, count }: Entry): ProgramAction {
  return { at, name, kind, text: describe(), sites, count }
}

function increment(counts: Map<string, number>, key: string): number {
  const count = (counts.get(key) ?? 0) + 1
  counts.set(key, count)
  return count
}
