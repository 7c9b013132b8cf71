// Knows the servers of programs: where they listen, and whether they have had a request.

import type { AddressInfo } from 'node:net'
import { inspect } from 'node:util'
import type { ExecutionContext, RequestTarget } from '../execution-context.ts'
import type { TimerResult } from '../plan-and-result-types.ts'
import { userSite } from '../stack-traces.ts'

const PORT_MAX = 65_535
export const LOOPBACK = /^(127\.|::1$)/
const ANY_ADDRESS = /^(::|0\.0\.0\.0)$/

/** A server that listens at a port. */
interface Listener extends AddressInfo {
  readonly owner: ExecutionContext
  /** The port as the program gave it to listen(). */
  readonly givenPort: unknown
  /** Whether it is a server of node:net, which a scenario itself cannot reach. */
  readonly isPlainTcp?: boolean
}

/** The parts of a run that the warnings need. */
interface RunContext {
  warn(text: string): void
  programOf(name: string): string
}

/** Watches the servers of one run. */
export class ProgramServers {
  readonly #run: RunContext
  readonly #listeners = new Map<object, Listener & { readonly key: string }>()
  /** The last server that has listened at each `MACHINE:PORT`. */
  readonly #ports = new Map<string, Listener>()
  /** The machines of the copies whose servers have not listened yet. */
  readonly #expected = new Map<string, string>()
  readonly #results = new Map<string, Omit<TimerResult, 'hasRun'> & { hasRun: boolean }>()

  constructor(run: RunContext) {
    this.#run = run
  }

  /** The servers, in the form in which a sweep names what no run has reached. */
  get results(): TimerResult[] {
    return [...this.#results.values()]
  }

  /** A copy has the code of a server, so requests to its machine are refused until it listens. */
  expect({ name, machine }: { readonly name: string; readonly machine: string }): void {
    this.#expected.set(name, machine)
  }

  noteListen(server: object, listener: Listener): void {
    const reason = this.#findObstacle(listener)
    const { owner, port } = listener
    const program = this.#run.programOf(owner.name)
    const key = `${program}:${port}`
    this.#listeners.set(server, { ...listener, key })
    this.#ports.set(`${owner.hostname}:${port}`, listener)
    this.#expected.delete(owner.name)
    if (!this.#results.has(key)) {
      const advice = listener.isPlainTcp
        ? `Add a program that connects to ${owner.hostname}:${port}`
        : `Send requests in the script() of a scenario: await fetch('http://${owner.hostname}:${port}/')`
      this.#results.set(key, {
        program,
        sites: [`port ${port}`],
        kind: 'listening',
        delayMs: 0,
        advice,
        hasRun: false,
        isProbed: false,
      })
    }
    if (reason === undefined) return

    this.#run.warn(
      `${program} listens at port ${inspect(listener.givenPort)} (${userSite()}), which ${reason}. ` +
        'That fails on a real machine, so give it another port',
    )
  }

  noteClose(server: object): void {
    this.#listeners.delete(server)
  }

  noteRequest(server: object): void {
    const result = this.#results.get(this.#listeners.get(server)?.key ?? '')
    if (result) result.hasRun = true
  }

  /** A request to the local network gets a stand-in's answer, which can hide a wrong address. */
  noteStray({ name }: ExecutionContext, address: string): void {
    if (this.#ports.size === 0) return
    this.#run.warn(
      `${this.#run.programOf(name)} sends a request to ${address}, but the project's servers are at ${[...this.#ports.keys()].sort().join(', ')}`,
    )
  }

  /** Whether a request goes to a program, and not to a server that the project does not have. */
  has(machine: string, port: number): boolean {
    return this.#ports.has(`${machine}:${port}`) || [...this.#expected.values()].includes(machine)
  }

  /** @param isLocal whether the request goes to `localhost`. */
  describeTarget(machine: string, port: number, isLocal: boolean): RequestTarget {
    const listener = this.#ports.get(`${machine}:${port}`)
    const isHidden = listener !== undefined && !isLocal && LOOPBACK.test(listener.address)
    const obstacle = isHidden
      ? `${this.#run.programOf(listener.owner.name)} listens only on localhost`
      : undefined
    return { machine, hasServer: listener !== undefined, isLocal, obstacle }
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
