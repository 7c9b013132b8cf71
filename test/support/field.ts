/**
 * Four faults of ordinary networks, for any random scenario: two machines that cannot reach each
 * other while all others can, a machine that nobody can dial, processes that compute for seconds,
 * and many short-lived visitors. They have their own random numbers, and a scenario that plays
 * without them keeps its runs.
 */

import type { Test } from 'tap'
import type { Lyre, SimulatedNode, Simulation } from '../../sim/index.ts'
import { planScenario, runScenario } from '../../sim/scenarios/run.ts'
import { type Scenario, type ScenarioTools, scenario } from '../../sim/scenarios/scenario.ts'
import { Random } from '../../sim/world/random.ts'
import type { LyreOptions } from '../../src/index.ts'
import { playSeeds } from './seeds.ts'

const FAULTS = ['pair', 'firewall', 'busy', 'visitors'] as const
type Fault = (typeof FAULTS)[number]

/** Faults hide each other, so most seeds have only some. Any three seeds in a row have all four. */
const MIXES: readonly (readonly Fault[])[] = [
  [],
  FAULTS,
  ['pair', 'visitors'],
  ['firewall', 'busy'],
  FAULTS,
  ['pair', 'firewall'],
  ['busy', 'visitors'],
]

/** In fewer seeds, a fault may have no effect by chance. */
const SURE_SEEDS_MIN = 50

/** The machines of visitors. Each runs one after the other, as cron does. */
export const VISITORS = ['visitor-1', 'visitor-2', 'visitor-3']
/** No simulated machine has this address, so a dial gets no answer. */
const NOWHERE = '192.0.2.1'
const CLOSED_PORT = 9
const BUSY_MS = { min: 1_000, max: 8_000 }
/** A visitor that is not done after one of these times is ended, as by Ctrl-C. */
const PATIENCES_MS = [300, 3_000, 6_000, 6_000]

/** The part of a scenario in its faults. */
export interface FieldOptions {
  /** The machines that faults may hit. They have to exist. */
  readonly machines: readonly string[]
  /** About how long the scenario has faults. It then calls calm(). */
  readonly stormMs: number
  /** Whether two machines may stay apart during the calm. Default: all may. */
  readonly mayStayApart?: (pair: readonly string[]) => boolean
  /** The options of a visitor's node. */
  readonly visitor?: (machine: string) => LyreOptions
  /**
   * Uses the library with a node that is not started yet. An error fails the run, unless the
   * visitor was ended before.
   * @param signal aborted when its process has ended.
   * @returns whether the library did what the visitor came for.
   */
  readonly visit: (lyre: Lyre, random: Random, signal: AbortSignal) => Promise<boolean>
}

/** The faults of one run. */
export class Field {
  /** How often each fault had an effect. */
  readonly counts = { pair: 0, firewall: 0, busy: 0, visitors: 0 }
  /** What visitors have thrown. */
  readonly errors: unknown[] = []
  /** The two machines that cannot reach each other now. Empty if there are none. */
  apart: readonly string[] = []
  readonly #faults: readonly Fault[]
  readonly #random: Random
  #simulation!: Simulation
  #staysApart = false
  #isCalm = false

  constructor(seed: number, faults = MIXES[seed % MIXES.length] as readonly Fault[]) {
    this.#faults = faults
    this.#random = new Random(seed).fork('field')
  }

  /** The firewall lets connections pass that are there already. */
  begin(simulation: Simulation, options: FieldOptions): void {
    this.#simulation = simulation
    for (const fault of this.#faults) {
      const random = this.#random.fork(fault)
      if (fault === 'pair') this.#separate(options, random)
      else if (fault === 'firewall') this.#blockDials(options, random)
      else if (fault === 'busy') this.#watch(this.#keepBusy(options, random))
      else for (const name of VISITORS) this.#watch(this.#visit(name, options, random.fork(name)))
    }
  }

  /**
   * No further visitor comes, and no process begins to compute. The firewall stays, and in half of
   * the runs the pair stays apart.
   */
  calm(): void {
    this.#isCalm = true
    if (!this.#staysApart) this.reconnect()
  }

  /** Lets the pair reach each other again. */
  reconnect(): void {
    const [one, other] = this.apart
    if (one !== undefined && other !== undefined) this.#simulation.setLink(one, other, undefined)
    this.apart = []
  }

  /** Whether the machines of two nodes cannot reach each other. */
  separates(one: Lyre, other: Lyre): boolean {
    const machines = new Set([one, other].map((lyre) => this.#simulation.node(lyre).machine))
    return machines.size === 2 && [...machines].every((name) => this.apart.includes(name))
  }

  #watch(promise: Promise<void>): void {
    promise.catch((error) => this.errors.push(error))
  }

  /** It sets a link, because heal() of the scenario would end a partition. */
  #separate({ machines, stormMs, mayStayApart = () => true }: FieldOptions, random: Random): void {
    const simulation = this.#simulation
    const pair = random.shuffle(machines).slice(0, 2) as [string, string]
    this.#staysApart = random.chance(0.5) && mayStayApart(pair)
    simulation.schedule(random.chance(0.3) ? 0 : random.below(stormMs / 2), () => {
      if (this.#isCalm) return
      this.apart = pair
      simulation.setLink(...pair, { loss: 1 })
      const end = simulation.observe({
        datagram: ({ type, sender, receiver }) => {
          const isOfPair = [sender, receiver].every((node) => pair.includes(node?.machine ?? ''))
          if (type !== 'dropped' || !isOfPair) return
          this.counts.pair++
          end()
        },
      })
    })
  }

  /**
   * A firewall drops or rejects all dials to one machine, and at times also to a laptop that
   * visits. Their own dials pass.
   */
  #blockDials({ machines }: FieldOptions, random: Random): void {
    const names = [random.pick(machines), ...VISITORS.slice(0, random.below(2))]
    const detour = random.chance(0.5) ? { address: NOWHERE } : { port: CLOSED_PORT }
    /** A node of each such machine, which tells its present address. */
    const hidden = new Map<string, SimulatedNode>()
    const guard = (node: SimulatedNode) => {
      if (names.includes(node.machine)) hidden.set(node.machine, node)
      const streams = node.lyre?.host.streams
      if (streams === undefined) return
      const { connect } = streams
      streams.connect = (to, handlers) => {
        const target = [...hidden.values()].find(({ address }) => address === to.address)
        if (target === undefined || target.machine === node.machine) return connect(to, handlers)
        this.counts.firewall++
        return connect({ ...to, ...detour }, handlers)
      }
    }
    this.#simulation.nodes.forEach(guard)
    this.#simulation.observe({ fault: ({ fault }) => fault.type === 'create' && guard(fault.node) })
  }

  /**
   * A process begins to compute in the handler of its next event, so its answers wait too. An idle
   * one begins after a second.
   */
  async #keepBusy({ machines, stormMs }: FieldOptions, random: Random): Promise<void> {
    const simulation = this.#simulation
    const machine = random.pick(machines)
    const isAble = (node: SimulatedNode) =>
      node.machine === machine && node.state === 'running' && node.lyre?.state === 'started'

    const compute = (node: SimulatedNode | undefined, ms: number) => {
      if (this.#isCalm || node === undefined || !isAble(node)) return false
      this.counts.busy++
      simulation.pause(node.lyre as Lyre)
      simulation.schedule(ms, () => node.state === 'asleep' && simulation.resume(node.lyre as Lyre))
      return true
    }

    while (!this.#isCalm) {
      await simulation.sleep(random.below(stormMs / 4))
      const ms = random.between(BUSY_MS.min, BUSY_MS.max)
      let hasBegun = false
      const end = simulation.observe({
        event: ({ node }) => {
          hasBegun ||= compute(node, ms)
        },
      })

      await simulation.sleep(1_000)
      end()
      if (!hasBegun) compute(simulation.nodes.find(isAble), ms)
      await simulation.sleep(ms)
    }
  }

  /** Most visitors stop their node. Some just exit, and some close the lid of their laptop. */
  async #visit(machine: string, options: FieldOptions, random: Random): Promise<void> {
    const simulation = this.#simulation
    for (let count = 0; ; count++) {
      await simulation.sleep(random.below(options.stormMs / 3))
      if (this.#isCalm) return
      const lyre = simulation.createLyre(options.visitor?.(machine), { machine })
      const ended = new AbortController()
      const visit = options.visit(lyre, random.fork(`visit ${count}`), ended.signal)
      const hasWorked = await Promise.race([visit, simulation.sleep(random.pick(PATIENCES_MS))])
      if (hasWorked) this.counts.visitors++
      const end = random.pick(['stop', 'stop', 'stop', 'stop', 'kill', 'power'] as const)
      if (end === 'stop') await lyre.stop()
      if (simulation.node(lyre).state === 'crashed') return
      simulation.crash(lyre, { by: end === 'power' ? end : 'kill' })
      ended.abort()
    }
  }
}

/**
 * Like playSeeds(), with the faults of each seed. Unless `LYRE_SEEDS` names only a few, it asserts
 * that each fault had an effect.
 */
export async function playInField(
  t: Pick<Test, 'pass' | 'fail' | 'ok'>,
  seeds: readonly number[],
  play: (seed: number, field: Field) => Promise<unknown>,
): Promise<void> {
  const sums = new Field(0).counts
  await playSeeds(t, seeds, async (seed) => {
    const field = new Field(seed)
    const wrong = await play(seed, field)
    for (const fault of FAULTS) sums[fault] += field.counts[fault]
    return [wrong ?? [], field.errors].flat()
  })
  if (process.env.LYRE_SEEDS && seeds.length < SURE_SEEDS_MIN) return
  const isComplete = FAULTS.every((fault) => sums[fault] > 0)
  t.ok(isComplete, `each fault had an effect: ${JSON.stringify(sums)}`)
}

/**
 * The function of a scenario gets `field` only from failureInField(), and calls it after it has
 * added its programs.
 */
export interface FieldTools extends ScenarioTools {
  field?(options: Omit<FieldOptions, 'stormMs'>): Field
}

/**
 * Runs a scenario under its own faults and those of the field.
 * @returns what has failed, if anything.
 */
export async function failureInField(
  { define, options }: Scenario,
  { seed, field, calmMs }: { seed: number; field: Field; calmMs?: number },
) {
  let given: Omit<FieldOptions, 'stormMs'>
  const played = scenario((tools) => {
    // Each of two machines that stay apart is right to miss the other one.
    const isRight = ({ code, name, subject }) =>
      code === 'peer-missing' &&
      field.apart.includes(name) &&
      (field.apart.includes(subject) || !given.machines.includes(subject))
    const problems = () => tools.problems().filter((problem) => !isRight(problem))
    const setField = (chosen: typeof given) => {
      given = chosen
      return field
    }
    define({ ...tools, problems, field: setField } as FieldTools)
  }, options)

  const plan = planScenario(played, { seed, calmMs })
  const begin = (simulation: Simulation) => {
    field.begin(simulation, { ...given, stormMs: plan.stormMs })
    simulation.schedule(plan.stormMs, () => field.calm())
  }
  return (await runScenario(played, plan, {}, { begin })).failure
}
