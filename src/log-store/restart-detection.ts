// The runs of the nodes in saved logs, and which of them are restarts. A run has one uuid and one
// epoch. Runs belong to the same node if they have the same uuid or the same stable id.

import { BoundedCache } from '../base/bounded-cache.ts'
import type { LogLine } from '../index.ts'

/** How many runs and nodes are remembered. */
const RUNS_MAX = 32_768
/** Limit for a stable id. Valid ones are shorter, but a node can send anything. */
const ID_LENGTH_MAX = 64

/** One run of a node, from its start to its stop. */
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

interface NodeRuns {
  /** The earliest run for which the collector saved no restart. */
  first: Run | undefined
  /** The run that began last. */
  latest: Run | undefined
}

/** Finds the restarts. */
export class RestartDetector {
  readonly #runs = new BoundedCache<string, Run>(RUNS_MAX)
  readonly #stableIds = new BoundedCache<string, string>(RUNS_MAX)
  readonly #byNode = new BoundedCache<string, NodeRuns>(RUNS_MAX)

  /**
   * Learns from a line, in any order and any number of times.
   * @returns its run, if the line names one.
   */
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

    const nodeRuns = this.#nodeRunsOf(run)
    const { first } = nodeRuns
    const isEarlier = first === undefined || first.isSavedRestart || run.fromMs < first.fromMs
    if (isEarlier && !run.isSavedRestart) nodeRuns.first = run
    return run
  }

  /**
   * Call it for each line in sorted order.
   * @returns whether to insert a restart before the line.
   */
  begin(run: Run): boolean {
    if (run.hasBegun) return false
    run.hasBegun = true
    const nodeRuns = this.#nodeRunsOf(run)
    const { first, latest = first } = nodeRuns
    if (!run.isSavedRestart && latest !== undefined && areCopies(run, latest)) return false
    nodeRuns.latest = run
    return run.isSavedRestart || (first !== undefined && first !== run)
  }

  #nodeRunsOf({ uuid }: Run): NodeRuns {
    const key = this.#stableIds.get(uuid) ?? uuid
    const nodeRuns = this.#byNode.get(key) ?? { first: undefined, latest: undefined }
    this.#byNode.set(key, nodeRuns)
    return nodeRuns
  }
}

/**
 * The stable id of a node, if the line has it. The logs that earlier releases have saved have it
 * only in the fields of their `start` record.
 */
export function stableIdOf(line: LogLine): string | undefined {
  const isStart = line.event === 'record' && line.record.event === 'start'
  const { stableId: field } = (isStart ? line.record.fields : undefined) ?? {}
  const stableId = line.node.stableId ?? field
  return typeof stableId === 'string' && stableId.length <= ID_LENGTH_MAX ? stableId : undefined
}

/**
 * Whether two runs with the same stable id overlap in time under different uuids, which means that
 * a state folder was copied.
 */
function areCopies(one: Run, other: Run): boolean {
  return one.uuid !== other.uuid && one.fromMs < other.toMs && other.fromMs < one.toMs
}
