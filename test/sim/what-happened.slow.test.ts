/**
 * Finds out what happened from saved logs alone, by the rules of docs/reference/logs.md, "What
 * happened?". Each run has one fault. Its logs are saved as `lyre log --save` does, and read again.
 */

import t, { type Test } from 'tap'
import { type LogLine, Simulation } from '../../sim/index.ts'
import { planRun, type RunOptions, run } from '../../sim/runs/run.ts'
import type { Lyre } from '../../src/index.ts'
import { LogArchive, ROTATION } from '../../src/log-store/archive.ts'
import { filesOf, readFiles, readingOf } from '../../src/log-store/file-reader.ts'
import { newFolder } from '../support/folders.ts'
import { FIDELITIES } from '../support/simulation.ts'

type RecordLine = Extract<LogLine, { event: 'record' }>
type Happened = 'slow' | 'clock' | 'killed' | 'power' | 'asleep' | 'partition' | 'link' | 'reset'

// The rules.

/** No path over a healthy network takes this long. */
const FAR_MS = 50
/** No clock goes wrong by itself by this much between two records. */
const SET_MS = 1_000
/**
 * Nodes look for silent peers once a second, so what happens to several pairs at once is reported
 * within this time.
 */
const ONCE_MS = 1_500

/** The records of one node. */
interface NodeLog {
  readonly uuid: string
  readonly name: string
  readonly lines: RecordLine[]
}

/** Applies the rules of the guide in their order. Earlier rules explain more. */
function whatHappened(lines: readonly LogLine[]): Happened[] {
  const records = lines
    .filter((line) => line.event === 'record')
    .sort((one, other) => one.time - other.time)
  const nodes = nodesOf(records)

  // 1: all records are equally late, so the network is slow.
  const far = nodes.filter(({ lines }) => lines.every(({ offsetMs }) => offsetMs > FAR_MS))
  if (2 * far.length > nodes.length) return ['slow']

  const happened = new Set<Happened>()
  const explained = new Set<string>()
  const explain = ({ uuid }: NodeLog, what: Happened) => {
    happened.add(what)
    explained.add(uuid)
  }
  for (const node of nodes) {
    // 2 to 4.
    if (isSet(node)) explain(node, 'clock')
    else if (isGone(node, records)) explain(node, isKilled(node, records) ? 'killed' : 'power')
    else if (node.lines.some(({ record }) => record.event === 'late')) explain(node, 'asleep')
  }

  // 5: a silent node that neither ended nor slept is cut off.
  const quiet = records.filter(
    ({ node, record: { event, peer } }) =>
      ['evasive', 'silent'].includes(event) &&
      !explained.has(node.uuid ?? '') &&
      !explained.has(String(peer)),
  )
  const cut = cutOf(quiet, new Set(nodes.map(({ name }) => name)).size)
  if (cut !== undefined) happened.add(cut)

  // 6: connections were reset, and no peer was silent.
  const isReset = records.some(
    (line) => fieldOf(line, 'type') === 'link-lost' && /reset/i.test(line.record.text),
  )
  if (happened.size === 0 && isReset) happened.add('reset')
  return [...happened]
}

function nodesOf(records: readonly RecordLine[]): NodeLog[] {
  const nodes = new Map<string, NodeLog>()
  for (const line of records) {
    const { uuid = '', name } = line.node
    const told = nodes.get(uuid) ?? { uuid, name, lines: [] }
    nodes.set(uuid, told)
    told.lines.push(line)
  }
  return [...nodes.values()]
}

function fieldOf({ record }: RecordLine, name: string): unknown {
  return record.fields?.[name]
}

/** The sequence goes on, but the time jumps back, or ahead of the collector's clock. */
function isSet({ lines }: NodeLog): boolean {
  const before = new Map<string, RecordLine>()
  const inTurn = [...lines].sort(
    ({ record: one }, { record: other }) => (one.sequence ?? 0) - (other.sequence ?? 0),
  )
  return inTurn.some((line) => {
    const { level, epoch, time } = line.record
    const last = before.get(`${level} ${epoch}`)
    before.set(`${level} ${epoch}`, line)
    if (last === undefined) return false
    return time < last.record.time - SET_MS || line.offsetMs < last.offsetMs - SET_MS
  })
}

/** Other nodes lost it. It did not log that it stops, and nothing after that. */
function isGone(node: NodeLog, records: readonly RecordLine[]): boolean {
  if (node.lines.some(({ record }) => record.event === 'stop')) return false
  return about(node, records, 'exit').some((line) => fieldOf(line, 'cause') !== 'goodbye')
}

/**
 * Most nodes that lost it never missed it before: its system told them that nobody listens any
 * more.
 */
function isKilled(node: NodeLog, records: readonly RecordLine[]): boolean {
  return about(node, records, 'exit').length > 2 * about(node, records, 'evasive').length
}

/** Records of other nodes about a node, after its last own record. */
function about(
  { uuid, lines }: NodeLog,
  records: readonly RecordLine[],
  event: string,
): RecordLine[] {
  const lastAt = Math.max(...lines.map(({ time }) => time))
  return records.filter(
    ({ time, record }) => record.event === event && record.peer === uuid && time > lastAt,
  )
}

/**
 * Whether a whole group was cut off, or one connection. A partition interrupts at least one
 * connection for each other node, all at once.
 */
function cutOf(quiet: readonly RecordLine[], nodeCount: number): 'partition' | 'link' | undefined {
  const episodes: RecordLine[][] = []
  for (const line of quiet) {
    const episode = episodes.at(-1)
    const last = episode?.at(-1)
    if (last !== undefined && line.time - last.time < ONCE_MS) episode?.push(line)
    else episodes.push([line])
  }
  const counts = episodes
    .filter((episode) => episode.some(({ record }) => record.event === 'silent'))
    .map((episode) => {
      return new Set(episode.map(({ node, record }) => [node.uuid, record.peer].sort().join())).size
    })
  if (counts.length === 0) return undefined
  return counts.some((count) => count >= nodeCount - 1) ? 'partition' : 'link'
}

// What is found by them.

/** Saves lines and reads them again. */
async function saved(t: Test, lines: readonly LogLine[]): Promise<LogLine[]> {
  const folder = newFolder(t)
  const fail = (what: unknown) => t.fail(String(what))
  const archive = new LogArchive(folder, ROTATION, { failed: fail, recovered: fail })
  for (const line of lines) archive.add([line])
  archive.close()
  const files = filesOf(folder)
  const read: LogLine[] = []
  for await (const some of readFiles(files, readingOf(files))) read.push(...some)
  return read
}

/**
 * Drawn power cuts may be over before peers miss the machine, and then they look like a killed
 * program.
 */
const POWER_CUTS = [6_000, 10_000, 20_000, 45_000].map((ms, seat) => {
  return { kind: 'crash', at: 10_000 + 21_300 * seat, ms, machines: [`seat-${seat}`], by: 'power' }
})

async function logOf(t: Test, options: RunOptions): Promise<LogLine[]> {
  const lines: LogLine[] = []
  const plan = planRun({ workload: 'soak', nodes: 6, ms: 200_000, log: 'info', ...options })
  const { verdict, finding } = await run(
    options.faults === 'crash=power' ? { ...plan, schedule: POWER_CUTS } : plan,
    { log: (line) => lines.push(line) },
  )
  t.equal(verdict, 'passed', `${finding?.invariant} was not broken`)
  return saved(t, lines)
}

for (const [faults, ...expected] of [
  ['none'],
  ['loss=0.05'],
  ['latency=1s', 'slow'],
  ['crash=kill', 'killed'],
  ['crash=power', 'power'],
  ['pause=60s', 'asleep'],
  ['partition=halves', 'partition'],
  ['partition=isolate', 'partition'],
  ['partition=oneway', 'partition'],
  ['stall=20s', 'link'],
  ['reset=10s', 'reset'],
] as const) {
  t.test(`${faults} is found to be ${expected.join() || 'nothing'}`, async (t) => {
    for (const seed of [1, 2, 3, 4]) {
      const fidelity = seed === 1 ? 'wire' : 'message'
      const lines = await logOf(t, { seed, faults, fidelity })
      t.same(whatHappened(lines), expected, `seed ${seed}`)
    }
  })
}

/** What happens to the first of four nodes 20 s after the start. */
type Deed = (simulation: Simulation, node: Lyre, others: readonly Lyre[]) => Promise<void>

const ACTS: readonly (readonly [string, Happened | undefined, Deed])[] = [
  [
    'a laptop that is closed for 50 s',
    'asleep',
    async (simulation, ada) => {
      simulation.pause(ada, { by: 'suspend' })
      await simulation.run(50_000)
      simulation.resume(ada)
    },
  ],
  [
    'a process that is stopped for 12 s',
    'asleep',
    async (simulation, ada) => {
      simulation.pause(ada)
      await simulation.run(12_000)
      simulation.resume(ada)
    },
  ],
  [
    'a clock that is set ahead',
    'clock',
    async (simulation, ada) => simulation.setWallClock(ada, 600_000),
  ],
  [
    'a clock that is set back',
    'clock',
    async (simulation, ada) => simulation.setWallClock(ada, -600_000),
  ],
  [
    'a cable that is out for 8 s',
    'partition',
    async (simulation, ada) => {
      simulation.unplug(ada)
      await simulation.run(8_000)
      simulation.plug(ada)
    },
  ],
  [
    'two sides, with the collector on one of them',
    'partition',
    async (simulation, ada, [bob, ...others]) => {
      simulation.partition([
        [ada, bob as Lyre],
        [...others, 'collector'],
      ])
      await simulation.run(60_000)
      simulation.heal()
    },
  ],
  [
    'a link that is cut for 8 s',
    'link',
    async (simulation, ada, [bob]) => {
      const heal = simulation.partition([[ada], [bob as Lyre]])
      await simulation.run(8_000)
      heal()
    },
  ],
  [
    'a process that is killed',
    'killed',
    async (simulation, ada) => simulation.crash(ada, { by: 'kill' }),
  ],
  ['a machine without power', 'power', async (simulation, ada) => simulation.crash(ada)],
  ['a node that stops', undefined, async (simulation, ada) => simulation.runUntil(ada.stop())],
]

for (const [what, happened, act] of ACTS) {
  for (const fidelity of FIDELITIES) {
    t.test(`${what} is found to be ${happened ?? 'nothing'}, ${fidelity}`, async (t) => {
      const simulation = new Simulation({ seed: 1, fidelity })
      const nodes = ['ada', 'bob', 'eve', 'joe'].map((name) =>
        simulation.createLyre({ name, log: { level: 'info' } }, { machine: name }),
      )
      const collector = simulation.createCollector({}, { machine: 'collector' })
      const lines: LogLine[] = []
      const add = (line: LogLine) => lines.push(line)
      collector.on('record', add).on('gap', add).on('restart', add)
      for (const node of [collector, ...nodes]) await node.start()
      await simulation.run(20_000)
      const [ada, ...others] = nodes as [Lyre, ...Lyre[]]
      await act(simulation, ada, others)
      await simulation.run(60_000)
      await simulation.stop()
      t.same(whatHappened(await saved(t, lines)), happened === undefined ? [] : [happened])
    })
  }
}
