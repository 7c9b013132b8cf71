/** Simulated networks for tests, and the events of their nodes. */

import type { Test } from 'tap'
import { type Lyre, type SimulatedNode, Simulation } from '../../sim/index.ts'
import type { LyreEvent } from '../../src/node/events/events.ts'
import { text } from '../../src/node/events/events.ts'
import type { LyreOptions } from '../../src/node/options/options.ts'

export const FIDELITIES = ['wire', 'message'] as const

/** Describes an event without its peer. */
export function tell(event: LyreEvent): string {
  switch (event.type) {
    case 'exit':
      return `exit ${event.cause}`
    case 'join':
    case 'leave':
      return `${event.type} ${event.group}`
    case 'whisper':
      return `whisper ${text(event.content)}`
    case 'shout':
      return `shout ${event.group} ${text(event.content)}`
    default:
      return event.type
  }
}

/** Records all events, by `node < peer`. */
export class Told {
  readonly all: string[] = []
  readonly #simulation: Simulation
  readonly #byPair = new Map<string, string[]>()

  constructor(simulation: Simulation) {
    this.#simulation = simulation
    simulation.observe({ event: ({ node, event }) => this.#add(node, event) })
  }

  /** Returns the events of one node about another, and forgets them. */
  take(name: string, peer: string): string[] {
    const told = this.#byPair.get(`${name} < ${peer}`) ?? []
    this.#byPair.delete(`${name} < ${peer}`)
    return told
  }

  /** All events, sorted by pair. */
  get pairs(): [string, string[]][] {
    return [...this.#byPair].sort(([one], [other]) => (one < other ? -1 : 1))
  }

  #add(node: SimulatedNode, event: LyreEvent): void {
    const peer = 'peer' in event ? event.peer.name : '-'
    const pair = `${node.lyre?.name} < ${peer}`
    const told = this.#byPair.get(pair) ?? []
    told.push(tell(event))
    this.#byPair.set(pair, told)
    this.all.push(`${this.#simulation.now} ${pair} ${tell(event)}`)
  }
}

/** Simulates a network with a started node for each of these options. It stops with the test. */
export async function startNodes(
  t: Pick<Test, 'teardown'>,
  ...nodes: readonly (LyreOptions & { readonly group?: string })[]
): Promise<{ readonly simulation: Simulation; readonly nodes: Lyre[] }> {
  const simulation = new Simulation({ seed: 1 })
  t.teardown(() => simulation.stop())
  const started = nodes.map(({ group, ...options }) => {
    const node = simulation.createLyre(options)
    if (group !== undefined) node.join(group)
    return node
  })
  await Promise.all(started.map((node) => node.start()))
  return { simulation, nodes: started }
}
