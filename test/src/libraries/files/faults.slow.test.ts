/**
 * Files between simulated nodes that crash, pause, lose their connections and have full disks. In
 * the end, every node has to have all files and nothing else.
 */

import assert from 'node:assert/strict'
import t from 'tap'
import { type Lyre, type Random, Simulation } from '../../../../sim/index.ts'
import { TimeoutError } from '../../../../src/index.ts'
import { offers, publish } from '../../../../src/libraries/files/index.ts'
import { skipDigest } from '../../../support/digest.ts'
import { firstOffer } from '../../../support/fetching.ts'
import { type Field, playInField } from '../../../support/field.ts'
import { chooseSeeds } from '../../../support/seeds.ts'

const NODES = 4
const STORM_MS = 60_000
/** After the last fault, a node may still rest from a holder for this time. */
const CALM_MS = 600_000

/** One run, and what is wrong in it. */
class Run {
  readonly faults: string[] = []
  readonly #simulation: Simulation
  readonly #random: Random
  readonly #nodes: Lyre[] = []
  readonly #files: Readonly<Record<string, Uint8Array>>

  constructor(seed: number) {
    // A large file takes half of the storm.
    const links = { bandwidthBytes: 500_000, loss: seed % 3 === 0 ? 0.01 : 0 }
    this.#simulation = new Simulation({ seed, fidelity: 'message', links })
    this.#random = this.#simulation.random.fork('files')
    this.#files = {
      '/all/large': this.#random.bytes(6_000_001),
      '/all/in/small': this.#random.bytes(10),
      '/all/empty': new Uint8Array(),
    }
  }

  async check(field: Field): Promise<void> {
    const simulation = this.#simulation
    for (let index = 0; index < NODES; index++) {
      const lyre = simulation.createLyre({ name: `node ${index}` })
      for (const [path, content] of Object.entries(index === 0 ? this.#files : {})) {
        simulation.disk(lyre).writeFile(path, content)
      }
      this.#add(lyre, index)
    }

    field.begin(simulation, {
      machines: simulation.nodes.map(({ machine }) => machine),
      stormMs: STORM_MS,
      visit: (lyre, random) => this.#visit(lyre, random),
    })
    for (let count = 0; count < 8; count++) {
      simulation.schedule(this.#random.between(3_000, STORM_MS), () => this.#harm())
    }

    await simulation.run(STORM_MS)
    simulation.heal()
    field.calm()
    await simulation.run(CALM_MS)

    for (const [index, lyre] of this.#nodes.entries()) {
      const disk = simulation.disk(lyre)
      const paths = disk.paths().filter((path) => !path.endsWith('.files'))
      if (paths.length !== 3) this.faults.push(`node ${index} has ${disk.paths()}`)
      for (const [path, content] of Object.entries(this.#files)) {
        const found = disk.readFile(path)
        if (found === undefined || Buffer.compare(found, content) !== 0) {
          this.faults.push(`node ${index} has a wrong ${path}`)
        }
      }
    }

    await simulation.stop()
  }

  /**
   * A visitor lists the files, or goes on with their fetch where the last one on its machine
   * stopped, and serves its pieces.
   */
  async #visit(lyre: Lyre, random: Random): Promise<boolean> {
    const offer = await firstOffer(lyre, 'G')
    try {
      if (random.chance(0.5)) await offer.fetch({ to: '/' })
      else assert.equal((await offer.list()).length, 3)
      return true
    } catch (error) {
      if (error instanceof TimeoutError) return false
      throw error
    }
  }

  #add(lyre: Lyre, index: number): void {
    this.#nodes[index] = lyre
    const fail = (error: unknown) => {
      if (!(error instanceof TimeoutError)) this.faults.push(`node ${index}: ${error}`)
    }
    if (index === 0) publish(lyre, 'G', ['/all']).catch(fail)
    else offers(lyre, 'G', (offer) => offer.fetch({ to: '/' }).catch(fail))
    void lyre.start()
  }

  #harm(): void {
    const simulation = this.#simulation
    const random = this.#random
    const index = random.below(NODES)
    const lyre = this.#nodes[index] as Lyre
    const disk = simulation.disk(lyre)
    if (simulation.node(lyre).state !== 'running') return

    const ms = random.between(10, 30_000)
    switch (random.below(5)) {
      case 0:
        simulation.crash(lyre, { by: random.chance(0.5) ? 'kill' : 'power' })
        simulation.schedule(ms, () => this.#add(simulation.restart(lyre), index))
        break
      case 1:
        simulation.pause(lyre)
        simulation.schedule(ms, () => simulation.resume(lyre))
        break
      case 2:
        simulation.schedule(ms, simulation.partition([[lyre]]))
        break
      case 3:
        disk.isFull = true
        simulation.schedule(ms, () => {
          disk.isFull = false
        })
        break
      default:
        simulation.reset(lyre, this.#nodes[(index + 1) % NODES] as Lyre)
    }
  }
}

t.test('all nodes get all files', async (t) => {
  skipDigest(t)
  await playInField(t, chooseSeeds(10), async (seed, field) => {
    const run = new Run(seed)
    await run.check(field)
    return run.faults
  })
})
