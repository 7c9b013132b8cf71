// Discovery by a scan: sends the beacon of the node to each address of its subnets.
// protocol/discovery/scan.ts sets the pace.
// Spec: scan.md.

import { parseEndpoint } from '../../../protocol/base/endpoints.ts'
import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { Scan, type ScanProgress } from '../../../protocol/discovery/scan.ts'
import { SCAN_BITS_MIN, SCAN_PORTS } from '../../../protocol/discovery/scan-ranges.ts'
import { networkOf, prefixOf } from '../../../protocol/discovery/subnets.ts'
import { NetworkError, UsageError } from '../../errors.ts'
import type { Address, DatagramSocket, Host } from '../../host/host.ts'
import type { ChosenInterface, InboxAddress, NodeAddresses } from '../node-addresses.ts'
import type { PeerChange } from '../node-part.ts'
import type { Discovery } from './discovery.ts'
import { isFallback, isSame } from './interfaces.ts'
import { isTooLarge, SCAN_REMEDY } from './scan-limit.ts'

/** The scan of one subnet. */
export interface ScanDiagnostics extends ScanProgress {
  /** The name of the interface. */
  readonly name: string
  /** The subnet, such as `192.168.1.0/24`. */
  readonly network: string
  /** Why the node does not scan there, as a sentence. Null if it does. */
  readonly refusal: string | null
  /** Sent datagrams, including failed attempts. */
  readonly sent: number
  /** The last error. Some systems report one for each absent host. */
  readonly lastError: string | null
}

/** What a scan needs of its node. */
export interface ScanHandlers {
  /** The beacon of this node for an inbox at this port. */
  beacon(inboxPort: number): Uint8Array
  /** A datagram arrived at the socket of a scan. */
  receive(bytes: Uint8Array, from: Address): void
  peerCount(): number
  /** The node has come to a subnet that is too large. */
  refused(reason: string): void
}

/** The scan on one interface. */
interface InterfaceScan extends InboxAddress {
  /** Undefined if the subnet is too large. */
  readonly scan: Scan | undefined
  socket: DatagramSocket | undefined
  sentCount: number
  lastError: string | null
}

/**
 * How many exits are remembered: one for each address of the largest subnet that can be scanned.
 */
const EXITS_MAX = 1_024

/** The scans of one node. */
export class ScanDiscovery implements Discovery {
  readonly #host: Host
  readonly #beaconPort: number
  readonly #handlers: ScanHandlers
  /**
   * When the last peer at each address exited. Kept to initialize the new scan of an interface that
   * comes back.
   */
  readonly #exits = new RecentMap<string, number>(EXITS_MAX)
  #scans: readonly InterfaceScan[] = []
  #isNew = true

  constructor(host: Host, beaconPort: number, handlers: ScanHandlers) {
    this.#host = host
    this.#beaconPort = beaconPort
    this.#handlers = handlers
  }

  /**
   * @throws UsageError at the first call, if the node is on a network and all its subnets are too
   *   large.
   */
  async start({ inboxAddresses: all }: NodeAddresses): Promise<void> {
    const hasIpv4 = all.some(({ chosen }) => chosen.family === 'IPv4')
    const inboxAddresses = all.filter(({ chosen }) =>
      hasIpv4 ? chosen.family === 'IPv4' : !chosen.quiet,
    )
    const meant = inboxAddresses.find(({ chosen }) => !isFallback(chosen))
    if (
      this.#isNew &&
      meant !== undefined &&
      inboxAddresses.every(({ chosen }) => isTooLarge(chosen))
    ) {
      throw new UsageError(`${refusalOf(meant.chosen)}: ${SCAN_REMEDY}`, {
        resource: { type: 'subnet' },
      })
    }
    this.#isNew = false
    const before = this.#scans
    const isAt = (inboxAddress: InboxAddress) => (entry: InterfaceScan) =>
      isSame(entry.chosen, inboxAddress.chosen) && entry.inboxPort === inboxAddress.inboxPort
    this.#scans = inboxAddresses.map(
      (inboxAddress) => before.find(isAt(inboxAddress)) ?? this.#createScan(inboxAddress),
    )
    await close(before.filter((entry) => !this.#scans.includes(entry)))
    for (const entry of this.#scans) {
      if (entry.scan !== undefined) await this.#open(entry)
      else if (!before.includes(entry) && !entry.chosen.loopback) {
        this.#handlers.refused(refusalOf(entry.chosen))
      }
    }
  }

  get isPartial(): boolean {
    return this.#scans.some(({ scan, socket }) => scan !== undefined && socket === undefined)
  }

  async renew(): Promise<void> {
    for (const { scan } of this.#scans) {
      scan?.restart()
      scan?.hurry(this.#host.clock.now())
    }
  }

  async stop(): Promise<void> {
    const entries = this.#scans
    this.#scans = []
    await close(entries)
  }

  handleTimeout(now: number): void {
    for (const entry of this.#scans) {
      const { scan, socket, inboxPort } = entry
      const address = socket && scan?.take(now, this.#handlers.peerCount())
      if (address === undefined) continue
      entry.sentCount++
      socket?.send(this.#handlers.beacon(inboxPort), { address, port: this.#beaconPort })
    }
  }

  pollTimeout(): number {
    let at = Number.POSITIVE_INFINITY
    for (const { scan, socket } of this.#scans) {
      if (scan && socket) at = Math.min(at, scan.pollTimeout(this.#handlers.peerCount()))
    }
    return at
  }

  /** A datagram of another node's scan arrived from this address. */
  handleOtherScan(address: string): void {
    for (const { scan } of this.#scans) scan?.handleOtherScan(address, this.#host.clock.now())
  }

  handlePeer({ type, peer }: PeerChange, now: number): void {
    if (type !== 'enter' && type !== 'exit') return
    const address = parseEndpoint(peer.endpoint)?.host ?? ''
    if (type === 'enter') this.#exits.delete(address)
    else this.#exits.set(address, now)
    for (const { scan } of this.#scans) {
      if (type === 'enter') scan?.handleEnter(address, now, this.#handlers.peerCount())
      else scan?.handleExit(address, now)
    }
  }

  diagnostics(): ScanDiagnostics[] {
    return this.#scans.map(({ chosen, scan, socket, sentCount, lastError }) => ({
      name: chosen.name,
      network: networkOf(chosen),
      refusal: scan === undefined ? refusalOf(chosen) : socket === undefined ? lastError : null,
      ...(scan?.progress ?? { addresses: 0, reached: 0, rounds: 0 }),
      sent: sentCount,
      lastError,
    }))
  }

  #createScan(inboxAddress: InboxAddress): InterfaceScan {
    const { chosen } = inboxAddress
    const shuffleKey = this.#host.random(3).reduce((sum, byte) => 256 * sum + byte, 0)
    const options = { address: chosen.address, bits: prefixOf(chosen), shuffleKey }
    const now = this.#host.clock.now()
    const scan = isTooLarge(chosen) ? undefined : new Scan(options, now)
    for (const [address, at] of this.#exits) scan?.handleExit(address, at)
    scan?.hurry(now)
    return { ...inboxAddress, scan, socket: undefined, sentCount: 0, lastError: null }
  }

  /** Opens a socket at the first free port for scans, unless the interface has one. */
  async #open(entry: InterfaceScan): Promise<void> {
    const { address } = entry.chosen
    const handlers = {
      receive: (bytes: Uint8Array, from: Address) => this.#handlers.receive(bytes, from),
      fail: (error: Error) => {
        entry.lastError = error.message
      },
    }
    for (let port = SCAN_PORTS.from; port <= SCAN_PORTS.to && !entry.socket; port++) {
      try {
        const options = { address, port, shared: false, broadcast: false }
        entry.socket = await this.#host.datagrams.open(options, handlers)
        entry.lastError = null
      } catch (error) {
        if (!(error instanceof NetworkError)) throw error
        entry.lastError = error.message
      }
    }
    // The node may have stopped meanwhile.
    if (!this.#scans.includes(entry)) await close([entry])
  }
}

function refusalOf(chosen: ChosenInterface): string {
  const where = `scan refuses ${networkOf(chosen)} on ${chosen.name}`
  if (chosen.family === 'IPv6') return `${where}, because it works only with IPv4`
  return `${where}, because the subnet is larger than /${SCAN_BITS_MIN} and a scan would load the network for too long`
}

async function close(entries: readonly InterfaceScan[]): Promise<void> {
  const sockets = entries.map(({ socket }) => socket)
  for (const entry of entries) entry.socket = undefined
  await Promise.all(sockets.map((socket) => socket?.close()))
}
