// Warns where a run differs from a real machine because the servers of node:http bind no port and
// get no request.

import type { AddressInfo } from 'node:net'
import { inspect } from 'node:util'
import type { ExecutionContext } from './execution-context.ts'
import { userSite } from './stack-traces.ts'

const PORT_MAX = 65_535
const HTTP_PORT = 80
const ANY_ADDRESS = /^(::|0\.0\.0\.0)$/
const OWN_MACHINE = /^(localhost|127\.[\d.]+|0\.0\.0\.0|\[::1?\])$/

/** A server that listens at a port. */
interface Listener extends AddressInfo {
  readonly owner: ExecutionContext
  /** The port as the program gave it to listen(). */
  readonly givenPort: unknown
}

/** The parts of a run that the warnings need. */
interface RunContext {
  warn(text: string): void
  programOf(name: string): string
}

/** Watches the servers of one run. */
export class ServerWarnings {
  readonly #run: RunContext
  readonly #listeners = new Map<object, Listener>()

  constructor(run: RunContext) {
    this.#run = run
  }

  noteListen(server: object, listener: Listener): void {
    const reason = this.#findObstacle(listener)
    this.#listeners.set(server, listener)
    if (reason === undefined) return

    const program = this.#run.programOf(listener.owner.name)
    this.#run.warn(
      `${program} listens at port ${inspect(listener.givenPort)} (${userSite()}), which ${reason}. ` +
        'That fails on a real machine, so give it another port',
    )
  }

  noteClose(server: object): void {
    this.#listeners.delete(server)
  }

  /** Call this for a request whose address the scenario does not name. */
  noteRequest(caller: ExecutionContext, url: string): void {
    if (this.#listeners.size === 0) return
    const { protocol, hostname, port, origin } = new URL(url)
    if (protocol !== 'http:') return
    const machine = OWN_MACHINE.test(hostname) ? caller.hostname : hostname.replace(/\.local$/, '')
    const [listener] = this.#listenersAt(machine, Number(port || HTTP_PORT))
    if (listener === undefined) return

    const { warn, programOf } = this.#run
    warn(
      `${programOf(caller.name)} uses fetch() for ${origin}, but the server of ${programOf(listener.owner.name)} ` +
        `gets no request in a simulation. Answer in its place with the option fetch: { '${origin}': handler }`,
    )
  }

  #findObstacle({ owner, givenPort, address }: Listener): string | undefined {
    const port = givenPort === '' ? Number.NaN : Number(givenPort ?? 0)
    if (!Number.isInteger(port) || port < 0 || port > PORT_MAX) return 'is invalid'

    const holder = this.#listenersAt(owner.hostname, port).find(
      (other) =>
        other.address === address || ANY_ADDRESS.test(other.address) || ANY_ADDRESS.test(address),
    )
    return holder && `${this.#run.programOf(holder.owner.name)} already uses`
  }

  #listenersAt(machine: string, port: number): Listener[] {
    return [...this.#listeners.values()].filter(
      (one) => !one.owner.isOver && one.owner.hostname === machine && one.port === port,
    )
  }
}
