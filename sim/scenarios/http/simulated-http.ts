// Decides where a request goes: to the option `fetch`, or over the simulated network to the server
// of a program.

import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { Host } from '../../../src/host/host.ts'
import type { Lyre } from '../../../src/node/lyre.ts'
import type { Simulation } from '../../simulation.ts'
import type { SimulatedNodeRecord } from '../../world/simulated-node.ts'
import { type ExecutionContext, outside, type RequestAttempt } from '../execution-context.ts'
import type { Addresses } from '../net/addresses.ts'
import type { FetchHandler } from '../program-types.ts'
import { type Dial, fetchOverSocket } from './fetch-over-socket.ts'
import type { ProgramServers } from './program-servers.ts'
import { findRefusal } from './refused-urls.ts'
import { headersOf } from './responses.ts'
import {
  type FetchArguments,
  type FetchCall,
  handlerFor,
  type Servers,
  type SimulatedFetch,
} from './simulated-fetch.ts'
import { type SimulatedSocket, socketError } from './socket.ts'

const HTTP_PORT = 80

const fallbacks = new WeakSet<FetchHandler>()

/** Marks a handler that answers only where no program does. */
export function asFallback(handler: FetchHandler): FetchHandler {
  fallbacks.add(handler)
  return handler
}

/** The parts of a run that its requests use. */
interface RunContext {
  readonly simulation: Simulation
  readonly addresses: Addresses
  readonly simulatedFetch: SimulatedFetch
  readonly servers: ProgramServers
  /** The option `fetch` of a copy. */
  handlersOf(name: string): Servers | undefined
  /** The machine from which the scenario itself sends requests. */
  operatorHost(): Host
}

export class SimulatedHttp {
  readonly servers: ProgramServers
  readonly #run: RunContext

  constructor(run: RunContext) {
    this.#run = run
    this.servers = run.servers
  }

  /** See `ExecutionHandlers.fetch()`. */
  fetch(
    context: ExecutionContext,
    called: unknown,
    args: FetchArguments,
  ): Promise<Response> | undefined {
    const url = String(Object(args[0]).url ?? args[0])
    const method = String(args[1]?.method ?? Object(args[0]).method ?? 'GET').toUpperCase()
    const attempt = context.handlers.work.beginRequest(
      context,
      method,
      url,
      args[1]?.signal ?? undefined,
    )
    const call = { context, called, attempt }
    const dialerOf = (next: string): Dial | undefined => this.#dialerOf(context, next, attempt)
    const fetchMock = (next: FetchArguments): Promise<Response> => this.#fetchMock(call, next)

    const hasMocks = this.#run.handlersOf(context.name) !== undefined
    const isBlocked =
      hasMocks && URL.canParse(url) && !this.#hasOwnMock(context, url) && findRefusal(url)
    if (isBlocked || dialerOf(url)) return fetchOverSocket(call, args, { dialerOf, fetchMock })
    return hasMocks ? fetchMock(args) : undefined
  }

  /**
   * Connects the socket of a request of node:http.
   * @returns false if nothing answers that URL.
   */
  connect(
    { context, attempt }: Omit<FetchCall, 'called'>,
    url: string,
    socket: SimulatedSocket,
  ): boolean {
    const dial = this.#dialerOf(context, url, attempt)
    if (dial) dial(socket)
    else if (!handlerFor(this.#run.handlersOf(context.name), url)) return false
    else {
      const call = { context, called: this.#fetchMock, attempt }
      const bridge = createServer((request, response) => {
        const fail = ({ cause }: Error): unknown =>
          socket.destroy((cause as Error) ?? socketError('read', 'ECONNRESET'))
        this.#passToFetch(call, url, request, response).catch(fail)
      })
      bridge.emit('connection', socket.createPeer())
    }
    return true
  }

  /** Whether the server of a program gets the requests for a URL. */
  leadsToProgram(context: ExecutionContext, url: string): boolean {
    return this.#dialerOf(context, url) !== undefined
  }

  /** Whether the scenario itself has given the program a server for this URL. */
  #hasOwnMock({ name }: ExecutionContext, url: string): boolean {
    const handler = handlerFor(this.#run.handlersOf(name), new URL(url).href)
    return handler !== undefined && !fallbacks.has(handler)
  }

  #fetchMock(call: FetchCall, args: FetchArguments): Promise<Response> {
    return this.#run.simulatedFetch.fetch(call, this.#run.handlersOf(call.context.name) ?? [], args)
  }

  async #passToFetch(
    call: FetchCall,
    url: string,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    const { method = 'GET' } = request
    const bytes = Buffer.concat(await request.toArray())
    const body = bytes.length === 0 || method === 'GET' ? null : bytes
    const answer = await this.#fetchMock(call, [url, { method, body, headers: headersOf(request) }])

    response.sendDate = false
    response.writeHead(answer.status, [...answer.headers].flat())
    for await (const chunk of answer.body ?? []) response.write(chunk)
    response.end()
  }

  /** @returns undefined unless the URL leads to a program. */
  #dialerOf(context: ExecutionContext, url: string, attempt?: RequestAttempt): Dial | undefined {
    if (!/^http:/i.test(url) || !URL.canParse(url)) return undefined
    const { hostname, port: digits, href } = new URL(url)
    if (this.#hasOwnMock(context, href)) return undefined

    const port = Number(digits || HTTP_PORT)
    // This comes first, because the operator's may be the only node that runs.
    const host = (context.lyre as Lyre | undefined)?.host ?? outside(() => this.#run.operatorHost())
    const [any] = this.#run.simulation.nodes as SimulatedNodeRecord[]
    const found = any && this.#run.addresses.find(any.process.network, context.hostname, hostname)
    // A scenario has no other servers, so a wrong port is refused as on a real machine.
    if (found === undefined || (context.lyre && !this.servers.has(found.machine.name, port))) {
      const hasFallback = handlerFor(this.#run.handlersOf(context.name), href) !== undefined
      if (hasFallback && (found || !hostname.replace(/\.local$/, '').includes('.')))
        this.servers.noteStray(context, `${hostname}:${port}`)
      return undefined
    }

    const { machine, address, isLocal } = found
    return (socket) => {
      attempt?.goTo(this.servers.describeTarget(machine.name, port, isLocal))
      socket.remotePort = port
      socket.attach(host.streams.connect({ address, port }, socket.handlers))
    }
  }
}
