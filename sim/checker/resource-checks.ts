// Checks how much nodes dial, send and keep in memory, and that a stopped node keeps nothing. (I12,
// I13, I17)

import type { ExitCause } from '../../protocol/peers/peer/peer-record.ts'
import type {
  ConnectionRecord,
  DatagramRecord,
  HistoryObserver,
  MessageRecord,
  OctetsRecord,
  SimulatedNode,
} from '../world/history.ts'
import type { CheckedNode, CheckedNodes } from './checked-nodes.ts'
import type { Report } from './findings.ts'

/**
 * Limit on a node's concurrent dials: the default `dialsMax` for peers that have sent a HELLO, plus
 * as many for all other peers.
 */
const DIALLING_MAX = 64
/** A node may dial one endpoint at most DIALS_MAX times per PERIOD_MS. */
const PERIOD_MS = 10_000
const DIALS_MAX = 40
/**
 * Limit on the number of distinct counters in a node. It also holds in hostile runs: other programs
 * must not be able to add counters.
 */
const COUNTERS_MAX = 128
/**
 * How long nodes try to reconnect to a peer after its exit: `expiredTimeoutMs`, and some time to
 * notice the exit.
 */
const SEARCH_MS = 33_000
/** The interval of beacons without faults, and by how many beacons the count may deviate. */
const BEACON_MS = 1_000
const BEACONS_TOLERANCE = 2
/**
 * The bytes that nodes may send to each peer while idle: a ping and its answer, which TCP may
 * split.
 */
const QUIET_BYTES_PER_SECOND = 50
const MESSAGE_BYTES = 20

/** The dials of one node. */
interface DialCounts {
  /** Connections that are being made. */
  readonly open: Set<number>
  periodAt: number
  /** Dials to each endpoint in this period. */
  readonly counts: Map<string, number>
}

/**
 * The traffic of one node during the quiet time: the period without faults in which applications
 * are idle.
 */
class QuietWork {
  /** Beacons to each broadcast address. */
  readonly beacons = new Map<string, number>()
  connectionCount = 0
  bytes = 0
}

/** Checks what nodes do and keep. */
export class LimitChecks {
  readonly #clock: { readonly now: number }
  readonly #nodes: CheckedNodes
  readonly #driftPpm: number
  readonly #report: Report
  readonly #dials = new Map<SimulatedNode, DialCounts>()
  #quiet = new Map<SimulatedNode, QuietWork>()
  #quietAt = 0

  constructor(
    run: { readonly clock: { readonly now: number }; readonly nodes: CheckedNodes },
    { driftPpm }: { readonly driftPpm: number },
    report: Report,
  ) {
    this.#clock = run.clock
    this.#nodes = run.nodes
    this.#driftPpm = driftPpm
    this.#report = report
  }

  /** Checks a node that has stopped. */
  stop(node: CheckedNode): void {
    // A collector keeps its connections open for the last records of the other nodes.
    if (node.simulated.logPort !== undefined) return
    const left = Object.entries(node.simulated.holds).filter(([, count]) => count > 0)
    if (left.length === 0) return
    const seen = left.map(([what, count]) => `${count} ${what}`).join(', ')
    this.#report('I17', { node, expected: 'nothing left after stop()', seen })
  }

  connection({ type, connection, node: simulated, reason }: ConnectionRecord): void {
    const node = this.#nodes.get(simulated)
    if (node === undefined || type === 'accepted' || type === 'delayed') return

    const dials = this.#dialsOf(simulated)
    if (type !== 'dialled') {
      dials.open.delete(connection)
      // The system refused this dial, so nothing was sent.
      if (reason.startsWith('connect EMFILE ')) this.#count(dials, reason.slice(15), -1)
      return
    }

    dials.open.add(connection)
    const { size } = dials.open
    if (size > DIALLING_MAX) {
      this.#report('I13', {
        node,
        expected: `at most ${DIALLING_MAX} dials at once`,
        seen: `${size}`,
      })
    }

    // The limit per endpoint does not apply in hostile runs, because hostile programs invent many
    // nodes at one endpoint.
    const count = this.#count(dials, reason, 1)
    if (count <= DIALS_MAX || this.#nodes.isHostile) return
    const expected = `at most ${DIALS_MAX} dials to ${reason} in ${PERIOD_MS} ms`
    this.#report('I13', { node, expected, seen: `${count}` })
  }

  /**
   * Begins the quiet time: there are no faults, and applications do nothing.
   * @returns an observer that counts the work of nodes.
   */
  beginQuiet(): HistoryObserver {
    this.#quiet = new Map()
    this.#quietAt = this.#clock.now
    const write = ({ type, sender, receiver }: MessageRecord | OctetsRecord, bytes: number) => {
      if (type === 'written' && receiver?.logPort === undefined)
        this.#quietOf(sender).bytes += bytes
    }
    return {
      datagram: ({ type, sender, to }: DatagramRecord) => {
        if (type !== 'sent') return
        const { beacons } = this.#quietOf(sender)
        beacons.set(to.address, 1 + (beacons.get(to.address) ?? 0))
      },
      octets: (record) => write(record, record.bytes.length),
      message: (record) => write(record, MESSAGE_BYTES),
      connection: ({ type, node, other }) => {
        if (type !== 'opened' || other?.logPort !== undefined) return
        // Allow reconnects to a lost peer. They may start this late if TCP delayed the last data of
        // a killed peer (harmony.md 6.3).
        const isSeeking = this.#searchesOf(this.#nodes.get(node)).includes('link')
        if (!isSeeking) this.#quietOf(node).connectionCount++
      },
    }
  }

  /** Ends the quiet time and checks what nodes did in it. */
  checkQuiet(): void {
    for (const node of this.#nodes) {
      if (!node.isAwake) continue
      this.#checkKept(node)
      if (!this.#nodes.isHostile) this.#checkWork(node)
    }
    for (const simulated of this.#dials.keys()) {
      if (simulated.state === 'crashed') this.#dials.delete(simulated)
    }
  }

  /** Checks that nodes keep no data about peers and connections that no longer exist. */
  #checkKept(node: CheckedNode): void {
    const { simulated, sessions } = node
    if (simulated.lyre === undefined) return
    const { peers, connections, dials, arrivals, counters, log } = simulated.lyre.diagnostics()
    const check = (what: string, count: number, max: number) => {
      if (count <= max) return
      this.#report('I12', { node, expected: `at most ${max} ${what}`, seen: `${count}` })
    }
    check('counters', Object.keys(counters).length, COUNTERS_MAX)
    if (this.#nodes.isHostile) return
    const searchCount = this.#searchesOf(node).length
    const peersMax = sessions.size + searchCount
    check('peers', peers.length, peersMax)
    check('connections to them', connections, 2 * peersMax)
    check('dials', dials, searchCount)
    check('connections without a HELLO', arrivals, 0)
    // Count sockets only if logging is off, because logs use additional connections.
    if (log.level === 'off' && simulated.logPort === undefined) {
      check('sockets to them', simulated.holds.connections, 2 * peersMax)
    }
  }

  /** The exit causes of the former peers that a node may still be trying to reconnect to. */
  #searchesOf(node: CheckedNode | undefined): ExitCause[] {
    const since = this.#clock.now - SEARCH_MS
    return [...(node?.exits ?? [])]
      .filter(([uuid, { at }]) => at > since && !node?.sessions.has(uuid))
      .map(([, { cause }]) => cause)
  }

  /** Checks that nodes that know each other send beacons and little else. */
  #checkWork(node: CheckedNode): void {
    const { beacons, connectionCount, bytes } = this.#quietOf(node.simulated)
    const seconds = (this.#clock.now - this.#quietAt) / 1_000
    const complain = (expected: string, seen: string) =>
      this.#report('I13', { node, expected: `${expected} in ${seconds} s without faults`, seen })
    const intervals = ((1_000 * seconds) / BEACON_MS) * (1 + this.#driftPpm / 1_000_000)
    for (const [address, count] of beacons) {
      if (Math.abs(count - intervals) <= BEACONS_TOLERANCE) continue
      complain(`${Math.round(intervals)} beacons`, `${count} to ${address}`)
    }
    if (connectionCount > 0) complain('no new connection', `${connectionCount}`)
    const bytesMax = QUIET_BYTES_PER_SECOND * seconds * node.sessions.size
    if (bytes > bytesMax) complain(`at most ${bytesMax} bytes`, `${bytes}`)
  }

  #count({ counts }: DialCounts, endpoint: string, by: number): number {
    const count = (counts.get(endpoint) ?? 0) + by
    counts.set(endpoint, count)
    return count
  }

  #dialsOf(node: SimulatedNode): DialCounts {
    const { now } = this.#clock
    let dials = this.#dials.get(node)
    if (dials === undefined) {
      dials = { open: new Set(), periodAt: now, counts: new Map() }
      this.#dials.set(node, dials)
    } else if (now - dials.periodAt >= PERIOD_MS) {
      dials.periodAt = now
      dials.counts.clear()
    }
    return dials
  }

  #quietOf(node: SimulatedNode): QuietWork {
    let work = this.#quiet.get(node)
    if (work === undefined) {
      work = new QuietWork()
      this.#quiet.set(node, work)
    }
    return work
  }
}
