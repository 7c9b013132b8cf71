// The shared WiFi channel ("air") of one subnet. Its stations and its access point take turns, one
// frame at a time. A packet between stations crosses it twice. No frame is lost in a collision:
// each pays the mean cost of backoff and collisions instead.

import type { ClockEntry, VirtualClock } from '../clock.ts'
import type { MachineSettings } from '../machine-settings-and-clock.ts'
import type { Random } from '../random.ts'
import { type Airtime, AirtimeMeter, type AirtimePurpose } from './airtime.ts'
import { contentionOf } from './contention.ts'
import {
  AGGREGATE_PACKETS_MAX,
  AGGREGATE_US_MAX,
  AGGREGATED_HEADER_BYTES,
  ackUs,
  BEACON_GAP_US,
  frameUs,
  isDsss,
  SIFS_US,
  SLOT_US,
  STANDARDS,
  type Standard,
} from './frame-timing.ts'
import type { WifiSettings } from './settings.ts'

/** How many packets can wait in one queue, as in ns-3. */
const QUEUE_PACKETS_MAX = 500
const ACCESS_POINT = { node: undefined, purpose: 'accessPoint' } as const

/** An IP packet. */
export interface Packet {
  readonly bytes: number
  /**
   * The receiver. `all` for a broadcast, and undefined if the packet goes no further than the
   * access point.
   */
  readonly to: Station | 'all' | undefined
  /** The name of the node to which its airtime is attributed. */
  readonly node: string
  readonly purpose: AirtimePurpose
  arrive(): void
  /** Called if a queue was full. */
  drop(): void
}

/** The properties of a machine that affect its WiFi. */
interface Radio {
  readonly settings: Pick<MachineSettings, 'wifiRateMbps'>
  readonly powerSaveUs: number
}

/** A station or the access point, with the packets that wait for its turn. */
interface Sender {
  /** Undefined for the access point. */
  readonly radio: Radio | undefined
  readonly queue: Packet[]
  /** Whether it sends, or waits for its turn. */
  isActive: boolean
}

/** A machine at an access point. */
export interface Station extends Sender {
  readonly channel: SharedChannel
  readonly radio: Radio
}

/** An access point and its channel. The clock runs it when a frame begins and when it ends. */
export class SharedChannel implements ClockEntry {
  at = Number.POSITIVE_INFINITY
  queuedAt = Number.POSITIVE_INFINITY
  readonly settings: WifiSettings
  readonly #clock: VirtualClock
  readonly #standard: Standard
  readonly #losses: Random
  readonly #hasSleeper: () => boolean
  readonly #stations = new Map<Radio, Station>()
  readonly #accessPoint: Sender = { radio: undefined, queue: [], isActive: false }
  /** Packets that the access point keeps until their receivers wake up. */
  readonly #held = new Map<Station | 'all', Packet[]>()
  /** The active senders in the order of their turns. The first one sends. */
  readonly #turns: Sender[] = []
  /** The packets of the frame that is being transmitted. */
  #frame: Packet[] | undefined
  /** When the next frame begins, or the present one began. */
  #startUs = 0
  /** When the last frame, its acknowledgement and the backoff are over. */
  #freeUs = 0
  #beaconAtUs: number
  #meter: AirtimeMeter

  /** @param world `hasSleeper` tells whether any station saves power. */
  constructor(
    settings: WifiSettings,
    world: { readonly clock: VirtualClock; readonly random: Random; hasSleeper(): boolean },
  ) {
    this.settings = settings
    this.#clock = world.clock
    this.#standard = STANDARDS[settings.standard]
    this.#losses = world.random
    this.#hasSleeper = world.hasSleeper
    this.#beaconAtUs = world.clock.nowUs + BEACON_GAP_US / 2
    this.#meter = new AirtimeMeter(world.clock.nowUs)
  }

  stationOf(radio: Radio): Station {
    const station = this.#stations.get(radio) ?? {
      channel: this,
      radio,
      queue: [],
      isActive: false,
    }
    this.#stations.set(radio, station)
    return station
  }

  /** Whether client isolation blocks packets from the stations of this access point to `to`. */
  isolates(to: Station | 'all' | undefined): boolean {
    return this.settings.isolation && (to === 'all' || to?.channel === this)
  }

  /** Draws whether one station misses a broadcast packet. */
  losesBroadcast(): boolean {
    return this.settings.broadcastLoss > 0 && this.#losses.chance(this.settings.broadcastLoss)
  }

  /** Adds a packet to the queue of its sender. */
  send(sender: Sender, packet: Packet): void {
    if (!this.#admit(sender.queue, packet) || sender.isActive) return
    sender.isActive = true
    if (this.#turns.push(sender) === 1) this.#awaitSilence()
  }

  /**
   * The airtime so far.
   * @param reset whether a new measurement begins.
   */
  measure(reset: boolean): Omit<Airtime, 'subnet'> {
    const { nowUs } = this.#clock
    while (this.#turns.length === 0 && this.#beaconAtUs <= nowUs) this.#sendBeacon()
    const airtime = this.#meter.read(nowUs)
    if (reset) this.#meter = new AirtimeMeter(nowUs)
    return airtime
  }

  run(): void {
    const sender = this.#turns[0] as Sender
    if (this.#frame === undefined) this.#beginFrame(sender)
    else this.#endFrame(sender, this.#frame)
  }

  #admit(queue: Packet[], packet: Packet): boolean {
    if (queue.length < QUEUE_PACKETS_MAX) {
      queue.push(packet)
      return true
    }
    this.#meter.droppedPackets++
    packet.drop()
    return false
  }

  /**
   * Schedules the next frame. Beacons of the access point go first. They are accounted lazily, so
   * an idle channel costs no steps.
   */
  #awaitSilence(): void {
    for (;;) {
      this.#startUs = Math.max(this.#clock.nowUs, this.#freeUs) + this.#standard.waitUs
      if (this.#beaconAtUs > this.#startUs) break
      this.#sendBeacon()
    }
    this.#clock.set(this, Math.ceil(this.#startUs))
  }

  #sendBeacon(): void {
    const { beaconUs } = this.#standard
    const atUs = Math.max(this.#beaconAtUs, this.#freeUs)
    this.#meter.add(atUs, beaconUs, ACCESS_POINT)
    this.#meter.busyUs += beaconUs
    this.#freeUs = atUs + beaconUs
    this.#beaconAtUs += BEACON_GAP_US
  }

  #beginFrame(sender: Sender): void {
    const { headerBytes, preambleUs, rateMbps, rateMbpsMax, waitUs } = this.#standard
    const first = sender.queue.shift() as Packet
    const packets = [first]
    const radio = sender.radio ?? (first.to === 'all' ? undefined : first.to?.radio)
    let dataUs: number
    let answerUs = 0
    if (radio === undefined) {
      dataUs = frameUs(first.bytes + headerBytes, this.settings.basicRateMbps)
    } else {
      const rate = Math.min(radio.settings.wifiRateMbps || rateMbps, rateMbpsMax)
      dataUs = frameUs(this.#aggregate(packets, sender, rate), rate, preambleUs)
      answerUs = ackUs(packets.length, rate)
    }
    const exchangeUs = dataUs + (answerUs > 0 ? SIFS_US + answerUs : 0)
    const { idleSlots, collisions } = contentionOf(this.#turns.length)
    const heldUs = exchangeUs + idleSlots * SLOT_US + collisions * (waitUs + exchangeUs)
    const usPerByte = (waitUs + heldUs) / packets.reduce((sum, { bytes }) => sum + bytes, 0)
    for (const packet of packets) this.#meter.add(this.#startUs, usPerByte * packet.bytes, packet)
    this.#meter.busyUs += (1 + collisions) * dataUs + answerUs
    this.#frame = packets
    this.#freeUs = this.#startUs + heldUs
    this.#clock.set(this, Math.ceil(this.#startUs + dataUs))
  }

  /**
   * Moves further packets for the same receiver from the queue into a frame, while they fit.
   * @returns the bytes of the frame.
   */
  #aggregate(packets: Packet[], { queue, radio }: Sender, rateMbps: number): number {
    const { aggregates, headerBytes, preambleUs } = this.#standard
    const first = packets[0] as Packet
    let bytes = first.bytes + AGGREGATED_HEADER_BYTES
    for (let index = 0; aggregates && !isDsss(rateMbps) && index < queue.length; index++) {
      const packet = queue[index] as Packet
      // The access point aggregates only packets for one receiver. A station can aggregate all,
      // because it sends them to the access point.
      if (radio === undefined && packet.to !== first.to) continue
      const more = bytes + packet.bytes + AGGREGATED_HEADER_BYTES
      if (packets.length === AGGREGATE_PACKETS_MAX || more > this.settings.aggregateBytesMax) break
      if (frameUs(more, rateMbps, preambleUs) > AGGREGATE_US_MAX) break
      bytes = more
      packets.push(packet)
      queue.splice(index--, 1)
    }
    return packets.length > 1 ? bytes : first.bytes + headerBytes
  }

  #endFrame(sender: Sender, packets: readonly Packet[]): void {
    this.#frame = undefined
    for (const packet of packets) {
      const { to } = packet
      if (sender === this.#accessPoint || to === undefined || this.isolates(to)) packet.arrive()
      else (to === 'all' ? this : to.channel).#forward(packet, to)
    }
    this.#turns.shift()
    sender.isActive = sender.queue.length > 0
    if (sender.isActive) this.#turns.push(sender)
    if (this.#turns.length > 0) this.#awaitSilence()
  }

  /** The access point sends a packet on, at once or when its receivers wake up. */
  #forward(packet: Packet, to: Station | 'all'): void {
    const held = this.#held.get(to)
    const sleepUs = this.#sleepUs(to)
    if (held !== undefined) this.#admit(held, packet)
    else if (sleepUs === 0) this.send(this.#accessPoint, packet)
    else {
      const packets = [packet]
      this.#held.set(to, packets)
      this.#clock.after(sleepUs - (this.#clock.nowUs % sleepUs), () => {
        this.#held.delete(to)
        for (const one of packets) this.send(this.#accessPoint, one)
      })
    }
  }

  /**
   * The interval at which a power-saving receiver wakes up to receive packets. 0 if it is always
   * awake.
   */
  #sleepUs(to: Station | 'all'): number {
    if (to !== 'all') return to.radio.powerSaveUs
    return this.#hasSleeper() ? Math.round(this.settings.dtimMs * 1_000) : 0
  }
}
