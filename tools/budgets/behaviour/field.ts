// One run of a situation: a simulation of the measured build, with the ways to fill it and to
// measure it.

import type { Lyre, LyreOptions } from 'lyre'
import type { NodePlace, Random, Simulation, SimulationOptions } from 'lyre/sim'
import type { Figures } from '../sheet.ts'

export interface Situation {
  /** Each figure is the mean over so many seeds. Figures that depend much on chance need many. */
  readonly seedCount: number
  /** Default: cables, and the fidelity `message`. */
  readonly world?: Omit<SimulationOptions, 'seed'>
  /** @returns the figures by their kind, which README.md explains. */
  play(field: Field): Promise<Figures>
}

export type Situations = Readonly<Record<string, Situation>>

/** A node of Lyre or of Zyre. */
interface Known {
  readonly uuid: string
}

/** A wait that does not end counts as this long. */
const WAIT_MS_MAX = 600_000
const TRAPS = ['values-unread']

export class Field {
  readonly simulation: Simulation
  /** Loads an entry of the measured build, such as `lyre/services`. */
  readonly load: <Entry>(name: string) => Entry
  readonly random: Random
  /** The TCP connections that nodes of Lyre have tried to open. */
  dials = 0
  /** The `exit` events of all nodes. */
  exits = 0
  #peersHaveChanged = false

  constructor(simulation: Simulation, load: Field['load']) {
    this.simulation = simulation
    this.load = load
    this.random = simulation.random.fork('situation')
    simulation.observe({
      connection: ({ type, node }) => {
        if (type === 'dialled' && node.lyre !== undefined) this.dials++
      },
      event: ({ event: { type } }) => {
        if (type === 'exit') this.exits++
        if (type === 'exit' || type === 'enter') this.#peersHaveChanged = true
      },
    })
  }

  /** Starts a node in the group `all`. */
  async start(options?: LyreOptions, place?: NodePlace): Promise<Lyre> {
    const node = this.simulation.createLyre(options, place)
    // Without a listener, a node prints its warnings.
    node.on('warning', ({ code, text }) => {
      if (TRAPS.includes(code)) throw new Error(`a correct program was warned: ${text}`)
    })
    node.join('all')
    await node.start()
    return node
  }

  /** Starts nodes one after the other, so that their timers do not fire together. */
  async startMany(count: number, options?: LyreOptions, place?: NodePlace): Promise<Lyre[]> {
    const nodes: Lyre[] = []
    while (nodes.length < count) {
      nodes.push(await this.start(options, place))
      await this.simulation.run(this.random.between(0, 300))
    }
    return nodes
  }

  /**
   * Lets `ms` and a random part of a second pass. Then the counts of dials and exits begin again.
   */
  async settle(ms = 5_000): Promise<void> {
    await this.simulation.run(ms + this.random.between(0, 1_000))
    this.dials = 0
    this.exits = 0
  }

  /** The time until each of `some` and each of `others` list each other as peers. */
  meet(some: readonly Lyre[], others: readonly Lyre[] = some): Promise<number> {
    return this.waitForPeers(() => knows(some, others) && knows(others, some))
  }

  /** The time until no node of `watchers` lists one of `dead`. */
  async notice(watchers: readonly Lyre[], dead: readonly Known[]): Promise<number> {
    if (!knows(watchers, dead)) throw new Error('the nodes had not met before some of them died')
    const isListed = ({ uuid }: Known) => watchers.some((node) => node.peer(uuid) !== undefined)
    return this.waitForPeers(() => !dead.some(isListed))
  }

  /**
   * Like wait(), but much faster, because it checks the condition only after a peer has entered or
   * left.
   */
  waitForPeers(condition: () => boolean): Promise<number> {
    this.#peersHaveChanged = true
    return this.wait(() => {
      if (!this.#peersHaveChanged) return false
      this.#peersHaveChanged = false
      return condition()
    })
  }

  /** The time until the condition holds. */
  async wait(condition: () => boolean): Promise<number> {
    const { simulation } = this
    const beganAt = simulation.now
    let isLate = false
    const cancel = simulation.schedule(WAIT_MS_MAX, () => {
      isLate = true
    })
    await simulation.runUntil(() => isLate || condition(), { timeoutMs: 2 * WAIT_MS_MAX })
    cancel()
    return simulation.now - beganAt
  }

  /** Calls `action` at this interval until the run ends. */
  every(ms: number, action: () => void): void {
    this.simulation.schedule(ms, () => {
      action()
      this.every(ms, action)
    })
  }

  /**
   * The time for which the WiFi was in use since the last call, without the beacons of the access
   * point.
   */
  takeAirtimeMs(): number {
    const { mean, byPurpose, ms } = this.simulation.airtime({ reset: true })
    return (mean - byPurpose.accessPoint.mean) * ms
  }
}

export function knows(nodes: readonly Lyre[], others: readonly Known[]): boolean {
  return nodes.every((node) => others.every((one) => one === node || node.peer(one.uuid)))
}
