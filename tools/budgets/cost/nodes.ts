// Real nodes of the measured build, all in this process and on the loopback interface.

import { createRequire } from 'node:module'
import type * as Entry from 'lyre'
import type { Lyre, LyreOptions } from 'lyre'
import type { ReplacedClock } from './clock.ts'

export class Nodes {
  readonly clock: ReplacedClock
  /** Loads an entry of the measured build, such as `lyre/services`. */
  readonly load: NodeJS.Require
  readonly #running: Lyre[] = []

  constructor(build: string, clock: ReplacedClock) {
    this.clock = clock
    this.load = createRequire(`${build}/`)
  }

  /** The first call loads Lyre. */
  create(options?: LyreOptions): Lyre {
    const { createLyre }: typeof Entry = this.load('lyre')
    const node = createLyre({ interface: '127.0.0.1', searchMs: 0, ...options })
    this.#running.push(node)
    return node
  }

  crowd(count: number): Lyre[] {
    return Array.from({ length: count }, () => this.create())
  }

  /** Starts the nodes, and gives them one second to find each other by beacons. */
  async meet(nodes: readonly Lyre[]): Promise<void> {
    for (const node of nodes) await node.start()
    await this.clock.run(1_000)
    checkMesh(nodes)
  }

  /** One node, followed by `count` peers in the group `all` that do not know each other. */
  async star(count: number): Promise<[Lyre, Lyre, ...Lyre[]]> {
    const centre = this.create({ beaconPort: 5_700 })
    await centre.start()
    const peers: Lyre[] = []
    while (peers.length < count) {
      const node = this.create({ beaconPort: 5_701 + peers.length })
      node.join('all')
      await node.start()
      centre.requirePeer({ uuid: node.uuid, endpoint: node.endpoint! })
      peers.push(node)
    }
    await this.clock.run(1_000)
    if (centre.peersInGroup('all').length !== count) throw new Error('the nodes have not met')
    return [centre, peers[0]!, ...peers.slice(1)]
  }

  stopAll(): Promise<void> {
    return this.clock.until(Promise.all(this.#running.splice(0).map((node) => node.stop())))
  }
}

export function checkMesh(nodes: readonly Lyre[]): void {
  if (nodes.every((node) => node.peers().length === nodes.length - 1)) return
  throw new Error('some nodes are not peers of each other')
}
