// `lyre log stats`: shows, for each node of saved logs, its records and their rate, gaps, lost
// peers with the reasons, and round-trip times.

import { VISITOR_SUFFIX } from '../../../protocol/log/log.ts'
import { BoundedCache, dropOldest } from '../../../src/base/bounded-cache.ts'
import { compareTexts } from '../../../src/base/sort-order.ts'
import { sanitize } from '../../../src/base/wording.ts'
import { type LogFields, type LogLine, UsageError } from '../../../src/index.ts'
import { readHistory, trackFailures } from '../../../src/log-store/history-reader.ts'
import { stableIdOf } from '../../../src/log-store/restart-detection.ts'
import { formatTime } from '../../shared/event-formatter.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { perform } from '../../shared/subcommand-runner.ts'
import { formatPreciseDuration } from '../../terminal/durations.ts'
import { ProgressLine } from '../../terminal/progress-line.ts'
import { tableOf } from '../../terminal/table.ts'
import { ClockMismatches } from './clock-mismatches.ts'
import { clockOf, idOf } from './log-formatter.ts'
import { filterOf, type LogFilter } from './settings.ts'
import { type ShownLine, withUnknownGap } from './unknown-gaps.ts'
import { UnknownPeers } from './unknown-peers.ts'

type RecordLine = Extract<LogLine, { event: 'record' }>

const NAME_LENGTH_MAX = 40
/** Longer exit causes are truncated. Valid ones are shorter, but a node can send anything. */
const KEY_LENGTH_MAX = 64
/** Further events or causes of a node are counted as `other`. */
const KEYS_MAX = 256
/**
 * The statistics of more nodes would not fit into a small heap. Each start without --state counts
 * as a new node.
 */
const NODES_MAX = 50_000
/** This many recent runs stay unmerged while the logs are read, because they may get more lines. */
const OPEN_RUNS = 4_096
/** How many peers are remembered per node, to detect flapping. */
const PEERS_MAX = 4_096

/**
 * The flags of `lyre log stats`. It has no filter for events or groups, because filtered records
 * would look like gaps.
 */
interface StatsSettings extends Pick<LogFilter, 'peer' | 'level' | 'since' | 'until'> {
  readonly json?: true
}

/** Shows figures about each node of saved logs. */
export function stats(settings: StatsSettings, io: ProcessIo, path: string): Promise<number> {
  return perform(settings, io, async ({ print, printJson, printError, warn, signal }) => {
    const bar = new ProgressLine({ shown: true })
    const failures = trackFailures(printError)
    const isWanted = filterOf(settings)
    const mismatches = new ClockMismatches(settings)
    const unknownPeers = new UnknownPeers(settings)

    const nodes = new Map<string, NodeStats>()
    const stableIds = new BoundedCache<string, string>(NODES_MAX)
    let lineCount = 0
    let joinedSize = OPEN_RUNS

    for await (const lines of readHistory(path, {
      bar,
      printError: failures.printError,
      warn,
      signal,
    })) {
      for (const line of lines.flatMap(withoutVisitor).flatMap(withUnknownGap)) {
        const id = idOf(line.node)
        // Read the stable id before filtering, because a record that is filtered out may still
        // contain it.
        const stableId = line.event === 'gap' ? line.node.stableId : stableIdOf(line)
        if (stableId !== undefined) stableIds.set(id, stableId)
        unknownPeers.add(line)
        if (!isWanted(line)) {
          mismatches.add(line)
          continue
        }

        const known = nodes.get(id) ?? new NodeStats(id)
        known.add(line)
        known.lastLine = ++lineCount
        if (nodes.set(id, known).size >= joinedSize + OPEN_RUNS) {
          mergeEarlierRuns(nodes, stableIds)
          joinedSize = nodes.size
        }
        if (nodes.size > NODES_MAX) {
          throw new UsageError(
            `${path} has more than ${NODES_MAX} nodes: choose some with --since, --until or --peer`,
          )
        }
      }
    }

    mismatches.report(warn)
    unknownPeers.report(warn)
    const all = mergeRuns(nodes.values(), stableIds)
    // JSON lists the nodes in the order of their first records, and programs may rely on that.
    printJson({ reply: 'stats', nodes: all.map((node) => node.toJson()) })
    print(reportOf(all.toSorted((one, other) => compareTexts(one.name, other.name))))
    return failures.code()
  })
}

/**
 * The start of `NAME/last-run` is no restart of its program. Its records belong to the program,
 * because they are the only trace of a crash during the visit.
 */
function withoutVisitor(line: LogLine): LogLine | [] {
  const { node } = line
  if (node.stableId === undefined || !node.name.endsWith(VISITOR_SUFFIX)) return line
  if (line.event === 'restart') return []
  return { ...line, node: { ...node, name: node.name.slice(0, -VISITOR_SUFFIX.length) } }
}

/** Merges older runs to free memory, because a cron job may add a run each minute. */
function mergeEarlierRuns(
  nodes: Map<string, NodeStats>,
  stableIds: BoundedCache<string, string>,
): void {
  const byAge = [...nodes.values()].sort((one, other) => one.lastLine - other.lastLine)
  const earlier = byAge.slice(0, -OPEN_RUNS)
  const joined = new Set(mergeRuns(earlier, stableIds))
  for (const node of earlier) if (!joined.has(node)) nodes.delete(node.id)
}

/**
 * Merges the statistics of runs with the same stable id. Runs that overlap in time indicate a
 * copied state folder, so they stay separate, unless the later run is marked as a restart.
 */
function mergeRuns(
  nodes: Iterable<NodeStats>,
  stableIds: BoundedCache<string, string>,
): NodeStats[] {
  const latest = new Map<string, NodeStats>()
  const joined: NodeStats[] = []
  // Sort by start time, because the last records of a run may be saved long after those of the next
  // run.
  for (const node of [...nodes].sort((one, other) => one.fromMs - other.fromMs || 0)) {
    node.stableId ??= stableIds.get(node.id)
    const { stableId } = node
    const former = stableId === undefined ? undefined : latest.get(stableId)
    if (former !== undefined && (former.toMs <= node.fromMs || node.isRestart)) {
      former.absorb(node)
    } else {
      joined.push(node)
      if (stableId !== undefined) latest.set(stableId, node)
    }
  }
  return joined
}

/** The lowest, highest and mean duration. */
interface Durations {
  count: number
  sumMs: number
  minMs: number
  maxMs: number
}

/** The figures of one node. */
class NodeStats {
  readonly id: string
  stableId: string | undefined
  /** The index of its latest line among all lines. */
  lastLine = 0
  name = ''
  readonly events = new Map<string, number>()
  readonly levels = new Map<string, number>()
  readonly causes = new Map<string, number>()
  records = 0
  /** The number of missing records. */
  lost = 0
  /** The gaps whose size is unknown. */
  unknownGaps = 0
  restarts = 0
  /** Whether its first line is a restart. */
  isRestart = false
  flaps = 0
  fromMs = Number.POSITIVE_INFINITY
  toMs = Number.NEGATIVE_INFINITY
  peak = 0
  offsetMs = 0
  readonly roundTrips: Durations = {
    count: 0,
    sumMs: 0,
    minMs: Number.POSITIVE_INFINITY,
    maxMs: 0,
  }
  /** The largest delay of its event loop, if it was recorded. */
  lagMaxMs: number | undefined
  /** For each peer: true after it entered, false after it exited. */
  readonly #peers = new Map<string | number, boolean>()
  #second = 0
  #secondCount = 0

  constructor(id: string) {
    this.id = id
  }

  add(line: ShownLine): void {
    if (line.node.name !== '') this.name = line.node.name
    if (line.event === 'restart') {
      this.restarts++
      this.isRestart ||= this.records === 0
      // After a restart, the node finds all peers again. That does not count as flapping.
      this.#peers.clear()
    }
    if (line.event === 'gap') {
      if (line.count === null) this.unknownGaps++
      else this.lost += line.count
    }
    if (line.event === 'record') this.#add(line)
  }

  /** Adds the statistics of a later run of the same node, which has another uuid. */
  absorb(next: NodeStats): void {
    if (next.name !== '') this.name = next.name
    this.records += next.records
    this.lost += next.lost
    this.unknownGaps += next.unknownGaps
    this.restarts += next.restarts
    this.flaps += next.flaps
    this.fromMs = Math.min(this.fromMs, next.fromMs)
    this.toMs = Math.max(this.toMs, next.toMs)
    this.peak = Math.max(this.peak, next.peak)
    if (next.records > 0) this.offsetMs = next.offsetMs
    if (next.lagMaxMs !== undefined) this.lagMaxMs = Math.max(this.lagMaxMs ?? 0, next.lagMaxMs)
    for (const kind of ['events', 'levels', 'causes'] as const) {
      for (const [key, count] of next[kind]) add(this[kind], key, count)
    }
    const { roundTrips } = this
    roundTrips.count += next.roundTrips.count
    roundTrips.sumMs += next.roundTrips.sumMs
    roundTrips.minMs = Math.min(roundTrips.minMs, next.roundTrips.minMs)
    roundTrips.maxMs = Math.max(roundTrips.maxMs, next.roundTrips.maxMs)
  }

  /** Records per second. */
  get rate(): number {
    return this.records / Math.max(1, (this.toMs - this.fromMs) / 1_000)
  }

  toJson() {
    const { name, fromMs, toMs, records, rate, peak, lost, unknownGaps, restarts } = this
    const { flaps, offsetMs, id, roundTrips, lagMaxMs = null } = this
    const [levels, events, exits] = [this.levels, this.events, this.causes].map(Object.fromEntries)
    const { count, sumMs, minMs, maxMs } = roundTrips
    const measured = { count, minMs, meanMs: sumMs / Math.max(1, count), maxMs }
    const shares = { records, perSecond: Math.round(100 * rate) / 100, perSecondMax: peak }
    return {
      id,
      name,
      fromMs,
      toMs,
      ...shares,
      levels,
      events,
      lost,
      unknownGaps,
      restarts,
      flaps,
      exits,
      offsetMs,
      roundTrips: count === 0 ? null : measured,
      lagMaxMs,
    }
  }

  #add({ time, offsetMs, record }: RecordLine): void {
    const { level, event, peer, fields = {} } = record
    this.records++
    this.offsetMs = offsetMs
    this.fromMs = Math.min(this.fromMs, time)
    this.toMs = Math.max(this.toMs, time)
    this.#updatePeak(time)
    add(this.levels, level)
    add(this.events, event)
    const { cause } = fields
    if (event === 'exit') add(this.causes, typeof cause === 'string' ? shortened(cause) : 'unknown')
    this.#measure(fields, event)
    if (peer !== undefined && (event === 'enter' || event === 'exit')) this.#countFlap(peer, event)
  }

  #updatePeak(time: number): void {
    const second = Math.floor(time / 1_000)
    if (second !== this.#second) this.#secondCount = 0
    this.#second = second
    this.peak = Math.max(this.peak, ++this.#secondCount)
  }

  /**
   * Collects round-trip times and event loop lag. A `status` record summarizes many round trips;
   * other records have one.
   */
  #measure(fields: LogFields, event: string): void {
    const { roundTrips } = this
    const ofSome = (key: string) => (typeof fields[key] === 'number' ? fields[key] : undefined)
    const lateMs = ofSome(event === 'late' ? 'lateMs' : 'lagMaxMs')
    const isOwn = event === 'status' || event === 'late'
    if (isOwn && lateMs !== undefined) this.lagMaxMs = Math.max(this.lagMaxMs ?? 0, lateMs)
    const meanMs = ofSome('roundTripMs')
    const count = event === 'status' ? (ofSome('roundTrips') ?? 0) : 1
    if (meanMs === undefined || !(count > 0)) return
    const [minMs, maxMs] =
      event === 'status' ? [ofSome('roundTripMinMs'), ofSome('roundTripMaxMs')] : []
    roundTrips.count += count
    roundTrips.sumMs += meanMs * count
    roundTrips.minMs = Math.min(roundTrips.minMs, minMs ?? meanMs)
    roundTrips.maxMs = Math.max(roundTrips.maxMs, maxMs ?? meanMs)
  }

  /** A peer that leaves and comes back has flapped. */
  #countFlap(peer: string | number, event: 'enter' | 'exit'): void {
    if (event === 'enter' && this.#peers.get(peer) === false) this.flaps++
    this.#peers.delete(peer)
    this.#peers.set(peer, event === 'enter')
    dropOldest(this.#peers, PEERS_MAX)
  }
}

/**
 * Truncates a text. The result is copied, because a substring would keep the whole text in memory.
 */
function shortened(text: string): string {
  return text.length <= KEY_LENGTH_MAX ? text : structuredClone(text.slice(0, KEY_LENGTH_MAX))
}

function add(counts: Map<string, number>, key: string, count = 1): void {
  const name = counts.has(key) || counts.size < KEYS_MAX ? key : 'other'
  counts.set(name, (counts.get(name) ?? 0) + count)
}

// Formatting the report.

const HEADS = [
  ...['NAME', 'NODE', 'FROM', 'TO', 'RECORDS', 'PER S', 'MOST', 'ERRORS', 'WARNINGS'],
  ...['LOST', 'RESTARTS', 'FLAPS'],
]
const RIGHT = [4, 5, 6, 7, 8, 9, 10, 11]

function reportOf(nodes: readonly NodeStats[]): string {
  const now = Date.now()
  const rows = nodes.map((node) => {
    const { name, id, fromMs, toMs, records, rate, peak, levels, restarts, flaps } = node
    const times = [fromMs, toMs].map((at) => (Number.isFinite(at) ? formatTime({ at, now }) : ''))
    const error = levels.get('error') ?? 0
    const warning = levels.get('warning') ?? 0
    const counts = [peak, error, warning, lostOf(node), restarts, flaps].map(String)
    return [labelOf(name) || shortOf(id), id, ...times, String(records), rate.toFixed(1), ...counts]
  })

  const details = nodes.flatMap((node) => {
    const { name, id, events, causes, roundTrips, lagMaxMs, offsetMs } = node
    const lines = [`events: ${countsOf(events) || 'none'}`]
    if (causes.size > 0) lines.push(`exits: ${countsOf(causes)}`)
    if (node.unknownGaps > 0)
      lines.push(`runs that ended without a stop and may have lost records: ${node.unknownGaps}`)
    const { count, sumMs, minMs, maxMs } = roundTrips
    if (count > 0) {
      const figures = [minMs, sumMs / count, maxMs].map((ms) => formatPreciseDuration(ms))
      lines.push(`round trips: ${figures.join(', ')} (lowest, mean, highest of ${count})`)
    }
    if (lagMaxMs !== undefined)
      lines.push(`longest delay of its event loop: ${formatPreciseDuration(lagMaxMs)}`)
    if (node.records > 0) lines.push(clockOf(offsetMs))
    return [`${labelOf(name) || shortOf(id)}:`, ...lines.map((line) => `  ${line}`)]
  })

  return [tableOf(HEADS, rows, { right: RIGHT }), '', ...details].join('\n')
}

function lostOf({ lost, unknownGaps }: NodeStats): string {
  if (unknownGaps === 0) return String(lost)
  return lost === 0 ? '?' : `${lost}+?`
}

function labelOf(name: string): string {
  return sanitize(name, NAME_LENGTH_MAX)
}

/** A short id, for nodes without a name. */
function shortOf(id: string): string {
  return id.includes('@') ? id : id.slice(0, 6)
}

function countsOf(counts: ReadonlyMap<string, number>): string {
  const entries = [...counts].sort(
    ([one, oneCount], [other, otherCount]) => otherCount - oneCount || compareTexts(one, other),
  )
  return entries.map(([name, count]) => `${sanitize(name, NAME_LENGTH_MAX)} ${count}`).join(', ')
}
