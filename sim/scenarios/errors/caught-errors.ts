// Collects the errors that fail no run by themselves, because a program has printed them, or Lyre
// or a package has caught them from a handler. Those of mocks are left out, and those that a fault
// can explain go to the attempts of the run. The sweep decides about those that may be a program's
// own words for an outage.

import { type CallSite, withSite } from '../../../src/base/call-site.ts'
import type { DroppedShout, HandlerFailure } from '../../../src/base/failure-observer.ts'
import { UsageError } from '../../../src/errors.ts'
import { CallError } from '../../../src/libraries/services/errors.ts'
import type { Lyre } from '../../../src/node/lyre.ts'
import { withoutSecrets } from '../actions/descriptions.ts'
import type { ErrorObserver, ExecutionContext } from '../execution-context.ts'
import type { CaughtError, LastError } from '../plan-and-result-types.ts'
import { beginsAtUser, describeError, ownSites } from '../stack-traces.ts'
import { deepTrace, type Showing } from '../work/attempts.ts'
import { type CatchPlace, hasEndedWork } from './ended-work.ts'
import {
  assertionsIn,
  isAssertedByMock,
  isBug,
  isCausedByMock,
  mayComeFromFault,
  missingPathOf,
  noteMockError,
} from './expected-errors.ts'
import { MissingFiles } from './missing-files.ts'
import { type MockedCopy, ownerOf } from './mock-frames.ts'
import { errorIn } from './printed-errors.ts'
import { Recoveries } from './recoveries.ts'
import { type ClosedPort, findRefusal, NO_REFUSAL, RECENT_MS, type Refusals } from './refusals.ts'

const TEXT_LENGTH_MAX = 200
const THROWN_AT = 'thrown at '
const NO_OWN_SITE = 'a line of a package'
const RECENT_MAX = 16
/** How long the start of a process lasts, with the search of its node. */
const START_MS = 3_000
const BAD_REQUEST = 400
const SERVER_ERROR = 500

/** A copy of a program. */
interface Copy extends MockedCopy {
  readonly nodes: readonly Lyre[]
  readonly restarts: number
  readonly settings: { readonly machine: string }
}

/** What the errors need of their run. */
interface RunContext {
  /** Undefined for the scenario itself. */
  copyOf(name: string): Copy | undefined
  /** Gets each error that nothing can excuse. */
  onFound(found: CaughtError, error: Error): void
  /** See `Attempts.noteShown()`. */
  onDoubtful(
    context: ExecutionContext,
    errors: readonly [Error, ...Error[]],
    showing: Showing,
  ): void
  isFaultActive(): boolean
  /** Whether a fault is active, or the run has just begun. */
  mayBeInOutage(): boolean
  /** See `Catchers.watchPlaces()`. */
  watchPlaces(errors: readonly Error[], handler: unknown): unknown[]
  /** See `Counts.resultCountOf()`. */
  resultCountOf(name: string): number
  schedule(ms: number, act: () => void): void
}

/** An error that a program or a package has caught. */
interface Seen {
  readonly error: Error
  readonly at: number
  place: CatchPlace | undefined
  /** If it has left an endless loop: how many results its program had by then. */
  loopLeftAt?: number
  /** See `HandlerFailure.handler`. For an HTTP server, it is the route. */
  handler?: unknown
  hasEndedRead: boolean
  isJudged: boolean
  /**
   * The stack of a `catch(console.error)` that has got it, because no line runs when that prints.
   */
  printingCatch?: CallSite
  /** Whether a method of the console has got it as a callback. */
  hasReachedConsole?: boolean
  /** The highest status with which its server has answered right after it, or 0. */
  status: number
}

interface ProcessErrors extends Refusals {
  recent: Seen[]
  /** The expected errors with which its work may have ended. */
  expected: Seen[]
  /** When a peer last ended one of its connections while a fault was active. */
  cutAt: number
  /** How many requests its servers have yet to answer. */
  openCount: number
  /** When one of its servers last answered with 4xx. */
  rejectedAt: number
}

/** The caught errors of one run. */
export class CaughtErrors implements ErrorObserver {
  readonly missingFiles = new MissingFiles()
  readonly #recoveries = new Recoveries()
  readonly #run: RunContext
  readonly #processes = new Map<ExecutionContext, ProcessErrors>()
  readonly #found = new Map<string, CaughtError>()
  readonly #tolerated: (string | RegExp)[] = []
  /** The line that threw, by the text of each `round-failed`. */
  readonly #roundSites = new Map<string, string>()
  /** The service of each call that found no server, by the `reason` of its error. */
  readonly #unserved = new Map<string, string>()
  /** The messages of the errors that mocks have caused, or that are tolerated. */
  readonly #accepted = new Set<string | undefined>()
  /** The user's error behind the last answer with each status from 400 to 499, by machine. */
  readonly #rejections = new Map<string, string | undefined>()
  /** The failed assertions that programs have got from their mocks. */
  readonly #leftMocks = new WeakSet<Error>()
  /** The errors that count unless one of their ports gets a server before the run ends. */
  readonly #undecided: { readonly ports: readonly ClosedPort[]; add(): void }[] = []
  /** The message of the error behind the last answer with 5xx. */
  #lastServerError: string | undefined

  constructor(run: RunContext) {
    this.#run = run
  }

  /** One for each line that threw. */
  get found(): CaughtError[] {
    return [...this.#found.values()]
  }

  /** See `CaughtError.excusedBy`. */
  get recoveries(): string[] {
    return [...this.#recoveries.proofs, ...this.missingFiles.proofs]
  }

  tolerate(pattern: string | RegExp): void {
    if (pattern instanceof RegExp || (typeof pattern === 'string' && pattern !== ''))
      this.#tolerated.push(pattern)
    else throw new UsageError("tolerate() needs a part of an error's message, or a RegExp")
  }

  isTolerated(text: string): boolean {
    return this.#tolerated.some((pattern) =>
      typeof pattern === 'string' ? text.includes(pattern) : text.search(pattern) >= 0,
    )
  }

  /** The last error of these copies that a line of the user has caused, or that they have shown. */
  lastOf(names: readonly string[]): LastError | undefined {
    const [last] = [...this.#processes]
      .filter(([{ name }]) => names.includes(name))
      .flatMap(([context, { recent }]) => recent.map((seen) => ({ context, ...seen })))
      .filter(({ error, isJudged }) => isJudged || ownSites(error).length > 0)
      // Packages look for their optional dependencies while the user's import runs.
      .filter(({ error, isJudged }) => isJudged || Object(error).code !== 'MODULE_NOT_FOUND')
      .reverse()
      .sort((one, other) => other.at - one.at)
    if (last === undefined) return undefined

    const { context, error, at } = last
    const [site] = ownSites(error)
    return { at, name: context.name, text: shownOf(error, context), ...(site && { site }) }
  }

  /** The words that name the line of a `round-failed` with this text. Empty if it is unknown. */
  originOfRound(text: string): string {
    const site = this.#roundSites.get(text)
    return site === undefined ? '' : `${THROWN_AT}${site}: `
  }

  /** The service that had no server, if `text` quotes the error of a call to it. */
  unservedServiceIn(text: string): string | undefined {
    return [...this.#unserved].find(([reason]) => text.includes(reason))?.[1]
  }

  /** The line and the text of the error that a server of this machine has turned into a status. */
  causeOfStatus(machine: string, status: number): string | undefined {
    return this.#rejections.get(`${machine} ${status}`)
  }

  watchCatch(
    context: ExecutionContext,
    site: CallSite,
    isPrinting: boolean,
  ): (error: unknown) => void {
    const isStarting = context.clock.now() < context.beganAt + START_MS
    const hasNode =
      isStarting && this.#run.copyOf(context.name)?.nodes.some(({ state }) => state === 'started')
    return (error) => {
      const seen = this.#see(context, error)
      if (seen && isPrinting) seen.printingCatch = site
      if (seen && isStarting && beginsAtUser(site) && ownSites(site).length === 1)
        seen.place = hasNode ? 'start' : 'main'
    }
  }

  handleCaught(
    context: ExecutionContext,
    error: unknown,
    isAroundLoop: boolean,
    site?: CallSite,
  ): void {
    const seen = this.#see(context, error)
    if (seen === undefined) return
    if (isAroundLoop) {
      seen.place ??= 'start'
      seen.loopLeftAt = this.#run.resultCountOf(context.name)
    }

    // A mock may catch its own assertion.
    const copy = this.#run.copyOf(context.name)
    if (!copy?.hasMocks || assertionsIn(seen.error).length === 0) return
    if (ownerOf(site ?? deepTrace(), copy) === 'program') this.handleLeftMock(context, error)
  }

  handleLeftMock(context: ExecutionContext, error: unknown): void {
    const copy = this.#run.copyOf(context.name)
    if (copy === undefined || !(error instanceof Error)) return
    const failed = assertionsIn(error).find((one) => ownerOf(one, copy) === 'mock')
    const seen = failed && this.#see(context, failed)
    if (seen === undefined || this.#leftMocks.has(seen.error)) return
    this.#leftMocks.add(seen.error)
    noteMockError(failed)
    this.#judge(context, seen)
  }

  hasMocks({ name }: ExecutionContext): boolean {
    return this.#run.copyOf(name)?.hasMocks === true
  }

  handlePassed(context: ExecutionContext, place: unknown): void {
    this.#recoveries.notePassed(context, place)
    for (const seen of this.#processes.get(context)?.expected ?? [])
      if (seen.handler === place) seen.hasEndedRead = false
  }

  handlePrinted(context: ExecutionContext, error: unknown, isHandler: boolean): void {
    const seen = this.#see(context, error)
    if (seen && isHandler) seen.hasReachedConsole = true
  }

  /** A program may keep a log in a file. Old errors in its data do not count. */
  handleWritten(context: ExecutionContext, bytes: Uint8Array): void {
    if (this.#recentOf(context).length === 0) return
    const seen = this.#findShown(context, new TextDecoder().decode(bytes))
    if (seen) this.#judge(context, seen)
  }

  handleFailure(
    context: ExecutionContext,
    { error, handler, roundText, hasEndedRead = false }: HandlerFailure,
  ): void {
    const seen = this.#see(context, error)
    if (seen === undefined) return
    seen.handler ??= handler
    seen.hasEndedRead ||= hasEndedRead
    const [site] = roundText ? ownSites(seen.error) : []
    if (roundText && site) this.#roundSites.set(roundText, site)
    this.#judge(context, seen)
  }

  /** No fault makes a shout invalid, so nothing excuses it. */
  handleDropped(context: ExecutionContext, { text, site }: DroppedShout): void {
    if (this.#run.copyOf(context.name) === undefined || this.isTolerated(text)) return
    const error = withSite(new Error(text), site)
    this.#add(context, error, ownSites(site)[0] ?? NO_OWN_SITE, 'dropped a shout')
  }

  forget(context: ExecutionContext, error: unknown): void {
    const process = this.#processes.get(context)
    if (process) process.recent = process.recent.filter((seen) => seen.error !== error)
  }

  handleOutput(context: ExecutionContext, text: string): void {
    const seen = this.#findShown(context, text) ?? this.#see(context, errorIn(text))
    if (seen) this.#judge(context, seen)
  }

  watchRequest(context: ExecutionContext, route: string): (status: number) => void {
    const process = this.#processOf(context)
    const beganAt = context.clock.now()
    process.openCount++
    return (status) => {
      process.openCount--
      const recent = this.#recentOf(context)
      if (status >= SERVER_ERROR) {
        this.#lastServerError = recent.at(-1)?.error.message
        for (const seen of recent.slice(-1))
          this.#judge(context, Object.assign(seen, { status, handler: route }))
      } else if (status >= BAD_REQUEST) {
        process.rejectedAt = context.clock.now()
        const causes = recent.filter(({ at }) => at >= beganAt)
        for (const seen of causes) seen.status ||= status
        this.#rejections.set(`${context.hostname} ${status}`, describeLastOwn(causes, context))
      } else if (status > 0) this.handlePassed(context, route)
    }
  }

  handleRefusal(context: ExecutionContext): void {
    this.#processOf(context).refusedAt = context.clock.now()
  }

  handleClosedPort(context: ExecutionContext, port: string, hasServer: () => boolean): void {
    this.#processOf(context).closedPorts.set(port, { refusedAt: context.clock.now(), hasServer })
  }

  handlePeerEnd(context: ExecutionContext): void {
    if (this.#run.isFaultActive()) this.#processOf(context).cutAt = context.clock.now()
  }

  /**
   * Adds the errors that only a missing server would excuse, and the expected errors after which a
   * program has not worked again.
   */
  checkEnd(): void {
    for (const { ports, add } of this.#undecided.splice(0))
      if (!ports.some(({ hasServer }) => hasServer())) add()

    for (const [context, { expected }] of this.#processes) {
      const copy = this.#run.copyOf(context.name)
      // A function of a scenario ends its loops on purpose, when the recovery period begins.
      if (context.isOver || copy?.mockFiles === undefined) continue
      const jobs = [...context.handlers.jobs.jobs].filter(
        (job) => job.context === context && job.sites.length > 0,
      )
      for (const seen of expected) {
        const { error } = seen
        const hasLostStream =
          error instanceof CallError && seen.loopLeftAt === this.#run.resultCountOf(context.name)
        if (!hasEndedWork({ ...seen, hasLostStream }, jobs, copy.nodes.length > 0)) continue
        if (this.isTolerated(describeError(error))) continue
        this.#add(context, error, ownSites(error)[0] ?? NO_OWN_SITE, 'stopped its work')
      }
    }
  }

  #findShown(context: ExecutionContext, text: string): Seen | undefined {
    const isShown = ({ error: { message } }: Seen): boolean =>
      message !== '' &&
      (text.includes(message) || text.includes(JSON.stringify(message).slice(1, -1)))
    return this.#recentOf(context).findLast(isShown)
  }

  #see(context: ExecutionContext, error: unknown): Seen | undefined {
    if (context.isOver || !(error instanceof Error)) return undefined
    if (error instanceof CallError && error.code === 'unserved' && error.service && !error.peer)
      this.#unserved.set(error.reason, error.service)

    const recent = this.#recentOf(context)
    const seen = recent.find((one) => one.error === error) ?? {
      error,
      at: context.clock.now(),
      place: undefined,
      hasEndedRead: false,
      isJudged: false,
      // Express prints an error only after it has answered.
      status: this.#processOf(context).rejectedAt === context.clock.now() ? BAD_REQUEST : 0,
    }
    this.#processOf(context).recent = [
      ...recent.filter((one) => one !== seen).slice(-RECENT_MAX),
      seen,
    ]
    return seen
  }

  #judge(context: ExecutionContext, seen: Seen): void {
    const copy = this.#run.copyOf(context.name)
    if (seen.isJudged || copy === undefined) return
    seen.isJudged = true

    const { error, at } = seen
    const process = this.#processOf(context)
    const isOfEngine = /^(Type|Reference|Range)Error$/.test(error.name)
    // Programs often throw an error of their own for a status, or in place of one that they caught.
    const isOwn = !isOfEngine && !('syscall' in error)
    const origins = process.recent.filter(
      (one) =>
        one === seen ||
        (isOwn && !one.isJudged && one.at === at) ||
        (one.error.message && String(error.message).includes(one.error.message)),
    )
    const { afterRefusal, missingPorts } = isOwn ? findRefusal(process, seen) : NO_REFUSAL
    const isForStatus = afterRefusal !== undefined
    // A client has its own error for a connection that the server ends.
    const isOfFault =
      (isOwn && at <= process.cutAt + RECENT_MS) ||
      origins.some((one) => mayComeFromFault(one.error))
    const isOfMock = origins.some((one) => isCausedByMock(one.error, copy.mockFiles ?? []))
    const isTolerated = this.isTolerated(describeError(error))
    if (isOfMock || isTolerated) this.#accepted.add(error.message)
    const isDoubtful = isForStatus || isOfFault
    if (isOfMock || isDoubtful) expect(process, seen)
    if (isTolerated) return

    // An error of a package may lack the user's frames, so the line that prints it stands in.
    const trace = ownSites(error).length > 0 ? error : (seen.printingCatch ?? deepTrace())
    const report = (): void => {
      const errors = [error, ...origins.map((one) => one.error)] as const
      const showing: Showing = { afterRefusal, trace, hasLeftLoop: seen.loopLeftAt !== undefined }
      const site = ownSites(trace)[0] ?? (seen.hasReachedConsole ? NO_OWN_SITE : undefined)

      // No request is to blame for a misspelt variable. A bad one, or a mock, can cause the
      // engine's other errors, but then the line works at other times.
      const isRejection = seen.status >= BAD_REQUEST && seen.status < SERVER_ERROR
      if (errors.some((one) => isAssertedByMock(one, copy.mockFiles ?? []))) {
        this.#add(context, error, site, 'went on')
      } else if (isOfMock || (isRejection && error.name !== 'ReferenceError')) {
        if (isOfEngine && !isDoubtful)
          this.#run.onDoubtful(context, errors, { ...showing, isExcused: true })
      } else if (!isDoubtful) {
        const excuse = site && this.#awaitExcuse(context, copy, { seen, errors, site })
        if (excuse) expect(process, seen)
        this.#add(context, error, site, 'went on', excuse)
      } else if (!this.#isPassedOn(errors, isForStatus)) {
        this.#run.onDoubtful(context, errors, showing)
        if (isOfFault || missingPorts.length === 0) return
        const excuse = site && this.#awaitExcuse(context, copy, { seen, errors, site })
        const add = (): void => this.#add(context, error, site, 'went on', excuse)
        this.#undecided.push({ ports: missingPorts, add })
      }
    }
    // A server may be about to turn the error into an answer with 4xx.
    if (process.openCount > 0 && seen.status === 0) this.#run.schedule(RECENT_MS, report)
    else report()
  }

  /**
   * Begins to look for the proof that an error is only the sign of an outage, or of a first start.
   * @returns that proof, or undefined if there can be none.
   */
  #awaitExcuse(
    context: ExecutionContext,
    { restarts, settings }: Copy,
    { seen, errors, site }: { seen: Seen; errors: readonly Error[]; site: string },
  ): string | undefined {
    if (seen.place === 'main' || errors.some(isBug)) return undefined
    const [missing] = errors.flatMap((error) => missingPathOf(error) ?? [])
    if (missing !== undefined) return this.missingFiles.watch(settings.machine, site, missing)
    if (!this.#run.mayBeInOutage()) return undefined

    const places = this.#run.watchPlaces(errors, seen.handler)
    // A start may load a damaged file through a helper or a handler that other work passes too.
    const isRestarting = restarts > 0 && seen.at < context.beganAt + START_MS
    if (!isRestarting) this.#recoveries.watch(context, places, site)
    return places.length > 0 ? site : undefined
  }

  /** Whether the handler of a call or of a request has failed with an accepted error. */
  #isPassedOn(errors: readonly Error[], isForStatus: boolean): boolean {
    if (isForStatus && this.#accepted.has(this.#lastServerError)) return true
    return errors.some((error) => error instanceof CallError && this.#accepted.has(error.reason))
  }

  #add(
    context: ExecutionContext,
    error: Error,
    site: string | undefined,
    deed: string,
    excuse?: string,
  ): void {
    if (site === undefined) return
    const { name } = context
    const text = `${name} ${deed} after an error, ${THROWN_AT}${site}: ${shownOf(error, context)}`
    const known = this.#found.get(site)
    const count = (known?.count ?? 0) + 1
    const fresh = { name, site, text, ...(!isBug(error) && { pattern: patternOf(error, context) }) }

    // The line keeps the words of its first error that nothing can excuse.
    let found: CaughtError = { ...fresh, count }
    if (known !== undefined && known.excusedBy === undefined) found = { ...known, count }
    else if (excuse !== undefined) {
      const excusedBy = [...new Set(known?.excusedBy).add(excuse)]
      found = { ...(known ?? fresh), count, excusedBy }
    }
    this.#found.set(site, found)
    if (excuse === undefined) this.#run.onFound(found, error)
  }

  #recentOf(context: ExecutionContext): Seen[] {
    const since = context.clock.now() - RECENT_MS
    return this.#processes.get(context)?.recent.filter(({ at }) => at >= since) ?? []
  }

  #processOf(context: ExecutionContext): ProcessErrors {
    const process = this.#processes.get(context) ?? {
      recent: [],
      expected: [],
      refusedAt: Number.NEGATIVE_INFINITY,
      closedPorts: new Map(),
      cutAt: Number.NEGATIVE_INFINITY,
      openCount: 0,
      rejectedAt: Number.NEGATIVE_INFINITY,
    }
    this.#processes.set(context, process)
    return process
  }
}

function expect(process: ProcessErrors, seen: Seen): void {
  process.expected = [...process.expected.filter(({ place }) => place), seen]
}

/** The longest part of its first sentence without a number, which may differ the next time. */
function patternOf(error: Error, { variables }: ExecutionContext): string {
  const [sentence = ''] = withoutSecrets(String(error.message), variables).split(/\. |\n/)
  const [longest = ''] = sentence.split(/\d+/).sort((one, other) => other.length - one.length)
  return longest.trim().slice(0, TEXT_LENGTH_MAX) || error.name
}

function describeLastOwn(all: readonly Seen[], context: ExecutionContext): string | undefined {
  const { error } = all.findLast((seen) => ownSites(seen.error).length > 0) ?? {}
  return error && `${ownSites(error)[0]}: ${shownOf(error, context)}`
}

function shownOf(error: Error, { variables }: ExecutionContext): string {
  const whole = withoutSecrets(describeError(error), variables)
  return whole.replace(/\s+/g, ' ').slice(0, TEXT_LENGTH_MAX)
}

/** The line that threw, if a warning of a run is about a caught error. */
export function throwSiteOf(warning: string): string | undefined {
  return warning.split(THROWN_AT)[1]?.split(': ')[0]
}
