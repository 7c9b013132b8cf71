// The operations whose cost is counted. Each figure covers the sender and the receiver. They share
// one process in this order, so the later ones run in a process in which nodes have come and gone.

import type { Lyre } from 'lyre'
import type * as Services from 'lyre/services'
import type { ReplacedClock } from './clock.ts'
import { checkMesh, type Nodes } from './nodes.ts'

export interface Work {
  /** How many operations one run has. */
  readonly count: number
  /** Runs before the counted one, in which V8 compiles the code. */
  readonly warmUpCount: number
  /** Is called before each run, and not counted. */
  prepare?(): Promise<void>
  run(): Promise<unknown>
  /** @throws if the runs have not done their work. */
  check?(): void
}

const CONTENT = new Uint8Array(100)
const CROWD = 20
const PEERS_OF_CROWD = CROWD * (CROWD - 1)

export const OPERATIONS: Readonly<Record<string, (nodes: Nodes) => Promise<Work>>> = {
  async start(nodes) {
    return { count: 1, warmUpCount: 0, run: () => nodes.create().start() }
  },

  async whisper(nodes) {
    const [one, other] = await nodes.star(1)
    const peer = one.peer(other.uuid)!
    const arrivals = new Arrivals()
    other.on('whisper', arrivals.add)
    const batch = () => {
      for (let index = 0; index < 1_000; index++) one.whisper(peer, CONTENT)
      return arrivals.more(1_000)
    }
    return { count: 30_000, warmUpCount: 3, run: () => repeat(nodes.clock, 30, 0.5, batch) }
  },

  async roundtrip(nodes) {
    const [one, other] = await nodes.star(1)
    const peer = one.peer(other.uuid)!
    const arrivals = new Arrivals()
    other.on('whisper', (event) => {
      nodes.clock.pass(0.025)
      other.whisper(event.peer, event.content)
    })
    one.on('whisper', arrivals.add)
    return thousandTimes(nodes.clock, 0.025, () => {
      one.whisper(peer, CONTENT)
      return arrivals.more(1)
    })
  },

  async call(nodes) {
    const { defineService, serve, use }: typeof Services = nodes.load('lyre/services')
    const [one, other] = await nodes.star(1)
    const sum = defineService<{ add(a: number, b: number): number }>('sum')
    serve(other, sum, {
      add(a, b) {
        nodes.clock.pass(0.025)
        return a + b
      },
    })
    const remote = use(one, sum)
    await nodes.clock.run(1_000)
    const work = thousandTimes(nodes.clock, 0.025, (index) => remote.add(index, 1))
    // The caller renews its deadline in each sixth run, and V8 compiles again after the first time.
    return { ...work, warmUpCount: 18 }
  },

  async value(nodes) {
    const [one, other] = await nodes.star(1)
    let celsius = 0.5
    let arrivals = new Arrivals()
    other.on('value', () => arrivals.add())
    one.set('celsius', celsius)
    await nodes.clock.run(1_000)
    arrivals = new Arrivals()
    return thousandTimes(nodes.clock, 1, () => {
      one.set('celsius', ++celsius)
      return arrivals.more(1)
    })
  },

  /** One delivery of a shout to 25 peers. */
  async shout(nodes) {
    const [one, ...others] = await nodes.star(25)
    const arrivals = new Arrivals()
    for (const other of others) other.on('shout', arrivals.add)
    const batch = () => {
      for (let index = 0; index < 200; index++) one.shout('all', CONTENT)
      return arrivals.more(200 * others.length)
    }
    return { count: 30_000, warmUpCount: 3, run: () => repeat(nodes.clock, 6, 2.5, batch) }
  },

  /** The entry of one peer, while a crowd starts and runs for one second. */
  async entry(nodes) {
    let crowd: Lyre[] = []
    const prepare = async () => {
      await nodes.stopAll()
      crowd = nodes.crowd(CROWD)
    }
    return { count: PEERS_OF_CROWD, warmUpCount: 1, prepare, run: () => nodes.meet(crowd) }
  },

  /** One second with one idle peer. */
  async idle(nodes) {
    const crowd = nodes.crowd(CROWD)
    await nodes.meet(crowd)
    const run = () => nodes.clock.run(10_000)
    const check = () => checkMesh(crowd)
    return { count: PEERS_OF_CROWD * 10, warmUpCount: 2, run, check }
  },
}

type Step = (index: number) => PromiseLike<unknown>

function thousandTimes(clock: ReplacedClock, stepMs: number, step: Step): Work {
  return { count: 1_000, warmUpCount: 6, run: () => repeat(clock, 1_000, stepMs, step) }
}

async function repeat(clock: ReplacedClock, count: number, stepMs: number, step: Step) {
  for (let index = 0; index < count; index++) {
    await step(index)
    clock.pass(stepMs)
    clock.fire()
  }
}

/** Waits for a number of events. */
class Arrivals {
  #missingCount = 0
  #resolve: (() => void) | undefined

  readonly add = (): void => {
    if (--this.#missingCount === 0) this.#resolve?.()
  }

  more(count: number): Promise<void> {
    this.#missingCount += count
    return new Promise((resolve) => {
      this.#resolve = resolve
    })
  }
}
