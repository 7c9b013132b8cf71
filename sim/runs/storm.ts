// Causes the faults of a run between begin() and end(). Each kind has its own random numbers and its own times.

import type { Simulation } from '../simulation.ts'
import type { LinkSettings } from '../world/links.ts'
import type { Random } from '../world/random.ts'
import type { Faults } from './faults.ts'
import type { NodeSlot, RunNodes } from './run-nodes.ts'

/** The settings of all links: some faults last for the whole run, others only during a storm. */
export function linksOf(faults: Faults, storms: boolean): Partial<LinkSettings> {
  const { latencyMs, jitterMs, chunkBytes, windowBytes, bandwidthBytes } = faults
  const always = { latencyMs, jitterMs, chunkBytes, windowBytes }
  const limited = bandwidthBytes > 0 ? { ...always, bandwidthBytes } : always
  if (!storms) return limited
  const { loss, burstMs, burstGapMs, duplicate, reorder, reorderMs, damage } = faults
  const bursts = burstMs > 0 && burstGapMs > 0 ? { burstMs, burstGapMs } : {}
  return { ...limited, ...bursts, loss, duplicate, reorder, reorderMs, damage }
}

/** Causes the faults of a run. */
export class Storm {
  readonly #simulation: Simulation
  readonly #runNodes: RunNodes
  readonly #faults: Faults
  readonly #random: Random
  #isOn = false
  #ends: (() => void)[] = []
  /** Pairs whose connections will be reset after some more bytes. */
  #armed: [NodeSlot, NodeSlot][] = []
  /** When the last of the faults ends that end by themselves. */
  #stillAt = 0

  constructor(runNodes: RunNodes, faults: Faults, random: Random) {
    this.#simulation = runNodes.simulation
    this.#runNodes = runNodes
    this.#faults = faults
    this.#random = random
    this.#setMachines(false)
  }

  /** Causes faults until end(). */
  begin(): void {
    this.#isOn = true
    const { stallGapMs, resetGapMs, partitionGapMs, pauseGapMs, crashGapMs } = this.#faults
    const { moveGapMs, swizzleGapMs, partitions, crashes } = this.#faults
    this.#simulation.setLinks(linksOf(this.#faults, true))
    this.#setMachines(true)
    this.#deafen()
    this.#stutter()
    this.#again('stall', stallGapMs, (random) => this.#stall(random))
    this.#again('reset', resetGapMs, (random) => this.#reset(random))
    this.#again('partition', partitions.length && partitionGapMs, (random) =>
      this.#partition(random),
    )
    this.#again('swizzle', swizzleGapMs, (random) => this.#swizzle(random))
    this.#again('pause', pauseGapMs, (random) => this.#pause(random))
    this.#again('crash', crashes.length && crashGapMs, (random) => this.#crash(random))
    this.#again('move', moveGapMs, (random) => this.#move(random))
  }

  /**
   * Ends all faults.
   * @returns the time when the last one is over.
   */
  end(): number {
    this.#isOn = false
    for (const end of this.#ends) end()
    this.#ends = []
    for (const [one, other] of this.#armed) this.#simulation.reset(one.lyre, other.lyre)
    this.#armed = []
    const { slots } = this.#runNodes
    for (const slot of slots) this.#runNodes.wake(slot)
    for (const slot of slots) if (slot.state === 'crashed') this.#comeBack(slot)
    this.#simulation.setLinks(linksOf(this.#faults, false))
    this.#setMachines(false)
    this.#simulation.heal()
    return Math.max(this.#stillAt, this.#simulation.now)
  }

  /** Does something repeatedly, with random times in between. */
  #again(name: string, gapMs: number, act: (random: Random) => void): void {
    if (gapMs <= 0) return
    const random = this.#random.fork(`${name} from ${this.#simulation.now}`)
    const wait = () => {
      const alarm = this.#simulation.schedule(1 + random.exponential(gapMs), () => {
        act(random)
        wait()
      })
      this.#ends[index] = alarm
    }
    const index = this.#ends.length
    wait()
  }

  /** Does something later, or at the end of the storm. */
  #later(ms: number, act: () => void): void {
    let isDone = false
    const once = () => {
      if (!isDone) act()
      isDone = true
    }
    const cancel = this.#simulation.schedule(ms, once)
    this.#ends.push(() => {
      cancel()
      once()
    })
  }

  #pair(random: Random): [NodeSlot, NodeSlot] | undefined {
    const [one, other] = random.shuffle(this.#runNodes.slots)
    return one !== undefined && other !== undefined ? [one, other] : undefined
  }

  /** Applies the faults of machines. Wrong clocks last for the whole run. Power saving and missing sockets end with the storm. */
  #setMachines(storms: boolean): void {
    const { driftPpm, powerSaveMs, descriptorsMax } = this.#faults
    if (driftPpm + powerSaveMs + descriptorsMax === 0) return
    const drifts = this.#random.fork('drift')
    const radios = this.#random.fork('power save')
    if (!storms) this.#stillAt = Math.max(this.#stillAt, this.#simulation.now + powerSaveMs)
    for (const { lyre } of this.#runNodes.slots) {
      const drift = drifts.between(-driftPpm, driftPpm)
      const saves = radios.chance(0.5)
      this.#simulation.setMachine(lyre, {
        driftPpm: drift,
        ...(storms && saves && { powerSaveMs }),
        ...(storms && descriptorsMax > 0 && { descriptorsMax }),
      })
    }
  }

  /** Pauses a quarter of the processes repeatedly for a short time. */
  #stutter(): void {
    const { stutterMs, stutterGapMs } = this.#faults
    if (stutterMs <= 0) return
    const { slots } = this.#runNodes
    const some = this.#random.fork('stutter').shuffle(slots)
    for (const { index } of some.slice(0, Math.ceil(slots.length / 4))) {
      this.#again(`stutter of ${index}`, stutterGapMs, (random) => {
        const slot = slots[index] as NodeSlot
        const ms = random.between(Math.min(10, stutterMs), stutterMs)
        this.#sleep(slot, ms)
      })
    }
  }

  #deafen(): void {
    const { deaf } = this.#faults
    if (deaf <= 0) return
    const random = this.#random.fork('deaf')
    for (const from of this.#runNodes.slots) {
      for (const to of this.#runNodes.slots) {
        // Only one direction fails. If both did, the two nodes could not find each other.
        if (from.index >= to.index || !random.chance(deaf)) continue
        const [one, other] = random.chance(0.5) ? [from, to] : [to, from]
        const settings = { ...linksOf(this.#faults, true), broadcast: false }
        this.#simulation.setLink(one.lyre, other.lyre, settings, { oneWay: true })
        this.#ends.push(() =>
          this.#simulation.setLink(one.lyre, other.lyre, undefined, { oneWay: true }),
        )
      }
    }
  }

  #stall(random: Random): void {
    const pair = this.#pair(random)
    const ms = random.between(1, this.#faults.stallMs)
    const oneWay = random.chance(0.5)
    if (pair === undefined) return
    this.#stillAt = Math.max(this.#stillAt, this.#simulation.now + ms)
    this.#simulation.stall(pair[0].lyre, pair[1].lyre, { ms, oneWay })
  }

  #reset(random: Random): void {
    const pair = this.#pair(random)
    const afterBytes = random.chance(0.5) ? random.between(0, this.#faults.resetBytes) : 0
    if (pair === undefined) return
    this.#simulation.reset(pair[0].lyre, pair[1].lyre, { afterBytes })
    // Otherwise, the reset could come during the calm.
    if (afterBytes > 0) this.#armed.push(pair)
  }

  #partition(random: Random): void {
    const { partitions, partitionMs } = this.#faults
    const shape = random.pick(partitions)
    const slots = random.shuffle(this.#runNodes.slots)
    const ms = random.between(Math.ceil(partitionMs / 20), 2 * partitionMs)
    if (slots.length < 2) return
    const half = Math.ceil(slots.length / 2)
    const bridge = shape === 'bridge' ? 1 : 0
    const one =
      shape === 'isolate'
        ? slots.slice(0, 1)
        : shape === 'coin'
          ? slots.filter(() => random.chance(0.5))
          : slots.slice(bridge, half)
    const other = slots.filter((slot, at) => !one.includes(slot) && at >= bridge)
    const sides = [one, other].map((side) => side.map(({ lyre }) => lyre))
    const oneWay = shape === 'oneway' || random.chance(0.2)
    const heal = this.#simulation.partition(sides, { oneWay })
    this.#later(ms, heal)
  }

  /** Cuts some nodes off one by one, and connects them again in another order. */
  #swizzle(random: Random): void {
    const slots = random.shuffle(this.#runNodes.slots)
    const some = slots.slice(0, 1 + random.below(Math.ceil(slots.length / 2)))
    for (const slot of some) {
      const cutMs = random.below(5_000)
      const backMs = 5_000 + random.below(15_000)
      this.#later(cutMs, () => {
        if (!this.#isOn) return
        this.#later(backMs - cutMs, this.#simulation.partition([[slot.lyre]]))
      })
    }
  }

  #pause(random: Random): void {
    const slot = this.#runNodes.pick(random)
    const ms = random.between(100, Math.max(100, this.#faults.pauseMs))
    if (slot !== undefined) this.#sleep(slot, ms)
  }

  /** Pauses a node, unless it is already paused. */
  #sleep(slot: NodeSlot, ms: number): void {
    if (!this.#runNodes.sleep(slot)) return
    const { lyre } = slot
    this.#later(ms, () => {
      if (slot.lyre === lyre) this.#runNodes.wake(slot)
    })
  }

  #crash(random: Random): void {
    const { crashes, downMs } = this.#faults
    const slot = this.#runNodes.pick(random)
    const by = random.pick(crashes)
    const backMs = 1 + random.exponential(Math.max(1, downMs))
    if (slot === undefined) return
    this.#runNodes.crash(slot, by)
    const { lyre } = slot
    this.#later(backMs, () => {
      if (slot.lyre === lyre) this.#comeBack(slot)
    })
  }

  #comeBack(slot: NodeSlot): void {
    const { portReuse: keepPort, sameUuid: keepUuid } = this.#faults
    this.#runNodes.start(slot, { anew: true, keepPort, keepUuid })
  }

  /** Changes an address. The user notices it later and restarts the node. */
  #move(random: Random): void {
    const slot = this.#runNodes.pick(random)
    const noticedMs = random.between(1_000, 20_000)
    const isReset = random.chance(0.5)
    if (slot === undefined) return
    this.#simulation.moveTo(slot.lyre, undefined, { reset: isReset })
    const { lyre } = slot
    this.#later(noticedMs, () => {
      if (slot.lyre !== lyre) return
      this.#runNodes.wake(slot)
      this.#runNodes.stop(slot, 0)
      this.#startAgain(slot)
    })
  }

  #startAgain(slot: NodeSlot): void {
    const { lyre } = slot
    this.#simulation.schedule(1_500, () => {
      if (slot.lyre !== lyre) return
      if (slot.state === 'stopped') this.#runNodes.start(slot, { anew: false })
      else if (slot.state !== 'crashed') this.#startAgain(slot)
    })
  }
}
