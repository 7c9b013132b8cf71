/** Sites in a simulation, each on a subnet with its name, around a broker in memory. */

import { Simulation } from '../../../../../sim/index.ts'
import { bridgeMqtt } from '../../../../../src/libraries/mqtt/index.ts'
import { text } from '../../../../../src/node/events/events.ts'
import { Broker } from '../../../../support/broker.ts'

export class Region {
  readonly simulation
  readonly broker
  /** The warnings of all bridges, as `code: text`. */
  readonly warnings: string[] = []

  constructor(t, options = {}) {
    this.simulation = new Simulation({ seed: 1, fidelity: 'message', routed: false, ...options })
    this.broker = new Broker(this.simulation)
    t.teardown(() => this.simulation.stop())
  }

  run(ms: number) {
    return this.simulation.run(ms)
  }

  until(condition, timeoutMs = 60_000) {
    return this.simulation.runUntil(condition, { timeoutMs })
  }

  /**
   * A started node that reads values. `heard` has its shouts of CHAT as `sender text`, and `seen`
   * who entered and exited.
   */
  async node(subnet: string, name: string, options = {}) {
    const lyre = this.simulation.createLyre({ name, want: '*', ...options }, { subnet })
    const heard = []
    const seen = []
    lyre.join('CHAT')
    lyre.on('shout', ({ peer, content }) => heard.push(`${peer.name} ${text(content)}`))
    for (const type of ['enter', 'exit']) {
      lyre.on(type, ({ peer }) => isProxy(peer) && seen.push(`${type} ${peer.name}`))
    }
    await lyre.start()
    return Object.assign(lyre, { heard, seen })
  }

  /**
   * A bridge on a node of its own, once it is connected or stands by. Its site exports all values,
   * CHAT and the lamp.
   */
  async bridge(site: string, { subnet = site, node = {}, wallOffsetMs = 0, ...options } = {}) {
    const lyre = this.simulation.createLyre({ want: [], ...node }, { subnet })
    if (wallOffsetMs !== 0) this.simulation.setWallClock(lyre, wallOffsetMs)
    lyre.on('warning', ({ code, text }) => {
      if (code.startsWith('mqtt-')) this.warnings.push(`${code}: ${text}`)
    })
    await lyre.start()
    const bridge = await this.until(
      bridgeMqtt(lyre, {
        url: 'mqtt://127.0.0.1',
        connect: this.broker.connectFor(lyre),
        ...{ site, values: ['*'], groups: ['CHAT'], calls: ['lamp.*'] },
        ...options,
      }),
    )
    return Object.assign(bridge, { lyre })
  }
}

/** The house links the barn. Ada is in the house, and the stable in the barn. */
export async function linked(t, prepare = (_broker) => {}) {
  const region = new Region(t)
  const { broker } = region
  prepare(broker)
  const ada = await region.node('house', 'ada')
  // So the listeners of the tests get only changes.
  ada.on('value', () => {})
  const stable = await region.node('barn', 'stable')
  stable.set('door', 'closed')
  stable.set('hay', 3)
  const barn = await region.bridge('barn')
  const house = await region.bridge('house', { sites: ['barn'] })
  await region.run(3_000)
  /** Drops all packets to the house while `act` runs. */
  const unheard = async (act) => {
    broker.drops = ({ to }) => to === 'lyre-house'
    await act()
    await region.run(2_500)
    broker.drops = () => false
  }
  return { region, broker, ada, stable, barn, house, unheard }
}

const isProxy = ({ name, headers }) => 'lyre-bridged' in headers && !name.endsWith('/bridge')

/** The sorted names of the proxies that a node sees. */
export const proxiesAt = (lyre): string[] =>
  lyre
    .peers()
    .filter(isProxy)
    .map(({ name }) => name)
    .sort()

/** The values that a node has of the peers with a name. */
export const valuesOf = (lyre, name: string) =>
  Object.fromEntries(
    lyre
      .values()
      .filter(({ peer }) => peer.name === name)
      .map(({ key, value }) => [key, value]),
  )
