/**
 * A queue whose host, workers and clients lose power, stop, and are cut off, while disks fail and
 * wall clocks jump. Each run checks that no job is lost, that one worker at a time has a job, that
 * a job runs again only if it may not have finished, and that a job which may run only once is
 * interrupted only if it has reached a worker.
 */

import t from 'tap'
import { WorkerMachine } from '../../../../protocol/jobs/worker-machine.ts'
import { Simulation } from '../../../../sim/index.ts'
import { defineQueue, hostQueue, useQueue, work } from '../../../../src/libraries/jobs/index.ts'
import { chooseSeeds, playSeeds } from '../../../support/seeds.ts'
import { Ledger } from './ledger.ts'

const picks = defineQueue('picks')
const WORKERS = ['ada', 'bob', 'cat']
const CLIENTS = ['shop', 'cron']
const MACHINES = ['host', ...WORKERS, ...CLIENTS]
const JOBS_PER_CLIENT = 12
const FIRST_FAULT_MS = 5_000
const STORM_MS = 40_000
const CALM_MS = 600_000
const RESULT_LENGTH = 2_000
/** With this, the host has to move most results to files. */
const SMALL_BYTES_MAX = 20_000
/** While a disk fails, no journal can be opened, and no file of results be read or written. */
const DISK_FAULT = /^EIO|(cannot be read|go to files).*(EIO|ENOSPC|EROFS)/

class Run {
  readonly ledger: Ledger
  readonly #simulation: Simulation
  readonly #random
  readonly #settings
  /** Without long faults, no dropout excuses a second run. */
  readonly #longFaultShare: number
  /** A worker is cut off for long, and no restart of the host begins the wait for it again. */
  readonly #losesWorker: boolean
  /** The machines on the far side of the partition. */
  readonly #apart = new Set()
  readonly #nodes = new Map()
  /** The machines on which a fault is in effect. */
  readonly #harmed = new Set()
  readonly #plans = new Map()
  readonly #finishedClients = new Set()

  constructor(seed: number) {
    const links = { loss: seed % 5 === 0 ? 0.02 : 0 }
    this.#simulation = new Simulation({ seed, fidelity: seed % 16 ? 'message' : 'wire', links })
    this.#random = this.#simulation.random.fork('jobs')
    const bytesMax = seed % 7 === 0 ? SMALL_BYTES_MAX : undefined
    this.#settings = { attemptsMax: seed % 3 === 0 ? 1 : 3, bytesMax }
    this.#longFaultShare = seed % 2 === 0 ? 0 : 0.5
    this.#losesWorker = seed % 4 === 1
    this.ledger = new Ledger(() => this.#simulation.now, this.#settings.attemptsMax)
  }

  async play(): Promise<string[]> {
    const simulation = this.#simulation
    const random = this.#random
    for (const client of CLIENTS) this.#plans.set(client, this.#plan(client))
    for (const machine of MACHINES) this.#boot(machine)
    for (let count = 0; count < 9; count++) {
      simulation.schedule(random.between(FIRST_FAULT_MS, STORM_MS), () => this.#harm())
    }
    if (this.#losesWorker) {
      simulation.schedule(FIRST_FAULT_MS, () => this.#inflict('cut', random.pick(WORKERS), true))
    }
    await simulation.run(STORM_MS)

    const isOver = () =>
      this.#harmed.size === 0 && this.#finishedClients.size === CLIENTS.length && this.ledger.isIdle
    while (!isOver() && simulation.now < CALM_MS) await simulation.run(2_000)
    if (!isOver()) this.ledger.faults.push('the clients have not got all results')
    await simulation.run(4_000)

    // Whatever the host has confirmed has to be on its disk.
    this.#cutPower('host')
    this.#boot('host')
    const listing = useQueue(this.#nodes.get('host'), picks).list()
    const listed = await simulation.runUntil(listing)
    this.ledger.checkEnd(listed.map((job) => ({ ...job, result: Number(job.result) })))
    const paths = simulation.disk('host').paths()
    if (paths.some((path) => path.includes('.results-'))) this.ledger.seen.add('file')
    for (const machine of MACHINES) this.#cutPower(machine)
    await simulation.stop()
    return this.ledger.faults
  }

  #plan(client: string) {
    const random = this.#random
    return Array.from({ length: JOBS_PER_CLIENT }, (_, index) => ({
      id: `${client}-${index}`,
      // The first jobs come at once, so that some have to wait.
      at: index < 5 ? 0 : random.between(0, STORM_MS),
      to: random.chance(0.3) ? random.pick(WORKERS) : undefined,
    })).sort((one, other) => one.at - other.at)
  }

  #boot(machine: string): void {
    const hasState = !CLIENTS.includes(machine) && machine !== 'cat'
    const options = { name: machine, ...(hasState && { state: '/state' }) }
    const lyre = this.#simulation.createLyre(options, { machine })
    this.#nodes.set(machine, lyre)
    const program = async () => {
      await lyre.start()
      const open = (call) => this.#untilAnswered(lyre, call)
      if (machine === 'host') await open(() => hostQueue(lyre, picks, this.#settings))
      else if (WORKERS.includes(machine)) await open(() => this.#work(lyre, hasState))
      else await this.#order(lyre)
    }
    program().catch((error) => {
      if (lyre.state === 'started') this.ledger.faults.push(`${machine}: ${error.stack}`)
    })
  }

  async #work(lyre, hasState: boolean): Promise<void> {
    const random = this.#random
    const concurrency = lyre.name === 'ada' ? 3 : 1
    const handler = async (job, { id, attempt, signal, giveBack }) => {
      if (random.chance(0.05)) {
        this.ledger.noteGivenBack()
        giveBack(random.between(0, 3_000))
      }
      const run = this.ledger.start({ lyre, hasState, concurrency, job, id, attempt, signal })
      const isObedient = random.chance(0.7)
      const isLong = random.chance(0.03)
      const isStopped = await new Promise((resolve) => {
        lyre.clock.schedule(isLong ? 80_000 : random.between(0, 6_000), () => resolve(false))
        if (isObedient) signal.addEventListener('abort', () => resolve(true))
      })
      const hasThrown = isStopped || random.chance(attempt === 1 ? 0.1 : 0.4)
      this.ledger.end(run, hasThrown)
      if (hasThrown) throw new Error('jammed')
      return String(run.number).padEnd(RESULT_LENGTH)
    }
    await work(lyre, picks, handler, { concurrency })
  }

  /** After each start, a client simply adds all its jobs again. */
  async #order(lyre): Promise<void> {
    const queue = useQueue(lyre, picks)
    const results = []
    this.#finishedClients.delete(lyre.name)
    for (const { id, at, to } of this.#plans.get(lyre.name)) {
      const waitMs = Math.max(0, at - this.#simulation.now)
      await new Promise((resolve) => lyre.clock.schedule(waitMs, resolve))
      this.ledger.offer(id, to)
      await this.#untilAnswered(lyre, () => queue.add({ id }, { id, to, timeoutMs: 10_000 }))
      this.ledger.confirm(id)
      const note = (outcome) => this.ledger.noteOutcome(id, outcome)
      const result = this.#untilAnswered(lyre, () => queue.result(id).then(Number))
      results.push(result.then(note, ({ code }) => code === 'stop' || note(code)))
    }

    const [{ id, to }] = this.#plans.get(lyre.name)
    const other = this.#untilAnswered(lyre, () => queue.add('other', { id, to }))
    const code = await other.catch((error) => error.code)
    await Promise.all(results)
    if (lyre.state !== 'started') return
    if (code !== 'conflict') this.ledger.faults.push(`other data for ${id} has given ${code}`)
    this.#finishedClients.add(lyre.name)
  }

  async #untilAnswered(lyre, call) {
    for (;;) {
      try {
        return await call()
      } catch (error) {
        const isPassing =
          ['unserved', 'unconfirmed'].includes(error.code) || DISK_FAULT.test(error.message)
        if (!isPassing || lyre.state !== 'started') throw error
        await new Promise((resolve) => lyre.clock.schedule(100, resolve))
      }
    }
  }

  #harm(): void {
    const random = this.#random
    const kind = random.pick([
      'power',
      'power',
      'kill',
      'stop',
      'cut',
      'cut',
      'disk',
      'clock',
      'blackout',
    ])
    const machines =
      kind === 'blackout' ? MACHINES : [random.pick(['host', 'host', ...WORKERS, ...MACHINES])]
    for (const machine of machines) {
      if (this.#harmed.has(machine) || (this.#losesWorker && machine === 'host')) continue
      void this.#inflict(kind, machine, random.chance(this.#longFaultShare))
    }
  }

  async #inflict(kind: string, machine: string, isLong: boolean): Promise<void> {
    const simulation = this.#simulation
    const random = this.#random
    const lyre = this.#nodes.get(machine)
    if (kind === 'clock') return simulation.setWallClock(machine, random.between(-1e9, 1e9))

    this.#harmed.add(machine)
    const endOutage = this.ledger.beginOutage(machine)
    const fault = random.pick(['isFull', 'isReadOnly', 'isBroken'])
    if (kind === 'cut') this.#cut(machine, true)
    else if (kind === 'disk') simulation.disk(machine)[fault] = true
    else if (kind === 'stop') await lyre.stop().then(() => this.ledger.noteDeath(lyre))
    else if (kind === 'kill') this.#kill(lyre)
    else this.#cutPower(machine)

    await simulation.sleep(isLong ? random.between(58_000, 95_000) : random.between(100, 20_000))
    if (kind === 'cut') this.#cut(machine, false)
    else if (kind === 'disk') {
      simulation.disk(machine)[fault] = false
      this.ledger.noteRepairedDisk(machine)
      await simulation.sleep(2_000)
    } else this.#boot(machine)
    endOutage()
    this.#harmed.delete(machine)
  }

  #cut(machine: string, isApart: boolean): void {
    if (isApart) this.#apart.add(machine)
    else this.#apart.delete(machine)
    this.#simulation.heal()
    const sides = [[...this.#apart], MACHINES.filter((one) => !this.#apart.has(one))]
    if (sides.every((side) => side.length > 0)) this.#simulation.partition(sides)
  }

  #kill(lyre): void {
    this.#simulation.crash(lyre, { by: 'kill' })
    this.ledger.noteDeath(lyre)
  }

  #cutPower(machine: string): void {
    this.#simulation.cutPower(machine)
    this.ledger.noteDeath(this.#nodes.get(machine))
  }
}

t.test('under faults, no job is lost, shared, or repeated without a cause', async (t) => {
  const seeds = chooseSeeds(30)
  const seen = new Map()
  let run: Run
  // No handler sees a job that has arrived, and waits for the host to save who has it.
  const { handleAnswer } = WorkerMachine.prototype
  WorkerMachine.prototype.handleAnswer = function (answer, now) {
    for (const { id } of answer.assignments) run.ledger.noteArrival(id)
    handleAnswer.call(this, answer, now)
  }

  await playSeeds(t, seeds, async (seed) => {
    run = new Run(seed)
    const faults = await run.play()
    for (const what of run.ledger.seen) seen.set(what, (seen.get(what) ?? 0) + 1)
    return faults
  })
  if (seeds.length < 30) return
  const expected = [
    'abort',
    'after death',
    'after outage',
    'after throw',
    'file',
    'given back',
    'interrupted',
    'late result',
  ]
  const missing = expected.filter((what) => !seen.has(what))
  t.same(missing, [], `seeds with each case: ${[...seen].join('; ')}`)
})
