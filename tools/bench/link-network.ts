/**
 * Machines in network namespaces, with a bridge between them. The bridge narrows both directions,
 * as an access point would. A limit on the sender's own interface would be kinder, because TCP
 * keeps the queue of a local interface short.
 */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { sleep } from './contender.ts'
import { INTERFACE, now } from './link-task.ts'

/** What else happens on a link. */
export const TROUBLES = ['none', 'pauses', 'upload'] as const
export type Trouble = (typeof TROUBLES)[number]

export interface LinkConditions {
  readonly trouble: Trouble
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

const PAUSE_MS = 30
/** The time between two pauses is between this and three times this. */
const PAUSE_GAP_MS = 100
const UPLOAD_PORT = 7_000

let linkCount = 0

const SCREEN = addressOf(ROBOT + 1)
const WAKE = `const socket = dgram.createSocket('udp4')
  process.stdin.on('data', () => setTimeout(() => socket.send('', ${UPLOAD_PORT}, '${SCREEN}'), 1))`
const DOWNLOAD = `net.createServer((socket) => socket.on('error', () => {}).resume()).listen(${UPLOAD_PORT})`
const UPLOAD = `const upload = () => fs.createReadStream('/dev/zero')
    .pipe(net.connect(${UPLOAD_PORT}, '${SCREEN}').on('error', () => setTimeout(upload, 100)))
  upload()`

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
  readonly #limit: string
  readonly #troublemakers: ChildProcess[] = []

  constructor(conditions: LinkConditions) {
    const { mbit, memberCount } = conditions
    this.mbit = mbit
    this.screens = Array.from({ length: memberCount }, (_, index) => ROBOT + 1 + index)

    const name = this.#name
    const limit = `tbf rate ${mbit}mbit burst ${Math.max(8, mbit)}k latency ${QUEUE_MS}ms`
    this.#limit = limit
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

  /** The trouble lasts until close(). */
  begin(trouble: Trouble): void {
    if (trouble === 'pauses') void this.#pause()
    else if (trouble === 'upload') this.#upload()
  }

  close(): void {
    for (const program of this.#troublemakers) program.kill()
    for (const name of this.#machineNames())
      shell(`ip link delete ${name}; ip netns delete ${name}`)
    for (const part of ['out', 'near', 'far']) shell(`ip link delete ${this.#name}-${part}`)
  }

  /** A pause is a tiny rate. A datagram wakes the queue afterwards. */
  async #pause(): Promise<void> {
    const tc = this.#start(['tc', '-force', '-batch', '-'])
    const waker = this.#start(this.on(ROBOT, [process.execPath, '-e', WAKE]))
    const change = (limit: string): void => {
      if (!tc.killed) tc.stdin?.write(`qdisc change dev ${this.#name}-out root ${limit}\n`)
    }
    while (!tc.killed) {
      await sleep(PAUSE_GAP_MS * (1 + 2 * Math.random()))
      change('tbf rate 8kbit burst 2k limit 400k')
      await sleep(PAUSE_MS)
      change(this.#limit)
      if (!waker.killed) waker.stdin?.write('\n')
    }
  }

  #upload(): void {
    this.#start(this.on(ROBOT + 1, [process.execPath, '-e', DOWNLOAD]))
    this.#start(this.on(ROBOT, [process.execPath, '-e', UPLOAD]))
  }

  #start([file, ...words]: readonly string[]): ChildProcess {
    const program = spawn(file as string, words, { stdio: ['pipe', 'ignore', 'inherit'] })
    this.#troublemakers.push(program)
    return program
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
