/** One Harmony among Lyre nodes that answer by themselves. */

import type { HeartbeatList } from '../../protocol/zmtp/indirect-heartbeat-commands.ts'
import { endpointOf, helloOf, line, Machine, uuidOf } from './harmony.ts'

/**
 * A node whose peers 1, 2, ... send a beacon each second, and answer PINGs of ZMTP except over
 * `dead` connections.
 */
export class Village {
  readonly machine = new Machine()
  readonly dead = new Set<number>()
  /** The peers that send beacons. */
  readonly running = new Set<number>()
  /** What a watcher answers to a call. */
  roll: (watcher: number) => HeartbeatList | undefined = () => undefined

  constructor(count: number) {
    for (let peer = 1; peer <= count; peer++) {
      this.machine.enterLyre(peer)
      this.running.add(peer)
    }
    this.machine.at(100)
    for (const peer of this.running) this.machine.pong(peer)
  }

  /** A peer enters that does not dial this node. */
  enterOverOurs(peer: number): void {
    const { machine } = this
    machine.discover(peer)
    machine.up(peer, uuidOf(peer), { session: { continues: false, told: 0, read: 0 } })
    machine.say(peer, helloOf(peer))
    machine.pong(peer)
    this.running.add(peer)
  }

  /** @returns everything that the node did, each line with its time. */
  until(end: number): string[] {
    const { machine } = this
    const { harmony } = machine
    const lines: string[] = []
    while (machine.now < end) {
      machine.now += 100
      if (machine.now % 1_000 === 500) for (const peer of this.running) this.#beacon(peer)
      harmony.handleTimeout(machine.now)
      for (const deed of machine.effects()) {
        if (deed.type !== 'trace') lines.push(`${machine.now} ${line(deed)}`)
        const roll = deed.type === 'heartbeat-list' ? this.roll(deed.connection) : undefined
        if (roll !== undefined) harmony.handleHeartbeatList(deed.connection, roll, machine.now)
        if (deed.type !== 'zmtp-ping' || this.dead.has(deed.connection)) continue
        harmony.handleActivity(deed.connection, machine.now)
        harmony.handleConnection(deed.connection, { type: 'pong', roundTripMs: 0 }, machine.now)
      }
    }
    return lines
  }

  #beacon(peer: number): void {
    const node = { uuid: uuidOf(peer), endpoint: endpointOf(peer), source: 'beacon' } as const
    this.machine.harmony.handleDiscovered(node, this.machine.now)
  }
}
