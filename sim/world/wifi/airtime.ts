// Adds up the airtime of one access point, by node and by purpose.

const PURPOSES = ['accessPoint', 'beacons', 'datagrams', 'heartbeats', 'messages'] as const

/**
 * What airtime is used for. `accessPoint`: its own beacons. `beacons`: those of nodes. `datagrams`:
 * all other UDP. `heartbeats`: pings and their answers. `messages`: all other TCP, and heartbeats
 * that are encrypted.
 */
export type AirtimePurpose = 'accessPoint' | 'beacons' | 'datagrams' | 'heartbeats' | 'messages'

/**
 * A share of the time, from 0 to 1. It includes the gaps between frames, so 1 means a saturated
 * channel.
 */
export interface AirtimeShare {
  /** The share of the whole measurement. */
  readonly mean: number
  /** The share in the busiest second. */
  readonly peak: number
}

/** How much of the WiFi airtime of a subnet was used. */
export interface Airtime extends AirtimeShare {
  /** The name of the subnet. */
  readonly subnet: string
  /** The virtual time that was measured. */
  readonly ms: number
  /** The mean share of time with a frame in the air, without the gaps. */
  readonly busy: number
  /** Packets that found their queue full. */
  readonly droppedPackets: number
  /**
   * The airtime by the name of the sending node, or of the machine for createHost(). It includes
   * forwarding by the access point, and TCP ACKs.
   */
  readonly byNode: Readonly<Record<string, AirtimeShare>>
  /** The same airtime by its purpose. */
  readonly byPurpose: Readonly<Record<AirtimePurpose, AirtimeShare>>
}

const SECOND_US = 1_000_000

/** A sum of airtime, and its busiest second. */
class AirtimeSum {
  #totalUs = 0
  #second = 0
  #secondUs = 0
  #peakUs = 0

  add(second: number, us: number): void {
    if (second > this.#second) {
      this.#second = second
      this.#secondUs = 0
    }
    this.#totalUs += us
    this.#secondUs += us
    this.#peakUs = Math.max(this.#peakUs, this.#secondUs)
  }

  over(spanUs: number): AirtimeShare {
    const mean = shareOf(this.#totalUs, spanUs)
    return { mean, peak: Math.max(mean, shareOf(this.#peakUs, SECOND_US)) }
  }
}

/** Measures airtime over one period. Each frame is attributed to the time at which it begins. */
export class AirtimeMeter {
  busyUs = 0
  droppedPackets = 0
  readonly #sinceUs: number
  readonly #all = new AirtimeSum()
  readonly #byNode = new Map<string, AirtimeSum>()
  readonly #byPurpose = new Map(PURPOSES.map((purpose) => [purpose, new AirtimeSum()]))

  constructor(sinceUs: number) {
    this.#sinceUs = sinceUs
  }

  /** @param use `node` is undefined for the access point itself. */
  add(
    atUs: number,
    us: number,
    { node, purpose }: { readonly node: string | undefined; readonly purpose: AirtimePurpose },
  ): void {
    const second = Math.floor((atUs - this.#sinceUs) / SECOND_US)
    this.#all.add(second, us)
    this.#byPurpose.get(purpose)?.add(second, us)
    if (node === undefined) return
    if (!this.#byNode.has(node)) this.#byNode.set(node, new AirtimeSum())
    this.#byNode.get(node)?.add(second, us)
  }

  read(nowUs: number): Omit<Airtime, 'subnet'> {
    const spanUs = nowUs - this.#sinceUs
    const sharesOf = (sums: ReadonlyMap<string, AirtimeSum>) =>
      Object.fromEntries([...sums].map(([name, sum]) => [name, sum.over(spanUs)]))
    return {
      ms: spanUs / 1_000,
      ...this.#all.over(spanUs),
      busy: shareOf(this.busyUs, spanUs),
      droppedPackets: this.droppedPackets,
      byNode: sharesOf(this.#byNode),
      byPurpose: sharesOf(this.#byPurpose) as Airtime['byPurpose'],
    }
  }
}

/** The last frame may reach beyond the end of the span. */
function shareOf(us: number, spanUs: number): number {
  return spanUs === 0 ? 0 : Math.min(1, us / spanUs)
}
