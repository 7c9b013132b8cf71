// A simulated network: real nodes on virtual machines, with a virtual clock and random numbers from
// a seed. Applications use their nodes as on a real network, but time passes only in run() and
// runUntil().

import { checkInteger } from '../src/base/argument-checks.ts'
import { isOn } from '../src/base/boolean-settings.ts'
import { refuseUnknownOptions } from '../src/base/unknown-options.ts'
import { TimeoutError, UsageError } from '../src/errors.ts'
import type { CompleteHost } from '../src/host/host.ts'
import type { Collector, CollectorOptions } from '../src/node/collector/collector.ts'
import type { LyreEvent } from '../src/node/events/events.ts'
import type { Lyre } from '../src/node/lyre.ts'
import type { LyreOptions } from '../src/node/options/options.ts'
import { copyNodeOptions } from '../src/node/options/settings.ts'
import type { NetworkKey } from '../src/node/security/network-key.ts'
import { createDevices, type SimulatedDevices, type SimulatedDevicesOptions } from './devices.ts'
import { NodeCreator } from './node-creator.ts'
import {
  checkOptions,
  microseconds,
  type NodePlace,
  refuseUnknownCallbacks,
  type SimulationOptions,
} from './options.ts'
import { SimulationLoop } from './simulation-loop.ts'
import { drawSimulatedKey } from './world/ciphers.ts'
import { VirtualClock } from './world/clock.ts'
import { volumeOf } from './world/disk/file-system.ts'
import { SimulatedDisk } from './world/disk/simulated-disk.ts'
import {
  type Fault,
  type HistoryObserver,
  HistoryRecorder,
  type SimulatedNode,
} from './world/history.ts'
import { type LinkSettings, resolveLink, WIFI_LINK } from './world/links.ts'
import { type MachineSettings, resolveMachine } from './world/machine-settings-and-clock.ts'
import { type OpenConnection, type SimulatedMachine, SimulatedNetwork } from './world/network.ts'
import { Random } from './world/random.ts'
import type { SimulatedNodeRecord } from './world/simulated-node.ts'
import { forgetStandstill } from './world/standstill.ts'
import type { Airtime } from './world/wifi/airtime.ts'
import { resolveWifi } from './world/wifi/settings.ts'

/** A machine: its name, or a node on it. */
export type MachineOrNode = Lyre | string

/** What has happened in a simulation so far, in numbers. */
export interface Statistics {
  /** Steps of the clock: arrivals, timers and deferred calls. */
  readonly steps: number
  readonly datagrams: number
  readonly connections: number
  /** Records that the digest covers. */
  readonly records: number
}

const STOP_TIMEOUT_MS = 60_000
/** How long stopping nodes can take to send their last records to collectors. */
const LAST_RECORDS_MS = 1_000

/**
 * A simulated network with virtual time. Create nodes with createLyre(), let time pass with run()
 * or runUntil(), and cause faults in between. The same seed, options, program and version of Lyre
 * repeat the run exactly.
 */
export class Simulation {
  readonly seed: number
  readonly fidelity: 'wire' | 'message'
  /**
   * Random numbers for your own program, from the same seed: `simulation.random.fork('my-test')`.
   */
  readonly random: Random
  readonly #clock = new VirtualClock()
  readonly #history = new HistoryRecorder(this.#clock)
  readonly #network: SimulatedNetwork
  readonly #loop = new SimulationLoop(this.#clock)
  readonly #creator: NodeCreator
  readonly #keys: Random

  /** @throws UsageError if an option is wrong. */
  constructor(options: SimulationOptions) {
    checkOptions(options)
    const { seed, fidelity = 'wire', links = {}, routed = true } = options
    const wifi = options.wifi === undefined ? undefined : resolveWifi(options.wifi)
    const random = new Random(seed)
    this.seed = seed
    this.fidelity = fidelity
    this.random = random.fork('application')
    this.#keys = random.fork('network keys')
    this.#network = new SimulatedNetwork({
      clock: this.#clock,
      history: this.#history,
      random: random.fork('network'),
      link: resolveLink(links, wifi && WIFI_LINK),
      routed,
      startMs: options.startMs,
      wifi,
      woke: this.#loop.wake,
    })
    this.#creator = new NodeCreator(this.#network, this.#loop, {
      random: random.fork('nodes'),
      fidelity,
    })
  }

  /**
   * The virtual time since the simulation was created, in milliseconds with microseconds as
   * decimals.
   */
  get now(): number {
    return this.#clock.now
  }

  /** All nodes that have not crashed, in the order of creation. */
  get nodes(): SimulatedNode[] {
    return [...this.#creator.nodes.values()].filter(({ state }) => state !== 'crashed')
  }

  /**
   * The machine, addresses and state of a node.
   * @throws UsageError if another simulation created it.
   */
  node(lyre: Lyre): SimulatedNode {
    return this.#record(lyre)
  }

  /** How much has happened so far. */
  get statistics(): Statistics {
    return {
      steps: this.#clock.stepCount,
      datagrams: this.#network.datagramCount,
      connections: this.#network.connectionCount,
      records: this.#history.trace.count,
    }
  }

  /**
   * How much WiFi airtime was used since the subnet was created, or since the last reset.
   * @param options `subnet`: default: the one with the highest mean. `reset`: whether a new
   *   measurement begins now, on that subnet or else on all.
   * @throws UsageError without the option `wifi`, or if there is no such subnet.
   */
  airtime(options: { readonly subnet?: string; readonly reset?: boolean } = {}): Airtime {
    this.#needWifi('airtime()')
    refuseUnknownOptions('airtime()', options, { subnet: true, reset: true })
    const { subnet, reset = false } = options
    let busiest: Airtime | undefined
    for (const { name, channel } of this.#network.subnets.values()) {
      if (channel === undefined || name !== (subnet ?? name)) continue
      const airtime = { subnet: name, ...channel.measure(isOn(reset)) }
      if (busiest === undefined || airtime.mean > busiest.mean) busiest = airtime
    }
    if (busiest !== undefined) return busiest
    throw new UsageError(`there is no subnet ${subnet ?? 'yet: create a node first'}`)
  }

  /**
   * A SHA-256 hash of the history so far, as 64 hexadecimal digits. Two runs with the same digest
   * were identical.
   */
  digest(): string {
    return this.#history.trace.digest()
  }

  /**
   * Passes the history from now on to an observer.
   * @returns a function that removes the observer.
   */
  observe(observer: HistoryObserver): () => void {
    refuseUnknownCallbacks('observe()', observer, {
      action: true,
      connection: true,
      datagram: true,
      disk: true,
      event: true,
      fault: true,
      getsValueWhispers: true,
      message: true,
      octets: true,
      powerCut: true,
    })
    return this.#history.observe(observer)
  }

  /**
   * Calls `program` after each event of any node, after the handlers of `lyre.on()`. This is much
   * faster than such handlers. Use it for programs that do not await anything.
   * @returns a function that removes `program`.
   */
  react(program: (node: SimulatedNode, event: LyreEvent) => void): () => void {
    this.#creator.programs = [...this.#creator.programs, program]
    return () => {
      this.#creator.programs = this.#creator.programs.filter((other) => other !== program)
    }
  }

  // Nodes.

  /**
   * Creates a node, like createLyre() of `lyre`. Its start() takes no virtual time, so you can
   * await it without run().
   * @throws UsageError if an option is wrong, if the machine exists on another subnet, or after
   *   stop().
   */
  createLyre(options: LyreOptions = {}, place: NodePlace = {}): Lyre {
    // A test awaits start() before it lets time pass.
    const all = { ...copyNodeOptions(options), searchMs: options.searchMs ?? 0 }
    return this.createSearchingLyre(all, place)
  }

  /**
   * Like createLyre(), but with the default search, which takes virtual time.
   * @internal
   */
  createSearchingLyre(options: LyreOptions, place: NodePlace = {}): Lyre {
    return this.#creator.createLyre(options, this.#machineAt(place))
  }

  /**
   * Derives the key of an encrypted network from the seed, like createNetworkKey() of `lyre`. Use
   * it only in simulations, because anyone can compute it.
   */
  async createNetworkKey(): Promise<NetworkKey> {
    return drawSimulatedKey(this.#keys)
  }

  /**
   * Begins a list of devices, like `lyre devices init`. Its keys come from the seed, so use them
   * only in simulations.
   * @throws UsageError if an option is wrong, or if the machine of the owner is a device already.
   */
  createDevices(options: SimulatedDevicesOptions = {}): Promise<SimulatedDevices> {
    return createDevices((machine) => this.disk(machine), this.#keys, options)
  }

  /**
   * Creates a collector of logs, like createCollector() of `lyre`. A crashed collector cannot be
   * restarted: create another one on its machine.
   * @throws UsageError if an option is wrong, if the machine exists on another subnet, or after
   *   stop().
   */
  createCollector(options: CollectorOptions = {}, place: NodePlace = {}): Collector {
    return this.#creator.createCollector(options, this.#machineAt(place))
  }

  /**
   * Gives a test direct access to the network and the disk of a machine, to simulate a program that
   * does not use Lyre. In the history, it is a node without a `lyre`.
   * @throws UsageError if the machine exists on another subnet, or after stop().
   */
  createHost(place: NodePlace = {}): CompleteHost {
    return this.#creator.createHost(this.#machineAt(place)) as CompleteHost
  }

  /**
   * Ends a node without a goodbye. Its pending promises never settle.
   * @param options `by`: `power` (the default): the machine loses power, so its connections end
   *   without FIN or RST, and its disk may lose what was not synced. If other nodes run on the
   *   machine, it stays on for them; cutPower() ends all. `kill`: only the process ends, the system
   *   closes its connections, and the disk keeps all writes.
   */
  crash(lyre: Lyre, options: { readonly by?: 'power' | 'kill' } = {}): void {
    refuseUnknownOptions('crash()', options, { by: true })
    const { by = 'power' } = options
    if (by !== 'power' && by !== 'kill') {
      throw new UsageError(`by has to be power or kill, not ${String(by)}`)
    }
    const record = this.#record(lyre)
    const { process } = record
    if (process.state === 'crashed') throw new UsageError('this node has crashed already')
    this.#fault({ type: 'crash', node: record, by })
    if (by === 'kill') for (const end of [...process.ends]) end.destroy()
    process.vanish()
    if (by === 'power' && process.machine.processes.size === 0) this.#turnOff(process.machine)
    record.isStarted = false
  }

  /**
   * Cuts the power of a machine: all its nodes and hosts crash, if it has any, and its disk may
   * lose what was not synced.
   */
  cutPower(place: MachineOrNode): void {
    const machine = this.#machine(place)
    for (const process of [...machine.processes]) {
      // A collector has no node before its first start.
      const record = process.node as SimulatedNodeRecord | undefined
      if (record !== undefined) this.#fault({ type: 'crash', node: record, by: 'power' })
      process.vanish()
      if (record !== undefined) record.isStarted = false
    }
    this.#turnOff(machine)
  }

  /**
   * The disk of a machine, to look at its files, prepare them, and cause faults. A new name creates
   * the machine, as in createLyre(). Programs use `lyre.disk`.
   */
  disk(place: MachineOrNode): SimulatedDisk {
    const machine =
      typeof place === 'string' ? this.#network.machine(place, undefined) : this.#machine(place)
    const record = (change: string) => this.#history.disk(machine, change)
    return new SimulatedDisk(volumeOf(machine, this.#network), record)
  }

  /**
   * Creates a new node with the options and the machine of one that has crashed or stopped. Call
   * start() on the new one.
   * @param options `keepUuid`: with the same uuid. `keepPort`: with the same mailbox port. Default:
   *   neither.
   */
  restart(
    lyre: Lyre,
    options: { readonly keepUuid?: boolean; readonly keepPort?: boolean } = {},
  ): Lyre {
    refuseUnknownOptions('restart()', options, { keepUuid: true, keepPort: true })
    const record = this.#record(lyre)
    if (record.isStarted) {
      throw new UsageError('this node is running: call crash() or stop() before restart()')
    }
    if (record.logPort !== undefined) {
      throw new UsageError('this node belongs to a collector: call start() of the collector')
    }
    const { machine, state } = record.process
    const { port } = record
    if (state !== 'crashed') record.process.vanish()
    this.#creator.nodes.delete(lyre)
    const mailboxPort = isOn(options.keepPort) && port !== undefined ? { mailboxPort: port } : {}
    const uuid = isOn(options.keepUuid) ? lyre.uuid : undefined
    return this.#creator.createLyre(
      { ...copyNodeOptions(record.options), ...mailboxPort },
      machine,
      uuid,
    )
  }

  /**
   * Pauses a node until resume().
   * @param options `by`: `stop` (the default): only the process pauses, as with SIGSTOP. Arriving
   *   data waits in the buffers of the system. `suspend`: the whole machine sleeps, like a closed
   *   laptop. Arriving datagrams are lost, connections wait, and only the wall clock goes on.
   */
  pause(lyre: Lyre, options: { readonly by?: 'stop' | 'suspend' } = {}): void {
    refuseUnknownOptions('pause()', options, { by: true })
    const { by = 'stop' } = options
    if (by !== 'stop' && by !== 'suspend') {
      throw new UsageError(`by has to be stop or suspend, not ${String(by)}`)
    }
    const node = this.#record(lyre)
    if (node.state !== 'running') throw new UsageError(`this node is ${node.state}`)
    const { machine } = node.process
    if (by === 'suspend') machine.suspend(this.#clock.nowUs)
    for (const other of by === 'suspend' ? this.nodes : [node]) {
      const { process } = other as SimulatedNodeRecord
      if (process.machine !== machine || process.state !== 'running') continue
      this.#fault({ type: 'pause', node: other, isDeaf: by === 'suspend' })
      process.state = 'asleep'
    }
  }

  /** Continues a paused node, or all nodes of its machine if that was suspended. */
  resume(lyre: Lyre): void {
    const node = this.#record(lyre)
    if (node.state !== 'asleep') throw new UsageError(`this node is ${node.state}`)
    const { machine } = node.process
    const wasSuspended = machine.resume(this.#clock.nowUs)
    if (wasSuspended) this.#network.retry()
    for (const other of wasSuspended ? this.nodes : [node]) {
      const { process } = other as SimulatedNodeRecord
      if (process.machine !== machine || process.state !== 'asleep') continue
      this.#fault({ type: 'resume', node: other, isDeaf: wasSuspended })
      this.#clock.after(0, () => {
        if (process.state === 'asleep') process.wake()
      })
    }
  }

  /**
   * Sets the wall clock of a machine forward by `byMs` milliseconds, or back if `byMs` is below 0.
   */
  setWallClock(place: MachineOrNode, byMs: number): void {
    const machine = this.#machine(place)
    if (!Number.isFinite(byMs)) throw new UsageError(`byMs has to be a number, not ${byMs}`)
    machine.clock.wrongMs += byMs
    this.#fault({ type: 'wall', machine: machine.name, byMs })
  }

  /**
   * Changes the address of a node's machine, as DHCP or another network does. The node notices it
   * within some seconds.
   * @param address an address on one of the subnets. Default: a free one on the same subnet.
   * @param options `from`: the address to replace, if the machine has several. Default: the first.
   *   `reset`: whether both sides of existing connections get an error. Default: false: these
   *   connections just go silent.
   * @returns the new address.
   */
  moveTo(
    lyre: Lyre,
    address?: string,
    options: { readonly reset?: boolean; readonly from?: string } = {},
  ): string {
    refuseUnknownOptions('moveTo()', options, { reset: true, from: true })
    const { reset = false, from: which } = options
    const node = this.#record(lyre)
    const { machine } = node.process
    const card = machine.cards.find((one) => which === undefined || one.address === which)
    if (card === undefined) throw new UsageError(`${machine.name} has no address ${which}`)
    const { address: from } = card
    const to = address ?? this.#network.freeAddress(card.subnet.name)
    const ends = [...machine.processes].flatMap((process) => {
      return [...process.ends].filter((end) => end.usesCard(card))
    })
    this.#network.move(machine, card, to)
    this.#fault({ type: 'move', node, from, to })
    if (isOn(reset)) for (const end of ends) end.reset()
    return to
  }

  /**
   * Unplugs the cable between a machine and a subnet. The machine loses its address there until
   * plug(), and its connections wait.
   * @param subnet default: the first one of the machine.
   * @throws UsageError if the machine is not on that subnet.
   */
  unplug(place: MachineOrNode, subnet?: string): void {
    this.#plug(place, subnet, false)
  }

  /** Plugs the cable in again. The machine gets its address back. */
  plug(place: MachineOrNode, subnet?: string): void {
    this.#plug(place, subnet, true)
  }

  /**
   * Creates a subnet that is smaller than the usual /16, as the option `scan` needs. Call it before
   * creating nodes on that subnet.
   * @param options `bits`: the length of its prefix, 16 to 30.
   * @throws UsageError if `bits` is wrong, or if the subnet exists.
   */
  createSubnet(name: string, options: { readonly bits: number }): void {
    refuseUnknownOptions('createSubnet()', options, { bits: true })
    this.#network.createSubnet(name, checkInteger('bits', options.bits, { min: 16, max: 30 }))
  }

  /**
   * Turns the switch of a subnet off or on. While it is off, nothing gets through, but all machines
   * keep their addresses.
   */
  switch(subnet: string, isUp: boolean): void {
    const known = this.#network.subnets.get(subnet)
    if (known === undefined) throw new UsageError(`there is no subnet ${subnet}`)
    this.#network.switch(known, isUp)
    this.#fault({ type: 'switch', subnet, index: known.index, isUp })
  }

  /**
   * Changes the settings of a machine. Settings that you leave out return to their defaults. Timers
   * that are already set do not change.
   * @throws UsageError if a setting is wrong.
   */
  setMachine(place: MachineOrNode, settings: Partial<MachineSettings>): void {
    const machine = this.#machine(place)
    const resolved = resolveMachine(settings)
    if (resolved.wifiRateMbps !== 0) this.#needWifi('wifiRateMbps')
    machine.set(resolved, this.#clock.nowUs)
    this.#fault({ type: 'machine', machine: machine.name, settings })
  }

  // The network.

  /**
   * Splits the network: machines on different sides cannot reach each other. Datagrams are lost,
   * and connections wait. Machines on no side reach all others. If you pass one side, it is cut off
   * from all other machines. Several partitions can exist at the same time.
   * @param options `oneWay`: only data from an earlier side to a later one is lost. Default: false.
   * @returns a function that ends this partition. heal() ends all.
   */
  partition(
    sides: readonly (readonly MachineOrNode[])[],
    options: { readonly oneWay?: boolean } = {},
  ): () => void {
    refuseUnknownOptions('partition()', options, { oneWay: true })
    const oneWay = isOn(options.oneWay)
    if (!Array.isArray(sides) || sides.length === 0) {
      throw new UsageError('pass at least one side, such as partition([[ada, bob], [eve]])')
    }
    const numbers = new Map<number, number>()
    const names = sides.map((side, number) =>
      side.map((place: MachineOrNode) => {
        const machine = this.#machine(place)
        numbers.set(machine.index, number)
        return machine.name
      }),
    )
    const partition = { sides: numbers, rest: sides.length === 1 ? 1 : undefined, oneWay }
    this.#network.addPartition(partition)
    this.#fault({ type: 'partition', sides: names, oneWay })
    return () => {
      if (this.#network.removePartition(partition)) this.#fault({ type: 'heal', sides: names })
    }
  }

  /**
   * Ends all partitions. Connections continue at the next TCP retransmission, so the longer the
   * partition, the later.
   */
  heal(): void {
    this.#fault({ type: 'heal' })
    this.#network.heal()
  }

  /**
   * Changes the links between all machines, except those of setLink(). Settings that you leave out
   * return to their defaults.
   */
  setLinks(settings: Partial<LinkSettings>): void {
    this.#network.setLink(resolveLink(settings, this.#network.wifi && WIFI_LINK))
    this.#fault({ type: 'links', from: '', to: '', settings })
  }

  /**
   * Changes the link between two machines. Settings that you leave out are as in setLinks().
   * @param settings undefined removes the special link again.
   * @param options `oneWay`: only from the first machine to the second. Default: false.
   */
  setLink(
    from: MachineOrNode,
    to: MachineOrNode,
    settings: Partial<LinkSettings> | undefined,
    options: { readonly oneWay?: boolean } = {},
  ): void {
    refuseUnknownOptions('setLink()', options, { oneWay: true })
    const [one, other] = this.#pair(from, to)
    const link = settings && resolveLink(settings, this.#network.link)
    this.#network.setPath(one, other, link)
    if (!isOn(options.oneWay)) this.#network.setPath(other, one, link)
    this.#fault({ type: 'links', from: one.name, to: other.name, settings: settings ?? {} })
  }

  /**
   * Delays all data of connections between two machines. It arrives in order after `ms`
   * milliseconds. Datagrams are not delayed.
   * @param options `oneWay`: only from the first machine to the second. Default: false.
   */
  stall(
    from: MachineOrNode,
    to: MachineOrNode,
    options: { readonly ms: number; readonly oneWay?: boolean },
  ): void {
    refuseUnknownOptions('stall()', options, { ms: true, oneWay: true })
    const { ms } = options
    const oneWay = isOn(options.oneWay)
    const [one, other] = this.#pair(from, to)
    const untilUs = this.#clock.nowUs + microseconds('ms', ms)
    const ways = oneWay ? [[one, other] as const] : [[one, other] as const, [other, one] as const]
    for (const [a, b] of ways) {
      const path = this.#network.path(a, b)
      path.stalledUntilUs = Math.max(path.stalledUntilUs, untilUs)
    }
    this.#fault({ type: 'stall', from: one.name, to: other.name, untilAt: untilUs / 1_000 })
  }

  /**
   * Breaks all connections between two machines. Both sides get an error, and data on its way is
   * lost.
   * @param options `afterBytes`: each connection breaks only after this many more bytes from the
   *   first machine to the second. Default: 0.
   */
  reset(
    from: MachineOrNode,
    to: MachineOrNode,
    options: { readonly afterBytes?: number } = {},
  ): void {
    refuseUnknownOptions('reset()', options, { afterBytes: true })
    const { afterBytes = 0 } = options
    const [one, other] = this.#pair(from, to)
    checkInteger('afterBytes', afterBytes, { min: 0 })
    this.#fault({ type: 'reset', from: one.name, to: other.name })
    const ends: OpenConnection[] = []
    for (const { ends: all } of one.processes) {
      for (const end of all) if (end.path.to === other.index) ends.push(end)
    }
    for (const end of ends) end.reset(afterBytes)
  }

  // Time.

  /**
   * Lets `ms` milliseconds of virtual time pass. Handlers, `await` and `for await` of your program
   * run in between.
   * @throws any error that a handler throws; UsageError if run() or runUntil() is already running.
   */
  async run(ms: number): Promise<void> {
    await this.#loop.run(this.#clock.nowUs + microseconds('ms', ms))
  }

  /**
   * Lets virtual time pass until a promise settles.
   * @returns the value of the promise.
   * @throws TimeoutError after `timeoutMs` of virtual time, by default 60,000; the error of the
   *   promise; and the errors of run().
   */
  async runUntil<Result>(
    promise: PromiseLike<Result>,
    options?: { readonly timeoutMs?: number },
  ): Promise<Result>
  /**
   * Lets virtual time pass until a condition is true. The simulation checks it each time before the
   * clock advances.
   * @throws TimeoutError after `timeoutMs` of virtual time, by default 60,000; and the errors of
   *   run().
   */
  async runUntil(
    condition: () => boolean,
    options?: { readonly timeoutMs?: number },
  ): Promise<undefined>
  /** Lets virtual time pass until a condition is true or a promise settles. */
  async runUntil<Result>(
    condition: (() => boolean) | PromiseLike<Result>,
    options?: { readonly timeoutMs?: number },
  ): Promise<Result | undefined>
  async runUntil<Result>(
    condition: (() => boolean) | PromiseLike<Result>,
    options: { readonly timeoutMs?: number } = {},
  ): Promise<Result | undefined> {
    refuseUnknownOptions('runUntil()', options, { timeoutMs: true })
    const { timeoutMs = 60_000 } = options
    const endUs = this.#clock.nowUs + microseconds('timeoutMs', timeoutMs)
    const late = () => new TimeoutError(`runUntil() waited for ${timeoutMs} ms of virtual time`)

    if (typeof condition === 'function') {
      const isDone = (): boolean => {
        const result = condition()
        if (typeof Object(result).then !== 'function') return result
        throw new UsageError(
          'the condition of runUntil() returned a promise, which would always count as true: return a boolean, or pass the promise itself',
        )
      }
      if (!(await this.#loop.run(endUs, isDone))) throw late()
      return undefined
    }

    let isSettled = false
    const settle = () => {
      isSettled = true
    }
    condition.then(settle, settle)
    if (!(await this.#loop.run(endUs, () => isSettled))) throw late()
    return condition
  }

  /**
   * Resolves after `ms` milliseconds of virtual time, which pass only during run() or runUntil().
   */
  sleep(ms: number): Promise<void> {
    const delayUs = microseconds('ms', ms)
    return new Promise((resolve) => {
      this.#clock.after(delayUs, () => {
        this.#loop.wake()
        resolve()
      })
    })
  }

  /**
   * Calls `callback` after `ms` milliseconds of virtual time. You can also pass the arguments in
   * the order of `setTimeout`.
   * @returns a function that cancels the call.
   * @throws UsageError if an argument is wrong.
   */
  schedule(ms: number, callback: () => void): () => void
  schedule(callback: () => void, ms: number): () => void
  schedule(one: number | (() => void), other: number | (() => void)): () => void {
    const [ms, callback] = typeof one === 'function' ? [other, one] : [one, other]
    if (typeof callback !== 'function') throw new UsageError('schedule() needs a callback')
    const timer = this.#clock.after(microseconds('ms', ms), () => {
      callback()
      this.#loop.wake()
    })
    return () => this.#clock.set(timer, Number.POSITIVE_INFINITY)
  }

  /**
   * Stops all nodes and collectors, and lets the virtual time pass that this takes. The simulation
   * cannot be used again.
   */
  async stop(): Promise<void> {
    if (this.#creator.isStopped) return
    this.#creator.isStopped = true
    const running = [...this.#creator.nodes].filter(
      ([, { state, logPort }]) => state === 'running' && logPort === undefined,
    )
    const collectors = [...this.#creator.collectors].filter(([, { state }]) => state === 'running')
    const lingerMs = collectors.length > 0 ? LAST_RECORDS_MS : 0
    const stops = Promise.all(running.map(([lyre]) => lyre.stop({ lingerMs })))
    try {
      await this.runUntil(stops, { timeoutMs: STOP_TIMEOUT_MS })
      if (collectors.length === 0) return
      const ends = Promise.all(collectors.map(([collector]) => collector.stop()))
      await this.runUntil(ends, { timeoutMs: STOP_TIMEOUT_MS })
    } finally {
      const records = [...this.#creator.nodes.values()].map(({ process }) => process)
      for (const process of [...records, ...this.#creator.collectors.values()]) {
        if (process.state !== 'crashed') process.vanish()
      }
      forgetStandstill()
    }
  }

  /** Calls stop() at the end of the block: `await using simulation = new Simulation({ seed })`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop()
  }

  #needWifi(what: string): void {
    if (this.#network.wifi !== undefined) return
    throw new UsageError(`${what} needs a WiFi: new Simulation({ seed, wifi: { standard: 'n' } })`)
  }

  #record(lyre: Lyre): SimulatedNodeRecord {
    const record = this.#creator.nodes.get(lyre)
    if (record === undefined)
      throw new UsageError(
        'this simulation does not have this node: restart() replaced it, or another simulation created it',
      )
    return record
  }

  #machine(place: MachineOrNode): SimulatedMachine {
    if (typeof place !== 'string') return this.#record(place).process.machine
    const machine = this.#network.known(place)
    if (machine === undefined) throw new UsageError(`there is no machine ${place}`)
    return machine
  }

  #machineAt(place: NodePlace): SimulatedMachine {
    refuseUnknownOptions('place', place, { machine: true, subnet: true })
    return this.#network.machine(place.machine, place.subnet)
  }

  #turnOff(machine: SimulatedMachine): void {
    machine.isOn = false
    machine.clock.cutPower()
    this.#history.powerCut(machine, volumeOf(machine, this.#network).cutPower())
  }

  #plug(place: MachineOrNode, subnet: string | undefined, isUp: boolean): void {
    const machine = this.#machine(place)
    const card = machine.cards.find(
      (one) => subnet === undefined || one.subnet === this.#network.subnets.get(subnet),
    )
    if (card === undefined) throw new UsageError(`${machine.name} is not on subnet ${subnet}`)
    if (!this.#network.plug(machine, card, isUp)) return
    const { name, index } = card.subnet
    this.#fault({ type: 'cable', machine: machine.name, subnet: name, index, isUp })
  }

  #pair(from: MachineOrNode, to: MachineOrNode): [SimulatedMachine, SimulatedMachine] {
    const pair: [SimulatedMachine, SimulatedMachine] = [this.#machine(from), this.#machine(to)]
    if (pair[0] === pair[1]) throw new UsageError(`pass two machines: both are ${pair[0].name}`)
    return pair
  }

  #fault(fault: Fault): void {
    this.#history.fault(fault)
  }
}
