// Waits until other nodes confirm that they have stored this node's entries, or have sent their
// stranded (unauthorized) ones.
// Spec: maps.md 6.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { Replica } from '../../../protocol/maps/replica.ts'
import type { ResettableTimer, Waiters, WaitLimits } from '../kit.ts'
import type { MapContext } from './context.ts'
import { MapTimeoutError } from './errors.ts'
import type { ReplicaDriver } from './replica-driver.ts'

/** A holder that could not confirm, or whose answer was lost, is asked again after this time. */
const AGAIN_MS = 2_000
/** A wait is reported as a problem after this time, which is longer than the usual timeout. */
const LONG_MS = 60_000

/** One wait for confirmations. */
interface Round {
  readonly number: number
  readonly beganAt: number
  /** The serial number of this node's last write when the round began. */
  readonly serial: number
  /**
   * The names of the nodes that must confirm. If undefined, the first holder that confirms is
   * enough.
   */
  readonly names: ReadonlySet<string> | undefined
  readonly asked: Set<Uuid>
  /** The names that have confirmed, and may have left since. */
  readonly confirmed: Set<string>
  /** If one holder is enough, the others are asked only when the first one is slow. */
  isSlow: boolean
}

export class MapConfirmations {
  readonly #context: MapContext
  readonly #replica: Replica
  readonly #driver: ReplicaDriver
  readonly #waiters: Waiters
  readonly #timer: ResettableTimer
  readonly #rounds = new Set<Round>()
  #number = 0

  constructor(context: MapContext, replica: Replica, driver: ReplicaDriver, waiters: Waiters) {
    this.#context = context
    this.#replica = replica
    this.#driver = driver
    this.#waiters = waiters
    this.#timer = context.scope.timer(() => {
      for (const round of this.#rounds) {
        round.asked.clear()
        round.isSlow = true
      }
      this.ask()
      this.#reportLongWaits()
    })
  }

  get hasHolder(): boolean {
    return this.#replica.holders().length > 0
  }

  /** The names of the present holders, sorted. */
  holderNames(): string[] {
    return this.#holders()
      .map(({ name }) => name)
      .sort()
  }

  /**
   * Waits until other nodes confirm that they have stored this node's entries.
   * @param namesOf returns the names of the nodes that must confirm, or undefined if any holder is
   *   enough.
   * @param ready the nodes are asked only after this has resolved. The timeout already runs
   *   meanwhile.
   */
  async wait(
    namesOf: () => readonly string[] | undefined,
    limits: WaitLimits,
    ready?: Promise<void>,
  ): Promise<void> {
    let round: Round | undefined
    let isOver = false

    const begin = () => {
      if (isOver) return
      const names = namesOf()
      round = {
        number: ++this.#number,
        beganAt: this.#context.clock.now(),
        serial: this.#context.table.ownWrites.last,
        names: names && new Set(names),
        asked: new Set(),
        confirmed: new Set(),
        isSlow: false,
      }
      this.#rounds.add(round)
      this.ask()
      this.#waiters.settle()
    }

    try {
      const waiting = this.#waiters.wait(limits, {
        poll: () => (round !== undefined && this.#isDone(round)) || undefined,
        late: () => {
          const missing = round ? this.#missingOf(round) : (namesOf() ?? [])
          return this.#late('confirmed', limits, missing)
        },
      })
      if (ready === undefined) begin()
      else void ready.then(begin)
      await waiting
    } finally {
      isOver = true
      if (round !== undefined) this.#rounds.delete(round)
      if (this.#rounds.size === 0) this.#timer.clear()
      this.#reportLongWaits()
    }
  }

  /** The serial number of the last write that a present holder has confirmed in an open round. */
  confirmedSerial(): number {
    let confirmed = 0
    for (const { number, serial } of this.#rounds) {
      const isAnswered = this.#replica.holders().some((peer) => peer.confirmed >= number)
      if (isAnswered) confirmed = Math.max(confirmed, serial)
    }
    return confirmed
  }

  /** Fetches the stranded entries of the present holders. */
  async review(limits: WaitLimits): Promise<void> {
    const asked = this.#holders()
    this.#driver.run((now) => this.#replica.review(now))
    const missing = () => asked.filter(({ peer }) => peer.isUnderReview).map(({ name }) => name)
    await this.#waiters.wait(limits, {
      poll: () => missing().length === 0 || undefined,
      late: () => this.#late('sent the entries of', limits, missing()),
    })
  }

  /**
   * Requests confirmations from the holders that have not been asked yet. Call it whenever a holder
   * may have joined.
   */
  ask(): void {
    if (this.#rounds.size === 0) return
    // Ask the holder with the latest confirmation first, so that a holder with a full disk delays
    // only one write.
    const holders = this.#holders().sort((one, other) => other.peer.confirmed - one.peer.confirmed)
    const due = new Set<Uuid>()
    for (const { number, names, asked, isSlow } of this.#rounds) {
      const open = holders.filter(({ peer, name }) => {
        return peer.confirmed < number && (names?.has(name) ?? true)
      })
      for (const { peer } of names === undefined && !isSlow ? open.slice(0, 1) : open) {
        if (!asked.has(peer.uuid)) due.add(peer.uuid)
        asked.add(peer.uuid)
      }
    }
    this.#timer.within(AGAIN_MS)
    if (due.size === 0) return
    this.#driver.run(() => {
      for (const uuid of due) this.#replica.ask(uuid, this.#number)
    })
  }

  #reportLongWaits(): void {
    const { clock, reports } = this.#context
    const long = [...this.#rounds].filter(({ beganAt }) => clock.now() - beganAt >= LONG_MS)
    const missing = new Set(long.flatMap((round) => this.#missingOf(round)))
    reports.handleWaiting(long.length > 0 ? [...missing].sort() : undefined)
  }

  #holders() {
    return this.#replica.holders().map((peer) => {
      return { peer, name: this.#driver.nameOf(peer.uuid) }
    })
  }

  #isDone(round: Round): boolean {
    const missing = this.#missingOf(round)
    return round.names === undefined ? round.confirmed.size > 0 : missing.length === 0
  }

  /**
   * The names that have yet to confirm. If several present nodes share a name, as clones do, all of
   * them must confirm.
   */
  #missingOf({ number, names, confirmed }: Round): string[] {
    const behind = new Set<string>()
    for (const { peer, name } of this.#holders()) {
      if (peer.confirmed >= number) confirmed.add(name)
      else behind.add(name)
    }
    return [...(names ?? behind)].filter((name) => behind.has(name) || !confirmed.has(name)).sort()
  }

  #late(verb: string, { timeoutMs }: WaitLimits, missing: readonly string[]): MapTimeoutError {
    const { name } = this.#context
    if (missing.length === 0) {
      const text = `no other node has kept the map ${name} within ${timeoutMs} ms: start one that opens it`
      return new MapTimeoutError(text, missing)
    }
    const present = this.holderNames()
    const absent = missing.filter((node) => !present.includes(node))
    const advice =
      absent.length > 0
        ? `no present holder has the name ${absent.join(' or ')}`
        : 'lyre status shows the problems there'
    const have = missing.length === 1 ? 'has' : 'have'
    const text = `${missing.join(', ')} ${have} not ${verb} the map ${name} within ${timeoutMs} ms: ${advice}`
    return new MapTimeoutError(text, missing)
  }
}
