/** The player causes and repairs the faults of a schedule. */

import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { Narrator } from '../../../sim/runs/event-narrator.ts'
import { FaultPlayer } from '../../../sim/runs/fault-player.ts'
import { planRun, readRepro, run } from '../../../sim/runs/run.ts'

/** Plays faults on the machines a and b. `history` has a line for each change. */
async function play(...faults) {
  const simulation = new Simulation({ seed: 1 })
  const nodes = new Map(
    ['a', 'b'].map((name) => [name, simulation.createLyre({}, { machine: name })]),
  )
  await Promise.all([...nodes.values()].map((lyre) => lyre.start()))

  const history = []
  const played = []
  simulation.observe({
    fault: ({ at, fault: { type, settings, byMs } }) =>
      history.push(`${at} ${type} ${JSON.stringify(settings ?? byMs) ?? ''}`.trim()),
  })

  const crash = (machine, by, comeback) => {
    const lyre = nodes.get(machine)
    simulation.crash(lyre, { by })
    nodes.delete(machine)
    return () => nodes.set(machine, simulation.restart(lyre, comeback))
  }
  const stage = { simulation, nodeOf: (machine) => nodes.get(machine), crash }

  const schedule = faults.map(([kind, at, ms, more]) => ({
    kind,
    at,
    ms,
    machines: ['a'],
    ...more,
  }))
  new FaultPlayer(stage, { played: ({ at }) => played.push(at) }).play(schedule)
  return { simulation, history, played }
}

t.test('a fault that meets a machine that is off or paused has no effect', async (t) => {
  const { simulation, history, played } = await play(
    ['sleep', 10, 50],
    ['pause', 15, 1],
    ['crash', 20, 20, { by: 'power' }],
    ['crash', 25, 1, { by: 'kill' }],
    ['move', 30, 1],
    ['pause', 50, 20],
  )
  await simulation.run(100)
  t.same(history, ['10 pause', '20 crash', '40 create', '50 pause', '70 resume'])
  t.same(played, [10, 20, 50])
})

t.test('faults that overlap end one by one', async (t) => {
  const { simulation, history } = await play(
    ['links', 0, 20, { machines: [], settings: { loss: 0.1 } }],
    ['links', 10, 20, { machines: [], settings: { latencyMs: 5 } }],
    ['machine', 40, 20, { settings: { driftPpm: 7 } }],
    ['machine', 40, 10, { settings: { powerSaveMs: 9 } }],
    ['clock', 70, 10, { byMs: -500 }],
  )
  await simulation.run(100)
  t.same(history, [
    '0 links {"loss":0.1}',
    '10 links {"loss":0.1,"latencyMs":5}',
    '20 links {"latencyMs":5}',
    '30 links {}',
    '40 machine {"driftPpm":7,"powerSaveMs":9}',
    '50 machine {"driftPpm":7}',
    '60 machine {}',
    '70 wall -500',
    '80 wall 500',
  ])
})

t.test('a disk refuses writes until its last such fault ends', async (t) => {
  const { simulation } = await play(['full', 5, 20], ['full', 15, 20], ['readonly', 5, 10])
  const seen = []
  for (let step = 0; step < 4; step++) {
    await simulation.run(10)
    const { isFull, isReadOnly } = simulation.disk('a')
    seen.push(`${isFull} ${isReadOnly}`)
  }
  t.same(seen, ['true true', 'true false', 'true false', 'false false'])
})

t.test('a machine starts again with a restored, cloned or damaged disk', async (t) => {
  const { simulation, history } = await play(
    ['restore', 20, 5, { backupAt: 5 }],
    ['clone', 30, 5, { machines: ['a', 'b'] }],
    ['corrupt', 40, 5],
  )
  const one = simulation.disk('a')
  const other = simulation.disk('b')
  one.writeFile('/sales', 'old')
  await simulation.run(10)
  one.writeFile('/sales', 'new')
  await simulation.run(40)
  t.equal(other.readFile('/sales', 'utf8'), 'old')
  t.notSame(one.readFile('/sales'), other.readFile('/sales'))
  t.same(history, ['20 crash', '25 create', '30 crash', '35 create', '40 crash', '45 create'])
})

t.test('faults of disks are told as moments', async (t) => {
  const moments = []
  const narrator = new Narrator((moment) => moments.push(moment))
  narrator.played({ kind: 'clone', at: 5, ms: 2, machines: ['a', 'b'] })
  narrator.played({ kind: 'pause', at: 6, ms: 2, machines: ['a'] })
  const text = 'The disk of b is replaced by a copy of that of a'
  t.equal(moments.length, 1)
  t.match(moments[0], { at: 5, node: 'b', text, begins: { untilAt: 7 } })
})

t.test('lost beacons are a lasting fault until they arrive again', async (t) => {
  const moments = []
  const narrator = new Narrator((moment) => moments.push(moment))
  for (const settings of [{ broadcast: false }, {}])
    narrator.fault({ at: 0, fault: { type: 'links', from: 'a', to: 'b', settings } })
  const [{ begins }, { ends }] = moments
  t.equal(begins.text, 'Beacons from a to b are lost')
  t.ok(begins.key.startsWith(ends))
})

t.test('the schedule of a failed workload repeats its run, also from JSON', async (t) => {
  const faults = 'crash,partition,pause,loss,latency,drift'
  const planOf = (seed: number) =>
    planRun({ seed, nodes: 4, ms: 30_000, calmMs: 1, faults, fidelity: 'message' })
  // Without a calm many seeds fail, and each change of the protocol changes which.
  let seed = 1
  while (seed < 20 && (await run(planOf(seed))).verdict !== 'failed') seed++
  const plan = planOf(seed)
  const { verdict, schedule, digest, finding } = await run(plan)
  t.equal(verdict, 'failed')
  t.match(finding.machines, [/^seat-\d$/], 'faults and the finding name the same machines')
  const saved = JSON.parse(JSON.stringify({ plan: { ...plan, schedule } }))
  t.match(await run(readRepro(saved)), { digest, schedule })
  t.not((await run({ ...plan, schedule: schedule.slice(1) })).digest, digest)
})
