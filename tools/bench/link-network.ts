/**
 * Two machines in network namespaces, with a bridge between them. The bridge narrows both
 * directions, as an access point would. A limit on the sender's own interface would be kinder,
 * because TCP keeps the queue of a local interface short.
 */

import { execFileSync } from 'node:child_process'
import { sleep } from './contender.ts'
import { INTERFACE, type LinkTask, now } from './link-task.ts'

type Role = LinkTask['role']

export const QUEUE_MS = 50
export const ADDRESSES: Readonly<Record<Role, string>> = { robot: '10.9.0.1', screen: '10.9.0.2' }

const ROLES: readonly Role[] = ['robot', 'screen']
/** The kernel needs up to a second to notice the carrier of an interface. */
const CARRIER_MS = 30_000
const CARRIER_POLL_MS = 50

let linkCount = 0

function shell(script: string): string {
  return execFileSync('sh', ['-ec', script], { encoding: 'utf8' })
}

export class NarrowLink {
  readonly mbit: number
  readonly #bridge = `l${++linkCount}`

  constructor(mbit: number) {
    this.mbit = mbit
    shell(`ip link add name ${this.#bridge} up type bridge forward_delay 0`)

    const limit = `tbf rate ${mbit}mbit burst ${Math.max(8, mbit)}k latency ${QUEUE_MS}ms`
    for (const role of ROLES) {
      const name = this.#nameOf(role)
      const peer = `peer name ${INTERFACE} netns ${name}`
      shell(`ip netns add ${name}
        ip link add name ${name} up master ${this.#bridge} type veth ${peer}
        ip -n ${name} addr add ${ADDRESSES[role]}/24 brd + dev ${INTERFACE}
        ip -n ${name} link set ${INTERFACE} up
        ip -n ${name} link set lo up
        tc qdisc replace dev ${name} root ${limit}`)
    }
  }

  /** @throws Error if an interface gets no carrier. */
  async untilUp(): Promise<void> {
    const deadline = now() + CARRIER_MS
    while (!ROLES.every((role) => this.#isUp(role))) {
      if (now() > deadline) throw new Error('the link between the namespaces did not come up')
      await sleep(CARRIER_POLL_MS)
    }
  }

  /** The command that runs another one on a machine. */
  on(role: Role, command: readonly string[]): string[] {
    return ['nsenter', `--net=/run/netns/${this.#nameOf(role)}`, ...command]
  }

  /** The bytes that the link has carried to the screen, with all headers. */
  carriedBytes(): number {
    return JSON.parse(shell(`tc -json -statistics qdisc show dev ${this.#nameOf('screen')}`))[0]
      .bytes
  }

  close(): void {
    for (const name of ROLES.map((role) => this.#nameOf(role))) {
      shell(`ip link delete ${name}; ip netns delete ${name}`)
    }
    shell(`ip link delete ${this.#bridge}`)
  }

  #isUp(role: Role): boolean {
    const name = this.#nameOf(role)
    const ends = [`ip link show ${name}`, `ip -n ${name} link show ${INTERFACE}`]
    return ends.every((command) => shell(command).includes('state UP'))
  }

  /** The name of a machine's namespace, and of its port at the bridge. */
  #nameOf(role: Role): string {
    return `${this.#bridge}-${role}`
  }
}
