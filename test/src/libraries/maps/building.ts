/** A simulated building whose machines share the map `doors`. */

import { Simulation } from '../../../../sim/index.ts'
import { openMap } from '../../../../src/libraries/maps/index.ts'
import { simulatedDevices } from '../../../support/devices.ts'

export class Building {
  devices = undefined

  constructor(t, options = {}) {
    this.simulation = new Simulation({ seed: 1, ...options })
    t.teardown(() => this.simulation.stop())
  }

  /** Gives each device a key. The owner is `laptop`. */
  async withDevices(options) {
    this.devices = await simulatedDevices(this.simulation, options)
    return this.devices
  }

  until(what, timeoutMs = 120_000) {
    return this.simulation.runUntil(what, { timeoutMs })
  }

  run(ms) {
    return this.simulation.run(ms)
  }

  disk(machine) {
    return this.simulation.disk(machine)
  }

  /** The path of the file of the map. */
  fileOf(machine) {
    return this.disk(machine)
      .paths()
      .find((path) => /\/maps\/.*v1$/.test(path))
  }

  node(machine, options = {}) {
    const all = { name: machine, state: '/state', ...options }
    return this.devices?.node(machine, all) ?? this.simulation.createLyre(all, { machine })
  }

  /** Starts a node on a machine, and opens the map. */
  async open(machine, options = {}, nodeOptions = {}) {
    const lyre = this.node(machine, { ...(options.memory && { state: undefined }), ...nodeOptions })
    const warnings = []
    const conflicts = []
    lyre.on('warning', ({ code }) => code.startsWith('map-') && warnings.push(code))
    const listen = (map) => map.on('conflict', (conflict) => conflicts.push(conflict))
    const map = await this.until(openMap(lyre, 'doors', options).then(listen))
    return {
      ...{ lyre, map, warnings, conflicts },
      all: () => Object.fromEntries(map.entries().map(({ key, value }) => [key, value])),
      problems: () => lyre.problems().flatMap(({ code }) => (code.startsWith('map-') ? code : [])),
      set: (key, value, setOptions) => this.until(map.set(key, value, setOptions)),
      setMany: (count, valueAt = (index) => `holder ${index}`) => {
        const sets = Array.from({ length: count }, (_, at) => map.set(`card/${at}`, valueAt(at)))
        return this.until(Promise.all(sets))
      },
      delete: (key) => this.until(map.delete(key)),
      synced: (syncOptions) => this.until(map.synced(syncOptions)),
      stop: () => this.until(lyre.stop()),
      cut: () => this.simulation.cutPower(machine),
    }
  }

  /** Opens the map on one machine after the other. */
  async openAll(...machines) {
    const nodes = []
    for (const machine of machines) nodes.push(await this.open(machine))
    return nodes
  }
}
