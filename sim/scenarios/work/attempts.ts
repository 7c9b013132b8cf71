// Keeps the successes and failures of each line of a program file that calls, requests or waits.

import { type CallSite, captureSite } from '../../../src/base/call-site.ts'
import type { CalledMethod } from '../../../src/base/work-observer.ts'
import { LyreError } from '../../../src/errors.ts'
import { withoutSecrets } from '../actions/descriptions.ts'
import type { ExecutionContext, RequestAttempt } from '../execution-context.ts'
import { causesOf, deepenStacks, describeError } from '../stack-traces.ts'
import type { Counts } from './counts.ts'
import type { Suspicion } from './types.ts'
import { type Lacked, mentionLeftOut, type WorkContext } from './work-context.ts'

const REASON_LENGTH_MAX = 200
const FIRST_BAD_STATUS = 400

/** What is tried. `error`: Lyre knows only the error of it, or it is a wait. */
interface Subject {
  readonly kind: 'call' | 'request' | 'error'
  /** For example `the call lamp.set()`. */
  describe(): string
}

interface Failure {
  readonly reason: string
  readonly isUnderFault: boolean
  /** Whether a mock, a missing right or a program that is left out explains it. */
  readonly isExplained: boolean
  /** Whether the program has printed or thrown its error. */
  isShown: boolean
}

interface Line {
  readonly program: string
  readonly site: string
  kind: Subject['kind']
  what: string
  failureCount: number
  /** The failure that says most against the line, and of those the last, which is past the boot. */
  worst?: Failure
}

/** One try of a line. */
interface Try {
  readonly context: ExecutionContext
  readonly subject: Subject
  readonly trace: CallSite
  lacked: Lacked
  isOfMock: boolean
  hasSucceeded: boolean
  /** Undefined if it has not failed, or if its line is not judged. */
  failed?: { readonly line: Line; readonly failure: Failure }
}

const UNNAMED: Subject = { kind: 'error', describe: () => '' }

/** The attempts of one run. */
export class Attempts {
  readonly #run: WorkContext
  readonly #counts: Counts
  readonly #lines = new Map<string, Line>()
  readonly #proofs = new Set<string>()
  readonly #ofErrors = new WeakMap<object, Try>()
  readonly #underWay = new WeakMap<ExecutionContext, Set<Try>>()
  readonly #lastRequests = new WeakMap<ExecutionContext, Try>()

  constructor(run: WorkContext, counts: Counts) {
    this.#run = run
    this.#counts = counts
  }

  get proofs(): string[] {
    return [...this.#proofs]
  }

  get suspicions(): Suspicion[] {
    return [...this.#lines.values()].flatMap((line): Suspicion[] => {
      const { program, site, kind, what, worst, failureCount: count } = line
      // Lyre may wait for something inside a call, which is no success of that call.
      const refutedBy = [...new Set([proofOf(line, 'call'), proofOf(line, kind)])]
      if (worst === undefined || refutedBy.some((proof) => this.#proofs.has(proof))) return []

      const isError = rankOf(worst) === RANK_OF_ERROR
      const text =
        kind === 'error'
          ? `${program} had an error without a fault at ${site}, and no success there: ${worst.reason}`
          : `${program} never succeeded with ${what} at ${site}: ${worst.reason}`
      // A program may well catch the end of a wait, and say nothing.
      const isEvident = kind === 'error' ? isError : !worst.isUnderFault
      return [{ kind, program, site, text, count, isEvident, isError, refutedBy }]
    })
  }

  /** See `WorkWatcher.attempt()`. */
  beginCall(context: ExecutionContext, trace = deepTrace(), called?: CalledMethod): RequestAttempt {
    if (called === undefined) return this.#begin(context, UNNAMED, trace, undefined)
    const { service, method } = called
    const subject: Subject = { kind: 'call', describe: () => `the call ${service}.${method}()` }
    return this.#begin(context, subject, trace, { right: 'serve', name: service })
  }

  beginRequest(context: ExecutionContext, method: string, url: string): RequestAttempt {
    const describe = (): string =>
      `the request ${method} ${withoutSecrets(url, context.variables) || 'without a URL'}`
    return this.#begin(context, { kind: 'request', describe }, deepTrace(), { machine: '' })
  }

  /**
   * A program has printed or thrown an error that a fault could explain.
   * @param origins that error, and those in whose place it stands.
   * @param isForStatus whether it has followed a failed request.
   */
  noteShown(
    context: ExecutionContext,
    [error, ...origins]: readonly [Error, ...Error[]],
    { isForStatus, trace }: { readonly isForStatus: boolean; readonly trace: CallSite },
  ): void {
    const known = [error, ...origins]
      .flatMap((one) => [one, ...causesOf(one)])
      .map((one) => this.#ofErrors.get(one as object))
      .find((one) => one !== undefined)
    // Programs give a call their own time limit with Promise.race().
    const raced = error instanceof LyreError ? [] : (this.#underWay.get(context) ?? [])
    const attempt =
      known ??
      (isForStatus ? this.#lastRequests.get(context) : undefined) ??
      [...raced].findLast(({ subject }) => subject !== UNNAMED) ??
      createTry(context, UNNAMED, trace, undefined)

    this.#fail(attempt, error, describeError(error))
    if (attempt.failed === undefined) return
    attempt.failed.failure.isShown = true
    keepWorst(attempt.failed)
  }

  #begin(
    context: ExecutionContext,
    subject: Subject,
    trace: CallSite,
    lacked: Lacked,
  ): RequestAttempt {
    const attempt = createTry(context, subject, trace, lacked)
    this.#underWay.set(context, (this.#underWay.get(context) ?? new Set()).add(attempt))
    if (subject !== UNNAMED) this.#counts.noteSender(context.name)

    let note = ''
    const fail = (error: unknown, reason: string): void => {
      if (subject.kind === 'request') this.#lastRequests.set(context, attempt)
      this.#fail(attempt, error, reason + note)
    }
    return {
      succeed: () => this.#succeed(attempt),
      fail: (error) => fail(error, describeError(error)),
      answer: (status) =>
        status < FIRST_BAD_STATUS ? this.#succeed(attempt) : fail(undefined, `status ${status}`),
      goTo(target) {
        attempt.isOfMock = target === 'mock'
        if (target === 'mock') return
        note = target.obstacle === undefined ? '' : `, because ${target.obstacle}`
        if (!target.hasServer) attempt.lacked = { machine: target.machine }
      },
    }
  }

  #succeed(attempt: Try): void {
    const { context, subject } = attempt
    if (attempt.hasSucceeded || context.isOver) return
    attempt.hasSucceeded = true
    this.#underWay.get(context)?.delete(attempt)
    if (subject.kind !== 'error') this.#counts.add(context.name, `${subject.kind}s`)
    const line = this.#lineOf(attempt)
    if (line) this.#proofs.add(proofOf(line, subject.kind))
  }

  #fail(attempt: Try, error: unknown, reason: string): void {
    const { context, subject } = attempt
    if (error instanceof Error) this.#ofErrors.set(error, attempt)
    this.#underWay.get(context)?.delete(attempt)
    const line = attempt.failed || context.isOver ? undefined : this.#lineOf(attempt)
    if (line === undefined) return

    const leftOut = attempt.isOfMock ? undefined : this.#run.findLeftOut(attempt.lacked)
    const shown = withoutSecrets(reason, context.variables).replace(/\s+/g, ' ')
    const failure: Failure = {
      reason: shown.slice(0, REASON_LENGTH_MAX) + mentionLeftOut(leftOut),
      isUnderFault: this.#run.isFaultActive(),
      isExplained: attempt.isOfMock || leftOut !== undefined || Object(error).code === 'forbidden',
      isShown: false,
    }
    attempt.failed = { line, failure }
    line.failureCount++
    if (line.kind === 'error') Object.assign(line, { kind: subject.kind, what: subject.describe() })
    keepWorst(attempt.failed)
  }

  #lineOf({ context, trace }: Try): Line | undefined {
    const copy = this.#run.copyOf(context.name)
    const site = copy?.siteIn?.(trace)
    if (copy === undefined || site === undefined) return undefined

    const { program } = copy.settings
    const key = `${program} ${site}`
    const line = this.#lines.get(key) ?? {
      program,
      site,
      kind: 'error',
      what: '',
      failureCount: 0,
    }
    this.#lines.set(key, line)
    return line
  }
}

function proofOf({ program, site }: Line, kind: Subject['kind']): string {
  return `${kind === 'error' ? 'wait' : 'line'} ${program} ${site}`
}

function createTry(
  context: ExecutionContext,
  subject: Subject,
  trace: CallSite,
  lacked: Lacked,
): Try {
  return { context, subject, trace, lacked, isOfMock: false, hasSucceeded: false }
}

/** The current stack, deep enough to get past an HTTP client. */
export function deepTrace(): CallSite {
  const restore = deepenStacks()
  const trace = captureSite()
  restore()
  return trace
}

const RANK_OF_ERROR = 2

function rankOf({ isUnderFault, isExplained, isShown }: Failure): number {
  if (isUnderFault) return 0
  return isShown && !isExplained ? RANK_OF_ERROR : 1
}

function keepWorst({ line, failure }: NonNullable<Try['failed']>): void {
  if (line.worst === undefined || rankOf(failure) >= rankOf(line.worst)) line.worst = failure
}
