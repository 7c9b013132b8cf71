// Tracks the known endpoints of a peer, and chooses the one for its next dial. Callers only report
// discoveries and dial results.
// Spec: harmony.md 2.6, 4.4, 5.5, 5.7, 5.12 and 5.15.

import { quotaKeyOf } from '../../base/addresses.ts'
import { formatEndpoint, parseEndpoint } from '../../base/endpoints.ts'
import { NEVER } from '../../base/time.ts'

/**
 * How many alternative endpoints are kept per peer: enough for a node on four networks with IPv4
 * and IPv6.
 */
const OTHER_ENDPOINTS_MAX = 7
/**
 * If a peer's beacons come only from alternative endpoints for this long, it has probably left the
 * endpoint that we dial.
 */
const ELSEWHERE_MS = 2_500
/** Minimum time between two probes that are caused by beacons from another endpoint. */
const ELSEWHERE_PAUSE_MS = 30_000
/** A peer is missing after this many dials that did not find it. */
const ABSENT_MAX = 2

/**
 * What happened at the endpoint of a peer. `failed`: a dial failed. `absent`: the machine answers,
 * but the peer does not listen there. `forgotten`: the peer does not know the session. `taken`:
 * another peer has the endpoint. `unanswered`: our connection got no answer. `moved`: the peer is
 * known to be where it was reported last.
 */
export type Outcome = 'failed' | 'absent' | 'forgotten' | 'taken' | 'unanswered' | 'moved'

/** The endpoints of one peer. */
export class AddressBook {
  #endpoint: string
  /** Other endpoints at which the peer was reported. The first is tried next. */
  #others: string[] | undefined = undefined
  #reportedBy: string
  #reporterKey: string
  /** When the last beacon arrived from the endpoint that we dial. */
  #hereAt: number
  /** When beacons from another endpoint last caused a probe of the peer. */
  #probedAt = -NEVER
  /**
   * The endpoint at which our last successful dial reached the peer. The empty string if the peer
   * has moved since.
   */
  #reached: string | undefined = undefined
  /** The endpoint in the peer's HELLO. It stands in for #reached until a dial succeeds. */
  #announced: string | undefined = undefined
  /** How many dials did not find the peer since the last success. */
  #absentCount = 0
  /** When the first of the dials counted in #absentCount failed. */
  #absentAt = -NEVER
  /**
   * How our dials failed while the peer could connect to us. `refused`: the refusals may come from
   * a firewall, not a closed port.
   */
  #dialFailure: 'none' | 'unanswered' | 'refused' = 'none'
  #hasShared = false
  /**
   * The guessed endpoint of a peer that moved. A reported endpoint on the same host takes
   * precedence.
   */
  #guessed: string | undefined = undefined
  /**
   * The endpoint at which a node with this peer's uuid did not recognize our session. Cleared when
   * we have a connection to it again.
   */
  #denied: string | undefined = undefined

  constructor(endpoint: string, now: number) {
    this.#endpoint = endpoint
    this.#reportedBy = parseEndpoint(endpoint)?.host ?? ''
    this.#reporterKey = quotaKeyOf(this.#reportedBy)
    this.#hereAt = now
  }

  /** The endpoint that this node dials. */
  get endpoint(): string {
    return this.#endpoint
  }

  /**
   * The address from which the peer was reported or, once the peer has connected to us, the remote
   * address of that connection.
   */
  get reportedBy(): string {
    return this.#reportedBy
  }

  /**
   * The key under which `reportedBy` counts toward per-address limits; see quotaKeyOf()
   * (harmony.md 7.10).
   */
  get reporterKey(): string {
    return this.#reporterKey
  }

  /** Whether our dials have failed although the peer could connect to us. */
  get isUndialable(): boolean {
    return this.#dialFailure !== 'none'
  }

  /** Whether a dial has found that the peer does not listen, and none has reached it since. */
  get isAbsent(): boolean {
    return this.#absentCount > 0
  }

  /** Whether we last sent over a connection that the peer dialled. */
  get hasShared(): boolean {
    return this.#hasShared
  }

  /**
   * When a dial first failed to find the peer at its endpoint. Undefined until ABSENT_MAX dials
   * have failed that way.
   */
  get missingSince(): number | undefined {
    return this.#absentCount >= ABSENT_MAX ? this.#absentAt : undefined
  }

  has(endpoint: string): boolean {
    return endpoint === this.#endpoint || this.#others?.includes(endpoint) === true
  }

  /** Whether an endpoint is on the host that reported the peer. */
  isOnReporterHost(endpoint: string): boolean {
    return this.#reportedBy === parseEndpoint(endpoint)?.host
  }

  /** Whether the node at this endpoint has answered that it does not know our session. */
  isDenied(endpoint: string): boolean {
    return endpoint === this.#denied
  }

  // Reports from discovery and from the peer.

  /** Records an endpoint at which the peer was reported, as the next one to try. */
  handleReport(endpoint: string): void {
    if (endpoint === this.#endpoint || endpoint === this.#others?.[0]) return
    const others = this.#others?.filter((other) => other !== endpoint) ?? []
    this.#others = [endpoint, ...others].slice(0, OTHER_ENDPOINTS_MAX)
  }

  /** Records the endpoint in the peer's own HELLO, as the next one to try. */
  handleHello(endpoint: string): void {
    this.#announced = endpoint
    this.handleReport(endpoint)
  }

  /** The peer has shown that it is at the endpoint that we dial. */
  handleHere(now: number): void {
    this.#hereAt = now
  }

  /**
   * A beacon has come from another endpoint.
   * @param heardAt when data of the peer last arrived.
   * @returns whether to probe the peer, because it may have left the endpoint to which we are
   *   connected.
   */
  handleElsewhere(heardAt: number, now: number): boolean {
    const isQuiet = now - Math.max(heardAt, this.#hereAt) >= ELSEWHERE_MS
    const hasPaused = this.#probedAt < this.#hereAt || now - this.#probedAt >= ELSEWHERE_PAUSE_MS
    if (isQuiet && hasPaused) this.#probedAt = now
    return isQuiet && hasPaused
  }

  /**
   * Records the address from which the peer has connected to us.
   * @param isResumed whether the connection resumes a session.
   */
  handleAccepted(address: string, { isResumed = false } = {}): void {
    const previous = this.#reached || this.#endpoint
    if (isResumed && address !== this.#reportedBy && this.isOnReporterHost(previous)) {
      // The peer has moved, so guess its new address with the old port. Another machine may get the
      // old address, and refuse our dials.
      this.#guessed = formatEndpoint(address, parseEndpoint(previous)?.port ?? 0)
      this.handleReport(this.#guessed)
      this.#reached = ''
    }
    this.#reportedBy = address
    this.#reporterKey = quotaKeyOf(address)
  }

  // Results of dials.

  /** A dial has reached the peer. */
  handleReached(): void {
    this.#reached = this.#endpoint
    this.#absentCount = 0
    this.#dialFailure = 'none'
    this.#hasShared = false
    this.#denied = undefined
  }

  /**
   * The endpoint did not lead to the peer. Chooses the next one.
   * @param isPresent whether the peer has entered. If so, an `absent` endpoint is tried twice,
   *   because absence may end the session.
   * @returns whether the peer counts as absent.
   */
  handleOutcome(outcome: Outcome, now: number, { isPresent = false } = {}): boolean {
    // Failures count as absence only at the endpoint where a present peer is known to have been,
    // because anybody can report a false one.
    const isUnverified = isPresent && (this.#reached ?? this.#announced) !== this.#endpoint
    const isMissed =
      outcome === 'forgotten' || (outcome === 'absent' && this.#dialFailure !== 'refused')
    const isAbsent = isMissed && !isUnverified
    if (isAbsent && this.#absentCount++ === 0) this.#absentAt = now
    if (outcome === 'forgotten') this.#denied = this.#endpoint
    if (outcome === 'moved') this.#absentCount = 0
    if (!isAbsent || !isPresent || this.#absentCount >= ABSENT_MAX) this.#rotate()
    return isAbsent
  }

  /** We have closed both connections of a peer that does not answer. */
  handleSilence(now: number): void {
    this.#absentCount = 0
    // A peer that has continued its session from another address needs no time to prove its move.
    if (this.#reached === '' && !this.isOnReporterHost(this.#endpoint)) this.#rotate()
    else this.#leaveIfQuiet(now)
  }

  /**
   * From now on we send over the connection that the peer dialled.
   * @param isNew whether that connection was just accepted.
   */
  handleShared(now: number, { isNew }: { readonly isNew: boolean }): void {
    this.follow(now)
    this.#hasShared = true
    this.#denied = undefined
    if (this.#absentCount > 0 && this.#reached === undefined) this.#dialFailure = 'refused'
    // Reset #dialFailure for a new connection. Otherwise both nodes might share each other's new
    // connection, and so close all of them.
    else if (this.#dialFailure !== 'refused') this.#dialFailure = isNew ? 'none' : 'unanswered'
    this.#absentCount = 0
  }

  /**
   * While we send over the peer's connection, prefers an endpoint on the host that the connection
   * comes from (harmony.md 5.15).
   */
  follow(now: number): void {
    const isOnReporter = this.isOnReporterHost(this.#endpoint)
    if (isOnReporter && this.#endpoint !== this.#guessed) return
    const preferred = this.#others?.find((endpoint) => this.isOnReporterHost(endpoint))
    if (preferred === undefined) {
      if (!isOnReporter) this.#leaveIfQuiet(now)
      return
    }
    this.handleReport(preferred)
    this.#rotate()
  }

  /**
   * Switches to the most recently reported endpoint, unless beacons still come from the current
   * endpoint.
   */
  #leaveIfQuiet(now: number): void {
    if (now - this.#hereAt < ELSEWHERE_MS) return
    this.#hereAt = now
    this.#rotate()
  }

  /**
   * Switches to the most recently reported endpoint. The current endpoint becomes the last choice.
   */
  #rotate(): void {
    const next = this.#others?.shift()
    if (next === undefined) return
    this.#others?.push(this.#endpoint)
    this.#endpoint = next
  }
}
