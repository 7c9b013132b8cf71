// The runs of the nodes in saved logs, and which of them are restarts. A run has one uuid and one epoch. Runs belong to the same
// node if they have the same uuid or the same stable id.

import type { LogLine } from '../../../src/index.ts'
import { Recent } from '../../shared/recent.ts'

/** How many runs and nodes are remembered. */
const RUNS_MAX = 32_768
/** Stable ids are shorter, unless a node invents them. */
const ID_LENGTH_MAX = 64

/** A node between a start and its end. */
export interface Run {
  readonly uuid: string
  readonly epoch: number
  fromMs: number
  /** The time of its latest record. */
  toMs: number
  /** Whether the collector has saved a restart for it. */
  isSavedRestart: boolean
  hasBegun: boolean
}

interface Lineage {
  /** The earliest run that the collector did not call a restart. */
  first: Run | undefined
  /** The run that began last. */
  latest: Run | undefined
}

/** Finds the restarts. */
export class Runs {
  readonly #runs = new Recent<string, Run>(RUNS_MAX)
  readonly #stableIds = new Recent<string, string>(RUNS_MAX)
  readonly #lineages = new Recent<string, Lineage>(RUNS_MAX)

  /** Learns from a line, in any order and any number of times. @returns its run, if the line names one. */
  learn(line: LogLine): Run | undefined {
    const { time, node } = line
    const { uuid } = node
    const { epoch } = line.event === 'record' ? line.record : line
    if (uuid === undefined || epoch === undefined) return undefined
    const key = `${uuid} ${epoch}`
    const run = this.#runs.get(key) ?? {
      uuid,
      epoch,
      fromMs: time,
      toMs: Number.NEGATIVE_INFINITY,
      isSavedRestart: false,
      hasBegun: false,
    }
    this.#runs.set(key, run)
    run.fromMs = Math.min(run.fromMs, time)
    if (line.event === 'record') run.toMs = Math.max(run.toMs, time)
    if (line.event === 'restart') run.isSavedRestart = true
    const stableId = stableIdOf(line) ?? this.#stableIds.get(uuid)
    if (stableId !== undefined) this.#stableIds.set(uuid, stableId)
    const lineage = this.#lineageOf(run)
    const { first } = lineage
    const isEarlier = first === undefined || first.isSavedRestart || run.fromMs < first.fromMs
    if (isEarlier && !run.isSavedRestart) lineage.first = run
    return run
  }

  /** A line of this run is next in the history. @returns whether a restart comes before it. */
  begin(run: Run): boolean {
    if (run.hasBegun) return false
    run.hasBegun = true
    const lineage = this.#lineageOf(run)
    const { first, latest = first } = lineage
    if (!run.isSavedRestart && latest !== undefined && areCopies(run, latest)) return false
    lineage.latest = run
    return run.isSavedRestart || (first !== undefined && first !== run)
  }

  #lineageOf({ uuid }: Run): Lineage {
    const key = this.#stableIds.get(uuid) ?? uuid
    const lineage = this.#lineages.get(key) ?? { first: undefined, latest: undefined }
    this.#lineages.set(key, lineage)
    return lineage
  }
}

/** The stable id of a node, if the line has it. An earlier Lyre has it only in the fields of its record `start`. */
export function stableIdOf(line: LogLine): string | undefined {
  const isStart = line.event === 'record' && line.record.event === 'start'
  const { stableId: field } = (isStart ? line.record.fields : undefined) ?? {}
  const stableId = line.node.stableId ?? field
  return typeof stableId === 'string' && stableId.length <= ID_LENGTH_MAX ? stableId : undefined
}

/** Two nodes with one stable id run at the same time if the state folder of one is a copy. */
function areCopies(one: Run, other: Run): boolean {
  return one.uuid !== other.uuid && one.fromMs < other.toMs && other.fromMs < one.toMs
}
