/**
 * Machines in network namespaces, with a bridge between them. The bridge narrows both directions,
 * as an access point would. A limit on the sender's own interface would be kinder, because TCP
 * keeps the queue of a local interface short.
 */

import { execFileSync } from 'node:child_process'
import { sleep } from './contender.ts'
import { INTERFACE, now } from './link-task.ts'

export interface LinkConditions {
  readonly mbit: number
  /** The congestion control of TCP. */
  readonly control: 'cubic' | 'bbr'
  /** How many of a hundred packets are lost in each direction. */
  readonly lossPercent: number
  /** How many screens share the link. */
  readonly memberCount: number
}

export const QUEUE_MS = 50
/** Machines have numbers. The screens follow the robot. */
export const ROBOT = 1

const SUBNET = '10.9.0'
/** The kernel needs up to a second to notice the carrier of an interface. */
const CARRIER_MS = 30_000
const CARRIER_POLL_MS = 50

let linkCount = 0

function shell(script: string): string {
  return execFileSync('sh', ['-ec', script], { encoding: 'utf8' })
}

export function addressOf(machine: number): string {
  return `${SUBNET}.${machine}`
}

/**
 * The robot has one bridge and all screens have another, and the narrow link joins the two. So the
 * screens share its bandwidth, as stations share a radio.
 */
export class NarrowLink {
  readonly mbit: number
  readonly screens: readonly number[]
  readonly #name = `l${++linkCount}`

  constructor(conditions: LinkConditions) {
    const { mbit, memberCount } = conditions
    this.mbit = mbit
    this.screens = Array.from({ length: memberCount }, (_, index) => ROBOT + 1 + index)

    const name = this.#name
    const limit = `tbf rate ${mbit}mbit burst ${Math.max(8, mbit)}k latency ${QUEUE_MS}ms`
    shell(`ip link add name ${name}-near up type bridge forward_delay 0
      ip link add name ${name}-far up type bridge forward_delay 0
      ip link add name ${name}-out up master ${name}-near type veth peer name ${name}-back
      ip link set ${name}-back up master ${name}-far
      tc qdisc replace dev ${name}-out root ${limit}
      tc qdisc replace dev ${name}-back root ${limit}`)

    this.#addMachine(ROBOT, `${name}-near`, conditions)
    for (const screen of this.screens) this.#addMachine(screen, `${name}-far`, conditions)
  }

  /** @throws Error if an interface gets no carrier. */
  async untilUp(): Promise<void> {
    const deadline = now() + CARRIER_MS
    while (!this.#isUp()) {
      if (now() > deadline) throw new Error('the link between the namespaces did not come up')
      await sleep(CARRIER_POLL_MS)
    }
  }

  /** The command that runs another one on a machine. */
  on(machine: number, command: readonly string[]): string[] {
    return ['nsenter', `--net=/run/netns/${this.#nameOf(machine)}`, ...command]
  }

  /** The bytes that the link has carried to the screens, with all headers. */
  carriedBytes(): number {
    return JSON.parse(shell(`tc -json -statistics qdisc show dev ${this.#name}-out`))[0].bytes
  }

  close(): void {
    for (const name of this.#machineNames())
      shell(`ip link delete ${name}; ip netns delete ${name}`)
    for (const part of ['out', 'near', 'far']) shell(`ip link delete ${this.#name}-${part}`)
  }

  /** Without segmentation offload, the queue and the loss see packets of a real size. */
  #addMachine(machine: number, bridge: string, { control, lossPercent }: LinkConditions): void {
    const name = this.#nameOf(machine)
    shell(`ip netns add ${name}
      ip link add name ${name} up master ${bridge} type veth peer name ${INTERFACE} netns ${name}
      ip -n ${name} addr add ${addressOf(machine)}/24 brd + dev ${INTERFACE}
      ip -n ${name} link set ${INTERFACE} up gso_max_segs 1
      ip -n ${name} link set lo up
      ip -n ${name} route replace ${SUBNET}.0/24 dev ${INTERFACE} congctl ${control}`)
    if (lossPercent === 0) return

    const rules = [
      'add table inet loss',
      'add chain inet loss input { type filter hook input priority 0; }',
      `add rule inet loss input iif ${INTERFACE} numgen random mod 100 < ${lossPercent} drop`,
    ]
    shell(this.on(machine, ['nft', `'${rules.join('; ')}'`]).join(' '))
  }

  #isUp(): boolean {
    const ends = this.#machineNames().flatMap((name) => [
      `ip link show ${name}`,
      `ip -n ${name} link show ${INTERFACE}`,
    ])
    const middle = ['out', 'back'].map((part) => `ip link show ${this.#name}-${part}`)
    return [...ends, ...middle].every((command) => shell(command).includes('state UP'))
  }

  #machineNames(): string[] {
    return [ROBOT, ...this.screens].map((machine) => this.#nameOf(machine))
  }

  /** The name of a machine's namespace, and of its port at a bridge. */
  #nameOf(machine: number): string {
    return `${this.#name}-m${machine}`
  }
}
