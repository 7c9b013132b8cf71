// Simulates fetch(): passes requests to the handlers of a scenario, and their responses back. There
// is no HTTP on the wire.

import { inspect } from 'node:util'
import { withSite } from '../../../src/base/call-site.ts'
import { UsageError } from '../../../src/errors.ts'
import type { Lyre } from '../../../src/node/lyre.ts'
import type { Repair } from '../../runs/fault-target.ts'
import type { FaultOf } from '../../runs/faults/scheduled-fault.ts'
import { withoutSecrets } from '../actions/descriptions.ts'
import { type ExecutionContext, outside, type RequestAttempt } from '../execution-context.ts'
import { OWN_MACHINE } from '../net/addresses.ts'
import type { PendingCalls, TrackedCall } from '../pending-calls.ts'
import type { HitRequest } from '../plan-and-result-types.ts'
import type { FetchHandler, ProgramOptions } from '../program-types.ts'
import { ownSites, userSite } from '../stack-traces.ts'

export type FetchArguments = Parameters<typeof fetch>

/** A program calls fetch(). */
export interface FetchCall {
  readonly context: ExecutionContext
  /** The function that it has called. */
  readonly called: unknown
  readonly attempt: RequestAttempt
}

/** The handlers of one program with their URL prefixes, the longest first. */
export type Servers = readonly (readonly [address: string, handler: FetchHandler])[]

/** The parts of a run that the simulated fetch() uses. */
interface RunContext {
  /** The execution context of the scenario, in which the servers run. */
  readonly executionContext: ExecutionContext
  pendingCallsOf(name: string): PendingCalls
}

/** One call of fetch(). */
interface Call {
  readonly executionContext: ExecutionContext
  readonly request: Request
  readonly handler: FetchHandler
  readonly fault: FaultOf<'fetch'> | undefined
}

/** The one-way latency without a fault. */
const LATENCY_MS = 50
/**
 * How many requests hit by a fault are kept. The cause of a failure is nearly always among the
 * last.
 */
const HITS_MAX = 5
/**
 * Stack frames kept per request. The bug is often not at the fetch() itself, but in a caller of the
 * helper around it.
 */
const SITES_MAX = 3

/**
 * Parses the option `fetch` into its handlers.
 * @returns undefined if it is not set.
 * @throws UsageError if it is invalid.
 */
export function serversOf({ fetch: given }: Pick<ProgramOptions, 'fetch'>): Servers | undefined {
  if (given === undefined) return undefined
  // Node.js loads these classes at their first use, which must not happen in a simulated process.
  outside(() => [Request, TransformStream])
  if (typeof given === 'function') return [['', given]]
  const entries = Object.entries(Object(given) as Record<string, FetchHandler>)
  const isRight = ([address, handler]: Servers[number]): boolean =>
    /^https?:/i.test(address) && URL.canParse(address) && typeof handler === 'function'
  if (entries.length === 0 || !entries.every(isRight)) {
    throw new UsageError(
      `fetch has to be like { 'https://cloud.example': (request) => new Response() }, not ${inspect(given, { depth: 0 })}`,
    )
  }
  return entries
    .map(([address, handler]) => [new URL(address).href.replace(/\/$/, ''), handler] as const)
    .sort(([one], [other]) => other.length - one.length)
}

/** The two parts of the error message for a request that no handler matches. */
export function lacksServer([input]: FetchArguments): [what: string, advice: string] {
  const url = String(Object(input).url ?? input)
  const address = URL.canParse(url) ? new URL(url).origin : 'https://cloud.example'
  const option = `fetch: { '${address}': (request) => new Response('ok') }`
  return [`uses fetch() for ${withoutSecrets(url)}`, `Give program() the option ${option}`]
}

/** The servers of one run. */
export class SimulatedFetch {
  readonly #context: RunContext
  /** The active faults, oldest first. If several hit a machine, the newest applies. */
  #faults: FaultOf<'fetch'>[] = []
  #hits: (Omit<HitRequest, 'sites' | 'isAwaited'> & { readonly work: TrackedCall })[] = []

  constructor(context: RunContext) {
    this.#context = context
  }

  /** The latest requests that a fault has hit. */
  get hits(): HitRequest[] {
    return this.#hits.map(({ work: { caller, isAwaited }, ...hit }) => ({
      ...hit,
      sites: ownSites(caller).slice(0, SITES_MAX),
      isAwaited,
    }))
  }

  /** Lets a fault hit the requests that begin from now on. */
  disturb(given: FaultOf<'fetch'>): Repair {
    // Copy the fault to give it its own identity, because a schedule may contain the same object
    // twice.
    const fault = { ...given }
    this.#faults.push(fault)
    return () => {
      this.#faults = this.#faults.filter((other) => other !== fault)
    }
  }

  fetch(
    { context: executionContext, called: method, attempt }: FetchCall,
    servers: Servers,
    args: FetchArguments,
  ): Promise<Response> {
    const { name } = executionContext
    let request: Request
    try {
      request = new Request(...args)
      request.signal.throwIfAborted()
    } catch (error) {
      attempt.fail(error)
      return Promise.reject(error)
    }

    const handler = handlerFor(servers, request.url)
    if (handler === undefined) {
      const [what, advice] = lacksServer(args)
      return this.#refuse(`${name} cannot be simulated: it ${what} at ${userSite()}. ${advice}`)
    }

    const fault = this.#faults.findLast(({ machines }) => machines.includes(name))
    attempt.goTo('mock')
    const answer = new Promise<Response>((resolve, rejectAnswer) => {
      const reject = (error: unknown): void => {
        attempt.fail(error)
        rejectAnswer(error)
      }
      // Prefer the caller's signal, because `request.signal` stops following it once the Request is
      // garbage-collected.
      const signal = args[1]?.signal ?? request.signal
      const abort = (): unknown => executionContext.isOver || reject(signal.reason)
      signal.addEventListener('abort', abort)

      const arrive = (response: Response): void => {
        signal.removeEventListener('abort', abort)
        if (response.status >= 400 || response.type === 'error')
          executionContext.handlers.errors.handleRefusal(executionContext)
        if (response.type === 'error') reject(withSite(networkError(fault), work.caller))
        else if (!signal.aborted) {
          attempt.answer(response.status)
          resolve(receivedOf(response, request.url, signal))
        }
      }
      this.#exchange({ executionContext, request, handler, fault }).then(arrive, reject)
    })
    const describe = (): string =>
      `${request.method} ${withoutSecrets(request.url, executionContext.variables)}`
    const work = this.#context
      .pendingCallsOf(name)
      .watch(answer, method, () => `fetch() of ${describe()}`)
    noteRequest(executionContext, method, request.method, request.url)
    if (fault !== undefined) {
      executionContext.handlers.errors.handleRefusal(executionContext)
      const hit = { at: this.#now, name, text: describe(), how: fault.how, work }
      // Keep one hit per fault type and stack, so that retries do not evict the first attempt,
      // whose stack shows the original caller.
      const others = this.#hits.filter(
        (one) => one.how !== hit.how || one.work.caller.stack !== work.caller.stack,
      )
      this.#hits = [...others.slice(1 - HITS_MAX), hit]
    }

    return answer
  }

  get #now(): number {
    return this.#context.executionContext.clock.now()
  }

  /**
   * Uses the timers of the calling process, so a crash loses a request that is still in flight, and
   * any response.
   */
  async #exchange({ executionContext, request, handler, fault }: Call): Promise<Response> {
    const heldMs = fault?.how === 'delay' ? fault.at + fault.ms - this.#now : 0
    const travel = (): Promise<void> =>
      new Promise((resolve) => executionContext.clock.schedule(LATENCY_MS + heldMs / 2, resolve))
    const { url, method, headers, signal } = request
    const body = request.body && (await request.arrayBuffer())
    await travel()
    if (fault?.how === 'outage' || signal.aborted || isCutOff(executionContext, url))
      return Response.error()
    const response =
      fault?.how === '503'
        ? new Response('Service Unavailable', { status: 503, statusText: 'Service Unavailable' })
        : await this.#serve(handler, new Request(url, { method, headers, body }))
    await travel()
    return fault?.how === 'lost' || isCutOff(executionContext, url) ? Response.error() : response
  }

  /**
   * If the handler throws, the run fails with an error of the scenario, and the program gets no
   * response.
   */
  #serve(handler: FetchHandler, request: Request): Promise<Response> {
    const { executionContext } = this.#context
    const serve = async (): Promise<Response> => {
      const response: unknown = await handler(request)
      if (response instanceof Response && !response.bodyUsed) return response
      const shown = response instanceof Response ? 'one that was read' : inspect(response)
      return this.#refuse(
        `the function for ${withoutSecrets(request.url)} has to return a new Response, not ${shown}`,
      )
    }
    return new Promise((resolve) =>
      executionContext.run(serve).then(resolve, (error) => executionContext.fail(error)),
    )
  }

  #refuse(text: string): Promise<never> {
    this.#context.executionContext.handlers.refuse(new UsageError(text))
    return new Promise(() => {})
  }
}

/** Whether the request has to leave a machine whose cable is pulled. */
function isCutOff({ lyre }: ExecutionContext, url: string): boolean {
  const cards = (lyre as Lyre | undefined)?.host.interfaces()
  return (
    cards?.every(({ loopback }) => loopback) === true && !OWN_MACHINE.test(new URL(url).hostname)
  )
}

/** A response as the program gets it. An abort also ends the reading of its body. */
function receivedOf(response: Response, url: string, signal: AbortSignal): Response {
  const body = response.body?.pipeThrough(new TransformStream(), { signal }) ?? null
  return Object.defineProperty(new Response(body, response), 'url', { value: url })
}

export function handlerFor(servers: Servers | undefined, url: string): FetchHandler | undefined {
  return servers?.find(([address]) => isBelow(url, address))?.[1]
}

function isBelow(url: string, address: string): boolean {
  return address === '' || (url.startsWith(address) && /^([/?#]|$)/.test(url.slice(address.length)))
}

/**
 * The error that Node.js's fetch() throws for a network failure. The error code is on its `cause`.
 */
function networkError(fault: FaultOf<'fetch'> | undefined): TypeError {
  const [call, code] = fault?.how === 'lost' ? ['read', 'ECONNRESET'] : ['connect', 'ECONNREFUSED']
  const cause = Object.assign(new Error(`${call} ${code}`), { code })
  return new TypeError('fetch failed', { cause })
}

/** Lists a request among the last actions of a failure. */
export function noteRequest(
  context: ExecutionContext,
  called: unknown,
  method: string,
  url: string,
): void {
  const describe = (): string => `${method} ${withoutSecrets(url, context.variables)}`
  context.handlers.act(context, {
    kind: 'request',
    method: called,
    id: method,
    first: url,
    prepare: () => describe,
  })
}
