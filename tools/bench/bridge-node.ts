/**
 * One process of `npm run bench -- mqtt`. Its argument is a task as JSON, and it answers with lines
 * of JSON.
 */

import type { Socket } from 'node:net'
import { createLyre, type Lyre, type LyreOptions } from 'lyre'
import { bridgeMqtt, type MqttBridgeOptions } from 'lyre/mqtt'
import { connect, connectAsync } from 'mqtt'
import { addBallast, age, ageProcess } from './aging.ts'
import { fail, obey, tell } from './contender.ts'

/** What a process does. */
export interface BridgeTask {
  /**
   * `bare` publishes with mqtt.js alone. `sensor` is a node that shouts, and `bridge` is one
   * bridge. `sites` has the nodes of several sites with their bridges.
   */
  readonly role: 'bare' | 'sensor' | 'bridge' | 'sites'
  readonly url: string
  /** The names of its sites. All roles except `sites` have one. */
  readonly sites: readonly string[]
  /** The UDP port of the beacons. Without one, nodes send none. */
  readonly beaconPort?: number
  /** How many nodes each site has in this process. */
  readonly nodes?: number
  readonly links?: readonly string[]
  /** The topic of `bare`. */
  readonly topic?: string
  /** The size of a shout. */
  readonly bytes?: number
}

const task: BridgeTask = JSON.parse(process.argv[2] ?? '{}')
const { url, sites, beaconPort, nodes = 0, links = [], topic = '', bytes = 0 } = task
const content = Buffer.alloc(bytes, 'x')
const network: LyreOptions = {
  interface: '127.0.0.1',
  lonelyAfterMs: 0,
  searchMs: 0,
  want: [],
  ...(beaconPort === undefined ? { beacon: false } : { beaconPort }),
}
const sensors: Lyre[] = []
const sockets: Socket[] = []
let reading = 0

function change(): void {
  reading++
  for (const sensor of sensors) sensor.set('temperature', reading)
}

/** Starts the node of a bridge, and the other nodes of its site, which meet only that one. */
async function startSite(): Promise<Lyre> {
  const lyre = createLyre(network)
  await lyre.start()
  for (let index = 0; index < nodes; index++) {
    const sensor = createLyre({ ...network, name: `sensor-${index}` })
    sensor.set('temperature', reading)
    await sensor.start()
    sensor.requirePeer({ uuid: lyre.uuid, endpoint: lyre.endpoint as string })
    sensors.push(sensor)
  }
  await lyre.waitForPeers(nodes, { timeoutMs: 60_000 })
  return lyre
}

async function startBridge(lyre: Lyre, site: string): Promise<void> {
  const options: MqttBridgeOptions = {
    url,
    site,
    values: ['*'],
    groups: ['BENCH'],
    sites: links,
    connect: (...given) => {
      const client = connect(...given)
      sockets.push(client.stream as Socket)
      return client
    },
    onState: (state) => tell(state),
  }
  await bridgeMqtt(lyre, options)
}

/**
 * Tells the memory and the processor time of this process, and the bytes of its connections to the
 * broker.
 */
function report(): void {
  const { user, system } = process.cpuUsage()
  globalThis.gc?.()
  const count = sockets.reduce((sum, socket) => sum + socket.bytesRead + socket.bytesWritten, 0)
  const heapBytes = process.memoryUsage().heapUsed
  tell('report', { cpuMs: (user + system) / 1_000, heapBytes, count })
}

function repeat(count: number, act: () => unknown): void {
  for (let index = 0; index < count; index++) act()
}

/** Each starts its role, and returns the words that it obeys. */
const ROLES = {
  async bare() {
    const client = await connectAsync(url, { protocolVersion: 5 })
    return { send: (count: number) => repeat(count, () => client.publish(topic, content)) }
  },
  async sensor() {
    const lyre = createLyre({ ...network, name: 'sensor' })
    const events = lyre.events()
    await lyre.start()
    for await (const event of events) if (event.type === 'join' && event.group === 'BENCH') break
    return { send: (count: number) => repeat(count, () => lyre.shout('BENCH', content)) }
  },
  async bridge() {
    await startBridge(await startSite(), sites[0] as string)
    const meet = async () => {
      // Besides the proxies, a node has two peers for the bridge.
      const count = 2 + nodes * links.length
      await Promise.all(sensors.map((node) => node.waitForPeers(count, { timeoutMs: 60_000 })))
      tell('met')
    }
    return { meet }
  },
  async sites() {
    const all: Lyre[] = []
    for (const _ of sites) all.push(await startSite())
    const bridge = () => all.map((lyre, index) => startBridge(lyre, sites[index] as string))
    return { bridge }
  },
}

process.on('uncaughtException', fail)
// A process with whole sites has a large heap already, whose size is measured.
if (nodes === 0) addBallast()
if (task.role === 'bare')
  await age(async () => (await connectAsync(url, { protocolVersion: 5 })).endAsync())
else await ageProcess(createLyre)
obey({
  ...(await ROLES[task.role]()),
  report,
  change,
  // Like a machine without power, it sends nothing more and closes no connection.
  unplug: () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0),
})
tell('ready')
