/** Bare hosts at one access point. */

import { Simulation, type SimulationOptions } from '../../../../sim/index.ts'
import type { Host, Stream } from '../../../../src/host/host.ts'

const IGNORED = { open() {}, receive() {}, drain() {}, close() {} }

/** Machines with the names `0`, `1` and so on. */
export class Stations {
  readonly simulation: Simulation
  readonly #hosts: Host[]
  #port = 1_000

  constructor(count: number, options: Omit<SimulationOptions, 'seed'>) {
    this.simulation = new Simulation({ seed: 1, ...options })
    this.#hosts = Array.from({ length: count }, (_, index) =>
      this.simulation.createHost({ machine: String(index) }),
    )
  }

  /** Adds a machine on another subnet. */
  add(subnet: string): void {
    this.#hosts.push(this.simulation.createHost({ machine: String(this.#hosts.length), subnet }))
  }

  addressOf(index: number): string {
    return this.#hosts[index]?.interfaces()[1]?.address as string
  }

  /** Dials a station, which passes what it reads to `receive`. */
  async connect(
    [from, to]: readonly [number, number],
    receive: (bytes: Uint8Array) => void,
    drain = () => {},
  ): Promise<Stream> {
    const port = this.#port++
    const server = this.#hosts[to] as Host
    await server.streams.listen({ address: '0.0.0.0', port }, () => ({ ...IGNORED, receive }))
    const address = this.addressOf(to)
    return (this.#hosts[from] as Host).streams.connect({ address, port }, { ...IGNORED, drain })
  }

  /** Sends as much as the connection takes, and passes the size of what arrives to `count`. */
  async flood(pair: readonly [number, number], count: (bytes: number) => void): Promise<void> {
    const block = new Uint8Array(65_536)
    const fill = () => {
      while (stream.write(block));
    }
    const stream = await this.connect(pair, ({ length }) => count(length), fill)
    fill()
  }

  /**
   * Opens a UDP socket.
   * @returns a function that sends to an address, by default to all.
   */
  async open(index: number, receive = (_: Uint8Array) => {}) {
    const options = { address: '0.0.0.0', port: 9, shared: true, broadcast: true }
    const socket = await (this.#hosts[index] as Host).datagrams.open(options, {
      receive,
      fail() {},
    })
    return (bytes: number, address = '10.0.255.255') =>
      socket.send(new Uint8Array(bytes), { address, port: 9 })
  }
}
