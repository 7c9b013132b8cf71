// The checker of a run. It compares the events that nodes emit with the history. During a storm (a
// period with faults), it checks what must always be true. After the calm (the recovery period), it
// also checks that all nodes agree.

import type { Synced } from '../../protocol/peers/sync/member-sync.ts'
import type { LogLine } from '../../src/node/log/lines.ts'
import type { Simulation } from '../simulation.ts'
import type { SimulatedNode } from '../world/history.ts'
import type { RunNetwork } from './checked-nodes.ts'
import { CheckedNodes } from './checked-nodes.ts'
import { MessageChecks } from './delivery-checks.ts'
import { SealChecks } from './encryption-checks.ts'
import type { Finding, Report } from './findings.ts'
import { LogChecks } from './log-checks.ts'
import { MessageTracer } from './message-tracer.ts'
import { ProblemChecks } from './problem-report-checks.ts'
import { ProgramLedger } from './program-ledger.ts'
import { RecentFaults } from './recent-faults.ts'
import { nameOf, RecentHistory } from './recent-history.ts'
import { LimitChecks } from './resource-checks.ts'
import { type Conditions, SessionChecks } from './session-checks.ts'
import { SyncedChecks } from './synced-checks.ts'

/** The faults that change what the checker expects. runs/faults/fault-options.ts describes them. */
type CheckedFault =
  | ('latencyMs' | 'jitterMs' | 'windowBytes' | 'bandwidthBytes' | 'chunkBytes')
  | ('loss' | 'burstMs' | 'reorder' | 'damage' | 'deaf' | 'powerSaveMs')
  | 'driftPpm'

/** The properties of a run that the checker needs in advance. */
export interface CheckerOptions {
  readonly faults: Readonly<Record<CheckedFault, number>> & { readonly slowMs?: number }
  readonly nodeCount: number
  /** Whether queues are so short that peers may exceed them. */
  readonly hasShortQueues: boolean
  /** Whether some programs never read their stream of events. */
  readonly hasIdleReaders?: boolean
  /** Whether nodes share a WiFi channel, so that their traffic delays each other. */
  readonly hasWifi?: boolean
  /** The network of each machine. */
  readonly networks?: ReadonlyMap<string, RunNetwork>
  /** Receives the history without beacons, as lines of JSON. */
  readonly trace?: ((line: string) => void) | undefined
}

/** The first finding fails the run. The others may help to explain it. */
const FINDINGS_MAX = 8
/**
 * With a TCP window below this size, links count as slow, and the checker allows messages to take
 * any time.
 */
const WINDOW_BYTES_MIN = 65_536

/** Checks a simulation from its beginning. */
export class Checker {
  readonly findings: Finding[] = []
  readonly ledger: ProgramLedger
  readonly #simulation: Simulation
  readonly #nodes: CheckedNodes
  readonly #recentHistory: RecentHistory
  readonly #sessions: SessionChecks
  readonly #messages: MessageChecks
  readonly #limits: LimitChecks
  readonly #problems: ProblemChecks
  readonly #logs: LogChecks
  readonly #synced: SyncedChecks
  #endQuiet: (() => void) | undefined

  constructor(simulation: Simulation, { trace, ...options }: CheckerOptions) {
    const nodes = new CheckedNodes(simulation, options.networks)
    const recentFaults = new RecentFaults(simulation, options)
    const run = { clock: simulation, nodes, recentFaults }
    const report: Report = (invariant, about) => this.#find(invariant, about)

    const conditions = conditionsOf(options)
    const messages = new MessageChecks(run, conditions, report)
    const sessions = new SessionChecks({ ...run, messages }, conditions, report)
    const limits = new LimitChecks(run, options.faults, report)
    const problems = new ProblemChecks(run, conditions, report)
    const seals = new SealChecks(nodes, report)

    this.#simulation = simulation
    this.#nodes = nodes
    this.#recentHistory = new RecentHistory(trace)
    this.#sessions = sessions
    this.#messages = messages
    this.#limits = limits
    this.#problems = problems
    this.#logs = new LogChecks(simulation, nodes, conditions, report)
    this.#synced = new SyncedChecks(run, conditions, report)
    this.ledger = new ProgramLedger(run, conditions, report)

    simulation.observe(this.#recentHistory)
    if (trace !== undefined) simulation.observe(new MessageTracer(this.#recentHistory))
    // Only runs with a sealed network need this observer, which scans every byte.
    const networks = [...(options.networks?.values() ?? [])]
    if (networks.some(({ keys }) => keys.length > 0)) simulation.observe(seals.observer())

    simulation.observe({
      getsValueWhispers: true,
      fault: ({ fault }) => {
        recentFaults.fault(fault)
        nodes.fault(fault)
        this.ledger.handleFault(fault)
      },
      connection: (record) => {
        recentFaults.connection(record)
        limits.connection(record)
      },
      action: ({ node: simulated, action }) => {
        const node = nodes.get(simulated)
        if (node === undefined) return
        if (action.type === 'start' || action.type === 'stop')
          recentFaults.add(action.type, simulated)
        messages.action(node, action)
        nodes.action(node, action)
      },
      event: ({ node: simulated, event }) => {
        this.ledger.handleEvent(simulated, event)
        const node = nodes.get(simulated)
        // A kept value outlives the session with its owner.
        if (node === undefined || event.type === 'value') return

        seals.event(node, event)
        sessions.event(node, event)
        messages.event(node, event)
        this.#logs.event(node)
        problems.event(node, event)
        // Libraries get this event after the checker, and clear their timers only then.
        if (event.type === 'stop')
          void Promise.resolve(node).then((stopped) => limits.stop(stopped))
        nodes.event(node, event, event.type === 'enter' && sessions.isForged(node, event.peer))
      },
    })
  }

  /** Whether an invariant broke. */
  get failed(): boolean {
    return this.findings.length > 0
  }

  /** Events that nodes have emitted. */
  get eventCount(): number {
    return this.#nodes.eventCount
  }

  /** Current peers, summed over all nodes. */
  get pairCount(): number {
    return this.#nodes.pairCount
  }

  /** Call this at the end of a storm, before its faults are repaired. */
  checkStorm(): void {
    this.#problems.checkStorm(this.#messages)
  }

  /** Call this after a calm that is long enough for all nodes to agree. */
  checkCalm(): void {
    this.#sessions.checkCalm()
    this.#messages.checkCalm()
    this.#logs.checkCalm()
    this.ledger.checkCalm()
    this.#endQuiet = this.#simulation.observe(this.#limits.beginQuiet())
  }

  /** Call this some seconds after checkCalm(), when nodes have forgotten all former peers. */
  checkSettled(): void {
    this.#endQuiet?.()
    this.#limits.checkQuiet()
    this.#problems.checkSettled()
    this.#logs.checkSettled()
    this.#nodes.forget(this.#simulation.now)
  }

  /** Checks an event of the collector. */
  handleLine(line: LogLine): void {
    this.#logs.line(line)
  }

  /** Checks the result of synced(). */
  handleSynced(simulated: SimulatedNode, synced: Synced, begunAt: number): void {
    const node = this.#nodes.get(simulated)
    if (node?.state === 'started') this.#synced.check(node, synced, begunAt)
  }

  /** Reports that an application did not get the events that it should. */
  blame(node: SimulatedNode, about: { readonly expected: string; readonly seen: string }): void {
    this.#find('I12', { node: { simulated: node }, ...about })
  }

  /** Reports an error that a node or a handler threw. */
  handleThrown(error: unknown): void {
    const seen = error instanceof Error ? (error.stack ?? error.message) : String(error)
    this.#find('I14', { expected: 'nothing is thrown', seen })
  }

  #find(invariant: Finding['invariant'], about: Parameters<Report>[1]): void {
    if (this.findings.length >= FINDINGS_MAX) return
    const { expected, seen } = about
    const node = about.node?.simulated
    const peer = about.peer?.simulated
    const nodes = [node, peer].filter((one) => one !== undefined)
    this.findings.push({
      invariant,
      at: this.#simulation.now,
      node: nameOf(node) ?? '',
      peer: nameOf(peer) ?? '',
      machines: nodes.map(({ machine }) => machine),
      expected,
      seen,
      chain: this.#recentHistory.chain(nodes),
    })
  }
}

function conditionsOf({
  faults,
  nodeCount,
  hasShortQueues,
  hasIdleReaders = false,
  hasWifi = false,
}: CheckerOptions): Conditions {
  const { latencyMs, jitterMs, windowBytes, bandwidthBytes, chunkBytes, slowMs = 0 } = faults
  const { loss, burstMs, reorder, damage, deaf, powerSaveMs } = faults
  const isNarrow = bandwidthBytes > 0 || slowMs > 0
  const isSlow = hasWifi || windowBytes < WINDOW_BYTES_MIN || isNarrow || chunkBytes < 16
  return {
    // An exponential distribution exceeds 16 times its mean once in ten million times.
    travelMs: latencyMs + 16 * jitterMs,
    losesBeacons: isSlow || loss + burstMs + reorder + damage + deaf + powerSaveMs > 0,
    isSlow,
    hasShortQueues,
    hasIdleReaders,
    nodeCount,
  }
}
