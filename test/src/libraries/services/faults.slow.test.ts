/**
 * Calls between nodes that crash, pause and lose their connections, and from visitors. Each run is
 * judged: every call settles, none starts after its cancellation was read, one that is not
 * idempotent runs at most once, and an idempotent one at most once on each peer.
 */

import assert from 'node:assert/strict'
import t from 'tap'
import { decodeCallMessage } from '../../../../protocol/services/calls.ts'
import { type Lyre, type Random, Simulation } from '../../../../sim/index.ts'
import {
  all,
  CallError,
  defineService,
  serve,
  use,
} from '../../../../src/libraries/services/index.ts'
import { Field, playInField } from '../../../support/field.ts'
import { chooseSeeds } from '../../../support/seeds.ts'

interface Jobs {
  once(job: string): string
  again(job: string): string
  single(job: string): string
  stream(job: string): AsyncIterable<number>
}
const jobs = defineService<Jobs>('jobs', {
  again: { idempotent: true },
  single: { oneAtATime: true, idempotent: true },
})
const METHODS = ['once', 'again', 'single', 'stream'] as const
const NODES = 4
const CALLS = 40
const STORM_MS = 120_000
/** After the last fault, every call has to settle in this time. */
const CALM_MS = 180_000

/** One run, and what is wrong in it. */
class Run {
  readonly faults: string[] = []
  readonly counts = { answered: 0, failed: 0, unserved: 0 }
  readonly #simulation: Simulation
  readonly #random: Random
  readonly #nodes: Lyre[] = []
  /** A node stands here once for each partition that it is alone in. */
  readonly #cutOff: Lyre[] = []
  /** Calls of nodes that have not crashed since. */
  readonly #open = new Map<string, Lyre>()
  /** Where each job has started. */
  readonly #started = new Map<string, Lyre[]>()
  /** Cancellations that a node has read, as the node, the caller and the id of the call. */
  readonly #cancelled = new Set<string>()
  readonly #ids = new Map<string, string>()

  constructor(seed: number) {
    const fidelity = seed % 2 === 0 ? 'wire' : 'message'
    this.#simulation = new Simulation({
      seed,
      fidelity,
      links: { loss: seed % 3 === 0 ? 0.02 : 0 },
    })
    this.#random = this.#simulation.random.fork('jobs')
    this.#simulation.observe({
      event: ({ node, event }) => {
        if (event.type !== 'whisper') return
        const message = decodeCallMessage(event.content.slice(1))
        const key = `${node.lyre?.uuid} ${event.peer.uuid} ${message?.id}`
        if (message?.type === 'cancel') this.#cancelled.add(key)
        if (message?.type !== 'call') return
        this.#ids.set(`${node.lyre?.uuid} ${message.value[0]}`, key)
      },
    })
  }

  async check(field: Field): Promise<void> {
    const simulation = this.#simulation
    for (let index = 0; index < NODES; index++) {
      this.#add(simulation.createLyre({ name: `node ${index}` }), index)
    }
    field.begin(simulation, {
      machines: simulation.nodes.map(({ machine }) => machine),
      stormMs: STORM_MS,
      visit: (lyre, random) => this.#visit(lyre, random),
    })
    await simulation.run(3_000)
    for (let count = 0; count < CALLS; count++) {
      simulation.schedule(this.#random.between(0, STORM_MS), () => this.#call(`job ${count}`))
    }
    for (let count = 0; count < 6; count++) {
      simulation.schedule(this.#random.between(0, STORM_MS), () => this.#harm())
    }
    await simulation.run(STORM_MS)
    simulation.heal()
    field.calm()
    await simulation.run(CALM_MS)
    for (const job of this.#open.keys()) this.faults.push(`${job} has not settled`)
    await simulation.stop()
  }

  /**
   * A visitor makes one call, or asks all servers. Some serve meanwhile, so calls of others end
   * with them.
   */
  async #visit(lyre: Lyre, random: Random): Promise<boolean> {
    const method = random.pick(METHODS)
    const job = `visit ${lyre.uuid} ${method}`
    if (random.chance(0.3)) this.#serve(lyre)
    await lyre.start()

    const isOwn = (answer: unknown) => {
      assert.equal(answer, job)
      return true
    }
    if (method === 'stream')
      return readAll(use(lyre, jobs).stream(job)).then(() => true, isExpected)
    if (method !== 'again') return use(lyre, jobs)[method](job).then(isOwn, isExpected)

    let isAnswered = false
    let omitted = this.#nodes.filter((server) => this.#isUp(server))
    try {
      for await (const { peer, value, error } of all(lyre, jobs).again(job)) {
        omitted = omitted.filter(({ uuid }) => uuid !== peer.uuid)
        if (error === undefined ? isOwn(value) : isExpected(error)) isAnswered = true
      }
    } catch (error) {
      // Finding no server is right only if each one was down, or has been reported as unreachable.
      if (error.code !== 'unserved' || omitted.some((server) => this.#isUp(server))) throw error
      this.counts.unserved++
    }
    return isAnswered
  }

  #isUp(server: Lyre): boolean {
    return this.#simulation.node(server).state === 'running' && !this.#cutOff.includes(server)
  }

  #add(lyre: Lyre, index: number): void {
    this.#nodes[index] = lyre
    this.#serve(lyre)
    void lyre.start()
  }

  #serve(lyre: Lyre): void {
    const { clock } = lyre
    const work = async (job: string) => {
      this.#start(lyre, job)
      await new Promise<void>((resolve) => {
        clock.schedule(this.#random.between(0, 3_000), resolve)
      })
      return job
    }
    const start = (job: string) => this.#start(lyre, job)
    serve(lyre, jobs, {
      ...{ once: work, again: work, single: work },
      async *stream(job) {
        start(job)
        for (let value = 0; value < 100; value++) yield value
      },
    })
  }

  #start(lyre: Lyre, job: string): void {
    const places = this.#started.get(job) ?? []
    const isAgain = job.includes('again') || job.includes('single')
    if (isAgain ? places.includes(lyre) : places.length > 0) this.faults.push(`${job} ran twice`)
    this.#started.set(job, [...places, lyre])
    const key = this.#ids.get(`${lyre.uuid} ${job}`) ?? ''
    if (this.#cancelled.has(key)) this.faults.push(`${job} started after it was cancelled`)
  }

  #call(name: string): void {
    const random = this.#random
    const lyre = this.#nodes[random.below(NODES)] as Lyre
    if (this.#simulation.node(lyre).state !== 'running') return
    const method = METHODS[random.below(METHODS.length)] as (typeof METHODS)[number]
    const job = `${name} ${method}`
    const leaving = new AbortController()
    const timeoutMs = random.between(100, 40_000)
    const remote = use(lyre, jobs, { timeoutMs, signal: leaving.signal })
    if (random.chance(0.3)) {
      lyre.clock.schedule(random.between(0, 5_000), () => leaving.abort(new Error('enough')))
    }
    this.#open.set(job, lyre)
    const settle = (outcome: 'answered' | 'failed') => () => {
      this.counts[outcome]++
      this.#open.delete(job)
    }
    const answer = method === 'stream' ? readAll(remote.stream(job)) : remote[method](job)
    answer.then(settle('answered'), settle('failed'))
  }

  #harm(): void {
    const simulation = this.#simulation
    const random = this.#random
    const index = random.below(NODES)
    const lyre = this.#nodes[index] as Lyre
    if (simulation.node(lyre).state !== 'running') return

    const ms = random.between(10, 60_000)
    switch (random.below(4)) {
      case 0: {
        simulation.crash(lyre, { by: random.chance(0.5) ? 'kill' : 'power' })
        for (const [job, caller] of this.#open) if (caller === lyre) this.#open.delete(job)
        const keepUuid = random.chance(0.5)
        simulation.schedule(ms, () => this.#add(simulation.restart(lyre, { keepUuid }), index))
        break
      }

      case 1:
        simulation.pause(lyre)
        simulation.schedule(ms, () => simulation.resume(lyre))
        break

      case 2: {
        const heal = simulation.partition([[lyre]])
        this.#cutOff.push(lyre)
        simulation.schedule(ms, () => {
          heal()
          this.#cutOff.splice(this.#cutOff.indexOf(lyre), 1)
        })
        break
      }

      default:
        simulation.reset(lyre, this.#nodes[(index + 1) % NODES] as Lyre)
    }
  }
}

/** Calls may fail, but only with a CallError. */
function isExpected(error): false {
  if (!(error instanceof CallError)) throw error
  return false
}

async function readAll(values: AsyncIterable<number>): Promise<void> {
  let expected = 0
  for await (const value of values) {
    if (value !== expected++) throw new Error('a value is missing')
  }
}

t.test('calls keep their promises', async (t) => {
  const sum = { answered: 0, failed: 0 }
  await playInField(t, chooseSeeds(20), async (seed, field) => {
    const run = new Run(seed)
    await run.check(field)
    sum.answered += run.counts.answered
    sum.failed += run.counts.failed
    return run.faults
  })
  t.comment(`${sum.answered} calls were answered, and ${sum.failed} failed`)
  t.ok(sum.answered > sum.failed, 'most calls were answered')
})

t.test('a visitor finds no server while two have crashed and two are cut off', async (t) => {
  const seed = 359_732_821_954
  const run = new Run(seed)
  const field = new Field(seed)
  await run.check(field)
  t.same([...run.faults, ...field.errors], [])
  t.equal(run.counts.unserved, 1)
})
