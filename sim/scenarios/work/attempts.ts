// Keeps the successes and failures of each line of a program file that calls, requests or waits.

import { isUuid } from '../../../protocol/base/bytes.ts'
import { type CallSite, captureSite } from '../../../src/base/call-site.ts'
import type { CalledMethod } from '../../../src/base/work-observer.ts'
import { LyreError } from '../../../src/errors.ts'
import { withoutSecrets } from '../actions/descriptions.ts'
import type { ExecutionContext, RequestAttempt } from '../execution-context.ts'
import { causesOf, deepenStacks, describeError } from '../stack-traces.ts'
import { type Catcher, Catchers, proofOfCatcher } from './catchers.ts'
import type { Counts } from './counts.ts'
import { type Caller, Lapses } from './lapses.ts'
import type { Suspicion } from './types.ts'
import { type Lacked, mentionLeftOut, type WorkContext } from './work-context.ts'

const REASON_LENGTH_MAX = 200
const FIRST_BAD_STATUS = 400
const NOT_FOUND = 404
/** Programs can compute any number of paths. */
const PROOFS_MAX = 10_000
const SIGNALS_MAX = 16
/** A call or request that has waited this long at the end of its run counts as failed. */
const UNANSWERED_MS = 10_000
/** Stands in the proof that a line has had any call or request with success. */
const ANY_TARGET = '*'

/** What is tried. `error`: Lyre knows only the error of it, or it is a wait. */
interface Subject {
  readonly kind: 'call' | 'request' | 'error'
  /** The service or the server. A helper can reach several from one line. */
  readonly target: string
  readonly service?: string
  /** The target with the path of a request, unless that has a digit, and so may have an id. */
  readonly resource?: string | undefined
  /** For example `the call lamp.set()`. */
  describe(): string
}

/** How a program has come to show an error. */
export interface Showing {
  /**
   * When it came after a failed request, for which it may stand. If it came later, as when a
   * program gives up, that is only a guess.
   */
  readonly afterRefusal: 'at once' | 'later' | undefined
  readonly trace: CallSite
  /** Whether it has left an endless loop, whose try block never ends without an error. */
  readonly hasLeftLoop: boolean
  /** Whether it comes from a mock, or a server has turned it into an answer with 4xx. */
  readonly isExcused?: boolean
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
  readonly subject: Subject
  /** The proofs of the places that have caught its errors. */
  readonly catchers: Set<string>
  failureCount: number
  /** The failure that says most against the line, and of those the last, which is past the boot. */
  worst?: Failure
}

/** One try of a line. */
interface Try {
  readonly context: ExecutionContext
  subject: Subject
  readonly trace: CallSite
  readonly beganAt: number
  lacked: Lacked
  /** Whether the cause of its failure may lie outside the programs, as with a mock. */
  isExcused: boolean
  hasSucceeded: boolean
  /** Undefined if it has not failed, or if its line is not judged. */
  failed?: { readonly line: Line; readonly failure: Failure }
}

const UNNAMED: Subject = { kind: 'error', target: '', describe: () => '' }

/** The attempts of one run. */
export class Attempts {
  readonly catchers = new Catchers()
  readonly #run: WorkContext
  readonly #counts: Counts
  readonly #isServed: (service: string) => boolean
  readonly #lapses = new Lapses()
  readonly #lines = new Map<string, Line>()
  readonly #proofs = new Set<string>()
  readonly #ofErrors = new WeakMap<object, Try>()
  readonly #underWay = new Map<ExecutionContext, Set<Try>>()
  /** The last request with each signal, whose abort can also end the reading of its answer. */
  readonly #ofSignals = new WeakMap<ExecutionContext, [AbortSignal, Try][]>()
  readonly #lastRequests = new WeakMap<ExecutionContext, Try>()

  /** @param isServed whether any program has served a service in this run. */
  constructor(run: WorkContext, counts: Counts, isServed: (service: string) => boolean) {
    this.#run = run
    this.#counts = counts
    this.#isServed = isServed
  }

  get proofs(): string[] {
    return [...this.#proofs, ...this.#lapses.proofs]
  }

  get suspicions(): Suspicion[] {
    const ofLines = [...this.#lines.values()].flatMap((line): Suspicion[] => {
      const { program, site, subject, worst, failureCount: count } = line
      const { kind, target, service } = subject
      // Lyre may wait for something inside a call, which is no success of that call.
      const refutedBy =
        kind === 'error'
          ? [proofOf(line, ''), proofOf(line, ANY_TARGET), ...line.catchers]
          : [proofOf(line, target)]
      if (worst === undefined || refutedBy.some((proof) => this.#proofs.has(proof))) return []

      const isError =
        rankOf(worst) === RANK_OF_ERROR && !this.#proofs.has(proofOf(line, ANY_TARGET))
      const text =
        kind === 'error'
          ? `${program} had an error without a fault at ${site}, and no success there: ${worst.reason}`
          : `${program} never succeeded with ${subject.describe()} at ${site}: ${worst.reason}`
      const isOfFault = worst.isUnderFault && (service === undefined || this.#isServed(service))
      // A program may well catch the end of a wait, and say nothing.
      const isEvident = !isOfFault && (kind !== 'error' || worst.isShown)
      return [{ kind, program, site, text, count, isEvident, isError, refutedBy }]
    })
    return [...ofLines, ...this.#lapses.suspicions]
  }

  /** Call it at the end of the run. */
  failUnanswered(): void {
    for (const attempt of [...this.#underWay.values()].flatMap((all) => [...all])) {
      const ms = attempt.context.clock.now() - attempt.beganAt
      if (attempt.subject === UNNAMED || ms < UNANSWERED_MS) continue
      this.#fail(attempt, undefined, `no answer within ${Math.floor(ms / 1_000)} s`)
    }
  }

  /** See `WorkWatcher.attempt()`. */
  beginCall(context: ExecutionContext, trace = deepTrace(), called?: CalledMethod): RequestAttempt {
    if (called === undefined) return this.#begin(createTry(context, UNNAMED, trace, undefined))
    const { service, method, name } = called
    const target = `${service}.${method}()${name === undefined || isUuid(name) ? '' : ` of ${name}`}`
    const describe = (): string => `the call ${target}`
    const subject: Subject = { kind: 'call', target, service, describe }
    return this.#begin(createTry(context, subject, trace, { right: 'serve', name: service }))
  }

  beginRequest(
    context: ExecutionContext,
    method: string,
    url: string,
    signal?: AbortSignal,
  ): RequestAttempt {
    const describe = (): string =>
      `the request ${method} ${withoutSecrets(url, context.variables) || 'without a URL'}`
    const { origin: target = 'no URL', pathname = '' } = URL.canParse(url) ? new URL(url) : {}
    const resource = /\d/.test(pathname) ? undefined : target + pathname
    const subject: Subject = { kind: 'request', target, resource, describe }
    const attempt = createTry(context, subject, deepTrace(), { machine: '' })
    const earlier = (this.#ofSignals.get(context) ?? []).slice(1 - SIGNALS_MAX)
    if (signal) this.#ofSignals.set(context, [...earlier, [signal, attempt]])
    return this.#begin(attempt)
  }

  beginConnection(context: ExecutionContext, target: string): RequestAttempt {
    const subject: Subject = {
      kind: 'request',
      target,
      describe: () => `a connection to ${target}`,
    }
    return this.#begin(createTry(context, subject, deepTrace(), { machine: '' }))
  }

  /** A try block has ended, or a watched promise is fulfilled, without an error. */
  noteUncaught({ name }: ExecutionContext, catcher: Catcher): void {
    const program = this.#run.copyOf(name)?.settings.program
    if (program !== undefined) this.#proofs.add(proofOfCatcher(program, catcher))
  }

  /**
   * A program has printed or thrown an error that a fault could explain.
   * @param errors that error, and those in whose place it stands.
   */
  noteShown(
    context: ExecutionContext,
    errors: readonly [Error, ...Error[]],
    { afterRefusal, trace, hasLeftLoop, isExcused = false }: Showing,
  ): void {
    const [error] = errors
    const cause = isExcused ? undefined : this.#findCause(context, errors, afterRefusal)
    const attempt = cause ?? {
      ...createTry(context, UNNAMED, trace, undefined),
      isExcused: isExcused || afterRefusal === 'later',
    }
    this.#fail(attempt, error, describeError(error))
    if (attempt.failed === undefined) return

    const { line, failure } = attempt.failed
    failure.isShown = true
    keepWorst(attempt.failed)
    if (attempt.subject !== UNNAMED) return

    // If no catcher can show a success of the line, any result of its program counts as one.
    const proofs = hasLeftLoop ? [] : this.catchers.watch(line.program, errors)
    if (proofs.length === 0 && cause === undefined) proofs.push(`result ${context.name}`)
    for (const proof of proofs) line.catchers.add(proof)
  }

  #findCause(
    context: ExecutionContext,
    errors: readonly Error[],
    afterRefusal: Showing['afterRefusal'],
  ): Try | undefined {
    const all = errors.flatMap((one) => [one, ...causesOf(one)])
    const known =
      all.map((one) => this.#ofErrors.get(one as object)).find((one) => one !== undefined) ??
      this.#ofSignals.get(context)?.findLast(([{ reason }]) => all.includes(reason))?.[1]
    if (known || afterRefusal === 'at once') return known ?? this.#lastRequests.get(context)

    // Programs give a call their own time limit with Promise.race().
    const raced = errors[0] instanceof LyreError ? [] : (this.#underWay.get(context) ?? [])
    return [...raced].findLast(({ subject }) => subject !== UNNAMED)
  }

  #begin(attempt: Try): RequestAttempt {
    const { context, subject } = attempt
    this.#underWay.set(context, (this.#underWay.get(context) ?? new Set()).add(attempt))
    if (subject !== UNNAMED) this.#counts.noteSender(context.name)

    let note = ''
    let machine = ''
    const fail = (error: unknown, reason: string): void => {
      if (subject.kind === 'request') this.#lastRequests.set(context, attempt)
      this.#fail(attempt, error, reason + note)
    }
    return {
      succeed: () => this.#succeed(attempt),
      fail: (error) => fail(error, describeError(error)),
      answer: (status) => {
        if (status < FIRST_BAD_STATUS) return this.#succeed(attempt)
        if (status === NOT_FOUND)
          attempt.subject = { ...subject, target: subject.resource ?? subject.target }
        const cause = this.#run.causeOfStatus(machine, status)
        fail(undefined, `status ${status}${cause ? `, after an error at ${cause}` : ''}`)
      },
      goTo(target) {
        attempt.isExcused = target === 'mock' || (target.isLocal && !target.hasServer)
        if (target === 'mock') return
        machine = target.machine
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
    if (line === undefined) return
    this.#proofs.add(proofOf(line, subject.target))
    if (subject === UNNAMED) return
    this.#proofs.add(proofOf(line, ANY_TARGET))
    if (subject.resource && this.#proofs.size < PROOFS_MAX)
      this.#proofs.add(proofOf(line, subject.resource))
    this.#lapses.noteSuccess(callerOf(line, attempt))
  }

  #fail(attempt: Try, error: unknown, reason: string): void {
    const { context } = attempt
    if (error instanceof Error) this.#ofErrors.set(error, attempt)
    this.#underWay.get(context)?.delete(attempt)
    const line = attempt.failed || context.isOver ? undefined : this.#lineOf(attempt)
    if (line === undefined) return

    const leftOut = attempt.isExcused ? undefined : this.#run.findLeftOut(attempt.lacked)
    const shown = withoutSecrets(reason, context.variables).replace(/\s+/g, ' ')
    const failure: Failure = {
      reason: shown.slice(0, REASON_LENGTH_MAX) + mentionLeftOut(leftOut),
      isUnderFault: this.#run.isFaultActive(),
      isExplained: attempt.isExcused || leftOut !== undefined || Object(error).code === 'forbidden',
      isShown: false,
    }
    attempt.failed = { line, failure }
    line.failureCount++
    keepWorst(attempt.failed)
    this.#lapses.noteFailure(callerOf(line, attempt), {
      text: `${attempt.subject.describe()} at ${line.site}: ${failure.reason}`,
      isExcused: failure.isUnderFault || failure.isExplained,
    })
  }

  #lineOf({ context, subject, trace }: Try): Line | undefined {
    const copy = this.#run.copyOf(context.name)
    const site = copy?.siteIn?.(trace)
    if (copy === undefined || site === undefined) return undefined

    const { program } = copy.settings
    const key = `${program} ${site} ${subject.target}`
    const line = this.#lines.get(key) ?? {
      program,
      site,
      subject,
      catchers: new Set<string>(),
      failureCount: 0,
    }
    this.#lines.set(key, line)
    return line
  }
}

/** @param target empty for a wait. */
function proofOf({ program, site }: Line, target: string): string {
  return `line ${program} ${site} ${target}`
}

function callerOf(line: Line, { context, subject }: Try): Caller {
  const key = proofOf(line, subject.resource ?? subject.target)
  return { copyName: context.name, program: line.program, site: line.site, key }
}

function createTry(
  context: ExecutionContext,
  subject: Subject,
  trace: CallSite,
  lacked: Lacked,
): Try {
  const beganAt = context.clock.now()
  return { context, subject, trace, beganAt, lacked, isExcused: false, hasSucceeded: false }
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
