// request() and get() of node:http and node:https in a program file. Each request gets its own
// simulated socket, without an agent and without TLS.

import type { ClientRequest, IncomingMessage, RequestOptions } from 'node:http'
import { lacksServer } from '../http/simulated-fetch.ts'
import { SimulatedSocket } from '../http/socket.ts'
import { noteOrigin } from '../stack-traces.ts'
import { deepTrace } from '../work/attempts.ts'
import { type Machine, REPLACE } from './process-interface.ts'

type Client = Pick<typeof import('node:http'), 'request' | 'globalAgent'>

/** The members that replace those of the real module. */
export function clientOf(machine: Machine, real: Client): object {
  const { executionContext: context, http } = machine

  function request(...args: unknown[]): ClientRequest {
    machine.checkAlive()
    const callback = typeof args.at(-1) === 'function' ? args.splice(-1) : []
    const target = typeof args[0] === 'string' || args[0] instanceof URL ? args.splice(0, 1) : []
    const socket = new SimulatedSocket(context)
    let port: unknown
    const createConnection = (options: RequestOptions): SimulatedSocket => {
      port = options.port
      return socket.setTimeout(options.timeout ?? 0)
    }

    const { defaultPort } = Object(real.globalAgent)
    const options = { defaultPort, ...Object(args[0]), agent: undefined, createConnection }
    const sent: ClientRequest = Reflect.apply(real.request, real, [...target, options, ...callback])
    const host = sent.host.includes(':') ? `[${sent.host}]` : sent.host
    const { href, origin } = new URL(`${sent.protocol}//${host}:${port}${sent.path}`)
    // The option `fetch` can answer only requests.
    const upgrade = sent.getHeader('upgrade')
    if (upgrade !== undefined && !http.leadsToProgram(context, href)) {
      const protocol = /websocket/i.test(String(upgrade))
        ? 'WebSocket'
        : `connection for ${upgrade}`
      machine.refuse(`opens a ${protocol} to ${origin}`, REPLACE)
    }

    if (upgrade !== undefined) context.handlers.useSockets?.()

    const attempt = context.handlers.work.beginRequest(context, sent.method, href)
    const site = deepTrace()
    // A listener would change what Node.js does with a response that the program ignores.
    const { emit } = sent
    sent.emit = (event: string, ...rest: unknown[]) => {
      const answer = rest[0] as IncomingMessage | undefined
      const status = Number(answer?.statusCode)
      const refuse = (): void => context.handlers.errors.handleRefusal(context)
      if (event === 'error') noteOrigin(rest[0], site)
      if (event === 'error') attempt.fail(rest[0])
      if (event === 'response' || event === 'upgrade') attempt.answer(status)
      if (event === 'upgrade') socket.noteUpgrade()
      if (event === 'response' && status >= 500) refuse()
      if (event === 'response') answer?.once('aborted', refuse)
      return Reflect.apply(emit, sent, [event, ...rest])
    }

    if (!http.connect({ context, attempt }, href, socket))
      machine.refuse(`sends a request to ${origin}`, lacksServer([href])[1])
    return sent
  }
  return { request, get: (...args: unknown[]) => request(...args).end() }
}
