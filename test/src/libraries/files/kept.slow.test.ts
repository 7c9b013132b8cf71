/**
 * Kept folders under random power cuts, dropouts and new versions. The publisher leaves when one
 * machine has the last version, and all reboot. Then all folders have to be equal, and no reported
 * version may have lacked a file.
 */

import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { keepFolder, publish } from '../../../../src/libraries/files/index.ts'
import { chooseSeeds, playSeeds } from '../../../support/seeds.ts'

const PLAYERS = ['p1', 'p2', 'p3', 'p4']
const FILMS = ['a', 'b', 'in/c', 'in/d']

class Site {
  faults = []
  #simulation
  #random
  #nodes = new Map()
  /** The files of each version, by the number in its playlist. */
  #versions = []
  /** The number of the last version that each machine has reported. */
  #reported = new Map()

  constructor(seed) {
    const links = { bandwidthBytes: 40_000 }
    this.#simulation = new Simulation({ seed, fidelity: 'message', links })
    this.#random = this.#simulation.random.fork('site')
  }

  async play() {
    const simulation = this.#simulation
    const random = this.#random
    const laptop = simulation.createLyre({ name: 'laptop' })
    await laptop.start()
    for (const name of PLAYERS) this.#boot(name)

    for (let count = random.between(2, 5); count > 0; count--) {
      const share = await this.#share(laptop)
      for (let harms = 0; harms < 4; harms++)
        simulation.schedule(random.below(8_000), () => this.#harm())
      await simulation.run(random.below(12_000))
      if (count > 1) share.close()
    }

    const last = this.#versions.length - 1
    for (let second = 0; second < 300 && ![...this.#reported.values()].includes(last); second++)
      await simulation.run(1_000)
    simulation.crash(laptop, { by: 'power' })
    await simulation.run(10_000)
    for (const name of PLAYERS) this.#cut(name, random.below(20_000))
    await simulation.run(120_000)

    for (const name of PLAYERS) this.#checkEnd(name, last)
    await simulation.stop()
    return this.faults
  }

  /** Changes, renames and removes films. */
  async #share(laptop) {
    const random = this.#random
    const former = Object.values(this.#versions.at(-1) ?? {}).slice(1)
    const files = { playlist: Buffer.from(String(this.#versions.length)) }
    for (const name of FILMS.filter(() => random.chance(0.7))) {
      const isOld = former.length > 0 && random.chance(0.5)
      files[name] = isOld ? random.pick(former) : random.bytes(random.below(60_000))
    }
    this.#versions.push(files)

    await this.#simulation.runUntil(laptop.disk.rm('/films', { recursive: true, force: true }))
    for (const [name, content] of Object.entries(files))
      this.#simulation.disk(laptop).writeFile(`/films/${name}`, content)
    return await this.#simulation.runUntil(publish(laptop, 'MEDIA', ['/films']))
  }

  #boot(name) {
    const lyre = this.#simulation.createLyre({ name }, { machine: name })
    this.#nodes.set(name, lyre)
    lyre.on('warning', ({ code, text }) => code === 'offer-failed' && this.faults.push(text))
    const onComplete = () => {
      const number = this.#checkFiles(name)
      if (number < (this.#reported.get(name) ?? 0))
        this.faults.push(`${name} goes back to ${number}`)
      this.#reported.set(name, number)
    }
    keepFolder(lyre, 'MEDIA', { name: 'films', to: '/media', onComplete })
    void lyre.start()

    // A cut at a random time would hardly ever hit the renames.
    const { rename } = lyre.disk
    lyre.disk.rename = async (from, to) => {
      await rename(from, to)
      if (this.#simulation.now < 40_000 && this.#random.chance(0.04)) this.#cut(name, 2_000)
    }
  }

  #harm() {
    const name = this.#random.pick(PLAYERS)
    const ms = this.#random.below(9_000)
    if (this.#random.chance(0.5)) this.#cut(name, ms)
    else this.#simulation.schedule(ms, this.#simulation.partition([[name]]))
  }

  #cut(name, offMs) {
    const lyre = this.#nodes.get(name)
    if (this.#simulation.node(lyre).state !== 'running') return
    this.#simulation.crash(lyre, { by: 'power' })
    this.#simulation.schedule(offMs, () => this.#boot(name))
  }

  /** @returns the number of the version that the playlist names. */
  #checkFiles(name) {
    const disk = this.#simulation.disk(this.#nodes.get(name))
    const number = Number(disk.readFile('/media/films/playlist', 'utf8'))
    for (const [file, content] of Object.entries(this.#versions[number] ?? { playlist: null })) {
      const found = disk.readFile(`/media/films/${file}`)
      if (!found || Buffer.compare(found, content) !== 0)
        this.faults.push(`${name} lacks ${file} of version ${number}`)
    }
    return number
  }

  #checkEnd(name, last) {
    const paths = this.#simulation.disk(this.#nodes.get(name)).paths()
    const count = paths.filter((path) => path.startsWith('/media/films/')).length
    if (this.#checkFiles(name) !== last || this.#reported.get(name) !== last)
      this.faults.push(`${name} has not reached version ${last}`)
    else if (count !== Object.keys(this.#versions[last]).length)
      this.faults.push(`${name} has ${paths}`)
  }
}

t.test('all kept folders end equal, and no reported version lacks a file', async (t) => {
  await playSeeds(t, chooseSeeds(30), (seed) => new Site(seed).play())
})
