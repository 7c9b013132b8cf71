// Checks what the collector of a run emits: each record once or counted as lost, and at its true
// time. (I24)
// Spec: log.md 6 and 7.

import type { Uuid } from '../../protocol/base/bytes.ts'
import type { LogLine } from '../../src/node/log/lines.ts'
import type { CheckedNode, CheckedNodes } from './checked-nodes.ts'
import type { Report } from './findings.ts'
import type { Conditions } from './session-checks.ts'

/** The field in which a workload stores the virtual time at which it logged a record. */
export const LOGGED_AT = 'loggedAt'

/**
 * How much too late a record's timestamp may be. A session's first records may have waited out an
 * outage, unknown to the collector.
 */
const LATE_MS_MAX = 60_000
/** How much too early a record's timestamp may be, because clocks drift. */
const EARLY_MS_MAX = 5_000

/** One run of a node, as far as the collector has reported it. */
interface Run {
  readonly epoch: number
  /** The last sequence number for each log level. */
  readonly lasts: Map<string, number>
  /**
   * The records that a gap has counted as lost, by level and sequence number. They may still
   * arrive.
   */
  readonly missing: Set<string>
}

/** Checks the logs of all nodes. */
export class LogChecks {
  readonly #clock: { readonly now: number }
  readonly #nodes: CheckedNodes
  readonly #conditions: Conditions
  readonly #report: Report
  readonly #runs = new Map<Uuid, Run[]>()
  /** How many records each node had made at the calm, and how many of them were reported. */
  readonly #counts = new Map<CheckedNode, { readonly made: number; readonly reported: number }>()
  /** The wall clock of the collector minus the virtual time, now and before it was last set. */
  #offsets: readonly number[] = []

  constructor(
    clock: { readonly now: number },
    nodes: CheckedNodes,
    conditions: Conditions,
    report: Report,
  ) {
    this.#clock = clock
    this.#nodes = nodes
    this.#conditions = conditions
    this.#report = report
  }

  event(node: CheckedNode): void {
    if (node.simulated.logPort !== undefined) this.#readClock()
  }

  /**
   * Samples the collector's clock offset. Keeps the previous one too, because a record may be held
   * back while the clock is set.
   */
  #readClock(): void {
    const wall = this.#collector?.simulated.lyre?.clock.wall()
    if (wall === undefined) return
    const offsetMs = wall - this.#clock.now
    const [last = Number.NaN] = this.#offsets
    this.#offsets = [offsetMs, ...this.#offsets.slice(Math.abs(offsetMs - last) < 1_000 ? 1 : 0, 2)]
  }

  get #collector(): CheckedNode | undefined {
    for (const node of this.#nodes) if (node.simulated.logPort !== undefined) return node
    return undefined
  }

  line(line: LogLine): void {
    const { uuid } = line.node
    if (uuid === undefined || line.event === 'restart' || this.#nodes.isHostile) return

    this.#readClock()
    const node = this.#nodes.withUuid(uuid)
    const { epoch = 0, level, sequence = 0 } = line.event === 'gap' ? line : line.record

    const runs = this.#runs.get(uuid) ?? []
    const run = runs.find((one) => one.epoch === epoch) ?? {
      epoch,
      lasts: new Map(),
      missing: new Set(),
    }
    this.#runs.set(uuid, [...runs.filter((one) => one !== run), run])

    if (line.event === 'record' && run.missing.delete(`${level} ${sequence}`)) return
    for (let index = 0; line.event === 'gap' && index < line.count; index++)
      run.missing.add(`${level} ${sequence + index}`)

    const next = (run.lasts.get(level) ?? 0) + 1
    run.lasts.set(level, sequence + (line.event === 'gap' ? line.count - 1 : 0))
    if (sequence !== next) {
      const expected = `record ${next} of level ${level}, or a gap that begins with it`
      this.#report('I24', { node, expected, seen: `${line.event} ${sequence}` })
    }

    const at = line.event === 'record' ? line.record.fields?.[LOGGED_AT] : undefined
    if (node?.isAwake && typeof at === 'number' && at > node.startedAt)
      this.#checkTime(node, line.time - at, this.#clock.now - at)
  }

  checkCalm(): void {
    this.#counts.clear()
    for (const node of this.#nodes) {
      const log = node.isAwake ? node.simulated.lyre?.diagnostics().log : undefined
      if (log !== undefined && log.records > 0)
        this.#counts.set(node, { made: log.records, reported: this.#reportedOf(node) })
    }
  }

  /**
   * Checks that the collector has emitted, or counted as lost, all records that its peers had
   * logged before checkCalm(). Over a slow connection, it is enough that they keep arriving.
   */
  checkSettled(): void {
    if (this.#nodes.isHostile) return
    for (const [node, atCalm] of this.#counts) {
      if (!node.isAwake || !this.#collector?.sessions.has(node.uuid)) continue
      const reported = this.#reportedOf(node)
      const isArriving = this.#conditions.isSlow && reported > atCalm.reported
      if (reported >= atCalm.made || isArriving) continue
      const expected = `${atCalm.made} records that are collected or counted as lost`
      this.#report('I24', { node, expected, seen: `${reported}` })
    }
  }

  /** How many records of its last run the collector has emitted, or counted as lost. */
  #reportedOf({ uuid }: CheckedNode): number {
    const lasts = this.#runs.get(uuid)?.at(-1)?.lasts.values() ?? []
    return [...lasts].reduce((sum, last) => sum + last, 0)
  }

  #checkTime(node: CheckedNode, offsetMs: number, ageMs: number): void {
    // Over a slow connection, the wait can take any time, but a record is never dated after its
    // arrival (log.md 6.7).
    const lateMs = Math.max(LATE_MS_MAX, this.#conditions.isSlow ? ageMs : 0)
    const errors = this.#offsets.map((ms) => Math.round(offsetMs - ms))
    if (errors.some((ms) => ms >= -EARLY_MS_MAX && ms <= lateMs)) return
    this.#report('I24', { node, expected: 'a record at its time', seen: `${errors[0]} ms later` })
  }
}
