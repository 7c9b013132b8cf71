/**
 * Two sites link each other through a real mosquitto, and one of them shows devices. Random faults
 * hit each party while values change. Afterwards the broker and both sites have to agree with the
 * truth.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import mqtt from 'mqtt'
import { createLyre, type Lyre } from '../../src/index.ts'
import { bridgeMqtt } from '../../src/libraries/mqtt/index.ts'
import { Random } from '../fuzz/random.ts'
import { Link, Mosquitto } from './mqtt-broker.ts'

const FAULT_COUNT = 6
const NAMES = ['a', 'b', 'c', 'd']
const KEYS = ['door', 'lamp', 'heat', 'pump', 'fan']
const BYTES_PER_SECOND = { slow: 250_000, fast: 1e9 }

/** Values by key, by the name of a node that is there. */
type State = Record<string, Record<string, unknown>>

export interface MqttOptions {
  readonly seed: number
  /** One for each site. */
  readonly beaconPorts: readonly [number, number]
  /** How long after the last fault all has to be right. */
  readonly calmMsMax: number
}

export interface MqttOutcome {
  readonly faults: readonly string[]
  /** From the last fault until all was right. */
  readonly calmMs: number
  readonly hasDropped: boolean
  /** What is still wrong. */
  readonly differences: readonly string[]
}

/** A network with nodes that come and go, a bridge, and a display that reads the other site. */
class Site {
  readonly name: string
  readonly link: Link
  readonly nodes = new Map<string, Lyre>()
  readonly display: Lyre
  readonly #beaconPort: number
  #gateway: Lyre | undefined

  constructor(name: string, link: Link, beaconPort: number) {
    this.name = name
    this.link = link
    this.#beaconPort = beaconPort
    this.display = this.#create('display', ['*'])
    this.display.join('LOG')
  }

  async startNode(name: string): Promise<void> {
    const node = this.#create(name, [])
    this.nodes.set(name, node)
    node.set('door', 'new')
    await node.start()
  }

  async stopNode(name: string): Promise<void> {
    const node = this.nodes.get(name)
    this.nodes.delete(name)
    await node?.stop()
  }

  async startBridge(): Promise<void> {
    const isHouse = this.name === 'house'
    this.#gateway = this.#create('gateway', [])
    await this.#gateway.start()
    await bridgeMqtt(this.#gateway, {
      ...{ url: this.link.url, site: this.name, values: ['*'], groups: ['LOG'] },
      ...{ sites: [isHouse ? 'barn' : 'house'], devices: isHouse ? ['home/+'] : [] },
    })
  }

  async stopBridge(): Promise<void> {
    await this.#gateway?.stop()
  }

  truth(): State {
    const valuesOf = (node: Lyre) => node.ownValues().map(({ key, value }) => [key, value])
    const nodes = [...this.nodes].map(([name, node]) => [name, Object.fromEntries(valuesOf(node))])
    return { display: {}, gateway: {}, ...Object.fromEntries(nodes) }
  }

  /** What the display has of the proxies whose names begin with `site`. */
  shown(site: string): State {
    const peers = this.display.peers().filter(({ name }) => name.startsWith(`${site}/`))
    const state: State = Object.fromEntries(peers.map(({ name }) => [name.split('/')[1], {}]))
    for (const { peer, key, value } of this.display.values()) {
      const [from, name = ''] = peer.name.split('/')
      if (from === site) state[name] = { ...state[name], [key]: value }
    }
    return state
  }

  async close(): Promise<void> {
    await Promise.all([this.#gateway, this.display, ...this.nodes.values()].map((n) => n?.stop()))
    this.link.close()
  }

  #create(name: string, want: string[]): Lyre {
    return createLyre({
      name,
      want,
      interface: '127.0.0.1',
      beaconPort: this.#beaconPort,
      searchMs: 0,
    })
  }
}

/** All parties of a run. */
interface World {
  readonly random: Random
  readonly broker: Mosquitto
  /** For the devices and for checks. */
  readonly direct: Link
  readonly house: Site
  readonly barn: Site
  readonly devices: State
}

const FAULTS: Record<string, (site: Site, world: World) => Promise<unknown>> = {
  async flood(site) {
    for (let round = 0; round < 20; round++) {
      const [node] = site.nodes.values()
      for (let index = 0; index < 250; index++) node?.shout('LOG', 'x'.repeat(200))
      await sleep(50)
    }
  },
  cut: async (site) => site.link.cut(),
  async silence(site, { random }) {
    site.link.setSilent(true)
    await sleep(random.once(8) ? 18_000 : 2_000)
    site.link.setSilent(false)
  },
  async 'restart of the broker'(_, { random, broker }) {
    await broker.kill(random.once(2) ? 'SIGKILL' : 'SIGTERM')
    await sleep(random.below(2_000))
    await broker.start()
  },
  async 'restart of a bridge'(site, { random }) {
    // As in a power cut, the broker then gets no last word.
    site.link.setSilent(random.once(2))
    await site.stopBridge()
    site.link.setSilent(false)
    await sleep(random.below(2_000))
    await site.startBridge()
  },
  async 'stop or start of a node'(site, { random }) {
    const name = random.pick(NAMES)
    const wasHere = site.nodes.has(name)
    await site.stopNode(name)
    if (!wasHere || random.once(2)) await site.startNode(name)
  },
}

/** Plays one run. The seed chooses its faults, but not their timing. */
export async function mqttSoak({
  seed,
  beaconPorts,
  calmMsMax,
}: MqttOptions): Promise<MqttOutcome> {
  const random = new Random().seed(seed, 0, 0)
  const broker = new Mosquitto(random.once(2))
  await broker.start()

  const direct = await new Link(broker.path, BYTES_PER_SECOND.fast).listen()
  const slow = () => new Link(broker.path, BYTES_PER_SECOND.slow).listen()
  const house = new Site('house', await slow(), beaconPorts[0])
  const barn = new Site('barn', await slow(), beaconPorts[1])
  const devices: State = { plug: { power: 0 }, door: { power: 0 } }
  const world = { random, broker, direct, house, barn, devices }

  const device = mqtt.connect(direct.url, { reconnectPeriod: 200 }).on('error', () => {})
  const report = (name: string) =>
    device.publish(`home/${name}`, JSON.stringify(devices[name]), { retain: true })
  device.on('connect', () => Object.keys(devices).forEach(report))

  const changes = new Random().seed(seed, 1, 0)
  const changing = setInterval(() => {
    const node = changes.pick([house, barn]).nodes.get(changes.pick(NAMES))
    const name = changes.pick(Object.keys(devices))
    node?.set(changes.pick(KEYS), changes.once(4) ? undefined : changes.below(3))
    devices[name] = { power: changes.below(3) }
    if (device.connected) report(name)
  }, 100)

  try {
    for (const site of [house, barn]) {
      await Promise.all([site.display.start(), ...NAMES.map((name) => site.startNode(name))])
      await site.startBridge()
    }

    const faults = await playFaults(world)
    clearInterval(changing)

    const calmAt = performance.now()
    let differences = await compare(world)
    while (differences.length > 0 && performance.now() < calmAt + calmMsMax) {
      await sleep(250)
      differences = await compare(world)
    }
    const calmMs = Math.round(performance.now() - calmAt)
    return { faults, calmMs, hasDropped: broker.hasDropped, differences }
  } finally {
    clearInterval(changing)
    await Promise.all([device.endAsync(true), house.close(), barn.close()])
    direct.close()
    await broker.close()
  }
}

/** @returns their names. */
async function playFaults(world: World): Promise<string[]> {
  const { random, house, barn } = world
  const names: string[] = []
  const floods: unknown[] = []
  while (names.length < FAULT_COUNT) {
    await sleep(random.below(1_500))
    const name = random.pick(['flood', 'flood', ...Object.keys(FAULTS)])
    const site = random.pick([house, barn])
    const fault = FAULTS[name]?.(site, world)
    names.push(`${name} (${site.name})`)
    // Other faults also happen during a flood.
    if (name === 'flood') floods.push(fault)
    else await fault
  }
  await Promise.all(floods)
  return names
}

/** @returns a line for each view that is wrong. */
async function compare({ house, barn, devices, direct }: World): Promise<string[]> {
  const differenceOf = (what: string, seen: State, truth: State) =>
    isDeepStrictEqual(seen, truth)
      ? []
      : [`${what}: ${JSON.stringify(seen)}, not ${JSON.stringify(truth)}`]
  const shown = [
    ...differenceOf('the devices at the house', house.shown('mqtt'), devices),
    ...differenceOf('the barn at the house', house.shown('barn'), barn.truth()),
    ...differenceOf('the house at the barn', barn.shown('house'), house.truth()),
  ]
  if (shown.length > 0) return shown
  return [
    ...differenceOf('the house at the broker', await stored(direct, 'house'), house.truth()),
    ...differenceOf('the barn at the broker', await stored(direct, 'barn'), barn.truth()),
  ]
}

/** What a new subscriber learns of a site. A value of a node that is offline shows as a node. */
async function stored({ url }: Link, site: string): Promise<State> {
  const client = await mqtt.connectAsync(url, { reconnectPeriod: 0 })
  const state: State = {}
  let isOnline = false
  client.on('message', (topic, payload) => {
    const [, , branch, name = '', kind, key = ''] = topic.split('/')
    if (branch === 'status') isOnline = String(payload) === 'online'
    else if (kind === 'status' && String(payload) === 'online') state[name] ??= {}
    else if (kind === 'value')
      state[name] = { ...state[name], [key]: String(payload) && JSON.parse(String(payload)) }
  })
  await client.subscribeAsync(`lyre/${site}/#`)
  await client.unsubscribeAsync(`lyre/${site}/#`)
  await client.endAsync()
  return isOnline ? state : {}
}
