// Warns of bugs that fail no run because their errors were caught, as schedulers do for their jobs.
// Faults cause errors in correct programs too, so it leaves out those that a fault can explain.

import { stripVTControlCharacters } from 'node:util'
import { type FailedRound, watchRoundsWith } from '../../src/base/round-observer.ts'
import { LyreError, UsageError } from '../../src/errors.ts'
import { withoutSecrets } from './actions/descriptions.ts'
import {
  currentExecutionContext,
  type ExecutionContext,
  type ExecutionHandlers,
} from './execution-context.ts'
import type { SharedByCopies } from './program-instance.ts'
import { describeError, ownSites } from './stack-traces.ts'

/** Matches a printed error of a class that indicates a bug, and captures its head and frames. */
const BUG = /((?:Type|Reference|Range)Error(?: \[\w+\])?: .*)((?:\n\s+at .*)+)/
const FAILED_REQUEST = 'TypeError: fetch failed'
const TEXT_LENGTH_MAX = 200
const THROWN_AT = 'thrown at '

/** The caught errors of one run. Each line warns once. */
export class CaughtErrors {
  readonly #shared: SharedByCopies
  readonly #warnedSites = new Set<string>()
  /** The line that threw, by the text of each `round-failed`. */
  readonly #roundSites = new Map<string, string>()

  constructor(shared: SharedByCopies) {
    this.#shared = shared
    watchRoundsWith(reportRound)
  }

  /** The handlers of the run, extended to see the errors that programs print or catch. */
  get handlers(): ExecutionHandlers {
    const { handlers } = this.#shared
    return {
      ...handlers,
      print: (executionContext, text) => {
        this.#findBug(executionContext, text)
        handlers.print(executionContext, text)
      },
      roundFailed: (executionContext, round) => {
        this.#roundFailed(executionContext, round)
        handlers.roundFailed?.(executionContext, round)
      },
      jobThrew: (executionContext, error) => this.#jobThrew(executionContext, error),
    }
  }

  /** The words that name the line of a `round-failed` with this text. Empty if it is unknown. */
  originOfRound(text: string): string {
    const site = this.#roundSites.get(text)
    return site === undefined ? '' : `${THROWN_AT}${site}: `
  }

  #roundFailed(executionContext: ExecutionContext, round: FailedRound): void {
    const { error, text, hasSucceeded } = round
    if (!(error instanceof Error)) return
    const [site] = ownSites(error)
    if (site !== undefined) this.#roundSites.set(text, site)

    // A new loop may retry until its peers appear. If it never succeeds, its problem remains.
    if (hasSucceeded) this.#findBug(executionContext, String(error.stack))
  }

  #jobThrew(executionContext: ExecutionContext, error: Error): void {
    const { isUndisturbed, calm } = this.#shared
    const isBeforeFaults = isUndisturbed() && !calm()
    const isOfNetwork = error instanceof LyreError && !(error instanceof UsageError)
    const stack = String(error.stack)
    if (isBeforeFaults && !isOfNetwork) this.#warn(executionContext, describeError(error), stack)
    else this.#findBug(executionContext, stack)
  }

  #findBug(executionContext: ExecutionContext, output: string): void {
    if (!output.includes('Error')) return
    // Loggers colour a stack, or put it into JSON.
    const plain = stripVTControlCharacters(output).replaceAll('\\n ', '\n ')
    const [, text, stack = ''] = BUG.exec(plain) ?? []
    if (text !== undefined) this.#warn(executionContext, text, stack)
  }

  #warn({ name, variables, isOver }: ExecutionContext, text: string, stack: string): void {
    if (isOver || text.includes(FAILED_REQUEST)) return
    const [site] = ownSites({ stack })
    if (site === undefined || this.#warnedSites.has(site)) return
    this.#warnedSites.add(site)

    const shown = withoutSecrets(text, variables).replace(/\s+/g, ' ').slice(0, TEXT_LENGTH_MAX)
    this.#shared.warn(`${name} went on after an error, ${THROWN_AT}${site}: ${shown}`)
  }
}

function reportRound(round: FailedRound): void {
  const executionContext = currentExecutionContext()
  executionContext?.handlers.roundFailed?.(executionContext, round)
}

/** The line that threw, if a warning of a run is about a caught error. */
export function throwSiteOf(warning: string): string | undefined {
  return warning.split(THROWN_AT)[1]?.split(': ')[0]
}
