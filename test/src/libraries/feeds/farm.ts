/** A simulated farm whose machines write, read and keep the feed `farm`. */

import { Simulation } from '../../../../sim/index.ts'
import { openFeed } from '../../../../src/libraries/feeds/index.ts'

export function numbers(first, last) {
  return Array.from({ length: last - first + 1 }, (_, index) => first + index)
}

export class Farm {
  simulation = new Simulation({ seed: 1 })

  until(what, timeoutMs = 120_000) {
    return this.simulation.runUntil(what, { timeoutMs })
  }

  run(ms) {
    return this.simulation.run(ms)
  }

  disk(machine) {
    return this.simulation.disk(machine)
  }

  /** Starts a node on a machine, and opens the feed. */
  async open(machine, options = {}, nodeOptions = {}) {
    const all = { name: machine, state: '/state', ...nodeOptions }
    const lyre = this.simulation.createLyre(all, { machine })
    const warnings = []
    lyre.on('warning', (warning) => warning.code === 'nobody-heard' || warnings.push(warning))
    const feed = await this.until(openFeed(lyre, 'farm', options))
    return {
      lyre,
      feed,
      warnings,
      codes: () => warnings.map(({ code }) => code),
      stop: () => this.until(lyre.stop()),
      cut: () => this.simulation.cutPower(machine),
      append: (value, options) => this.until(feed.append(value, options)),
      appendEach: (values) =>
        this.until(
          (async () => {
            for (const value of values) await feed.append(value)
          })(),
        ),
      fetched: () => this.until(feed.fetched()),
    }
  }

  /** Also reads. */
  async reader(machine = 'logger', options = {}, nodeOptions = {}, readOptions = {}) {
    const node = await this.open(machine, options, nodeOptions)
    const entries = []
    const values = []
    const gaps = []
    node.feed.on('gap', (gap) => gaps.push(gap))
    const reading = node.feed.read((entry) => {
      entries.push(entry)
      values.push(entry.value)
    }, readOptions)
    const missed = () => gaps.reduce((sum, { count }) => sum + count, 0)
    const has = (count) => this.until(() => values.length + missed() >= count)
    return { ...node, entries, values, gaps, reading, missed, has }
  }

  /**
   * Appends each value in an epoch of its own, as a cron job does. The node meets no peer
   * meanwhile.
   */
  async cron(machine, values, options = {}) {
    const lyre = this.simulation.createLyre({ name: machine, state: '/state' }, { machine })
    lyre.on('warning', () => {})
    this.simulation.unplug(machine)
    const job = async () => {
      for (const value of values) {
        const feed = await openFeed(lyre, 'farm', options)
        await feed.append(value)
        await feed.close()
      }
      await lyre.stop()
    }
    await this.until(job(), 3_600_000)
    this.simulation.plug(machine)
  }

  /** Changes the first byte of a text in the files of a machine. */
  damage(machine, text) {
    const disk = this.disk(machine)
    for (const path of disk.paths()) {
      const bytes = disk.readFile(path)
      const at = Buffer.from(bytes).indexOf(text)
      if (at < 0) continue
      bytes[at] ^= 1
      disk.writeFile(path, bytes)
    }
  }

  bytesOn(machine) {
    const disk = this.disk(machine)
    return disk.paths().reduce((sum, path) => sum + disk.readFile(path).length, 0)
  }
}

export function metric(lyre, name, labels = {}) {
  const fits = (sample) => Object.entries(labels).every(([key, is]) => sample.labels[key] === is)
  return lyre.metrics()[name].samples.find(fits)?.value
}
