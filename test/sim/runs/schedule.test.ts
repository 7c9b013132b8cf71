/** Schedules: how they are drawn, checked and told. */

import t from 'tap'
import { Random } from '../../../sim/index.ts'
import { FAULT_KINDS, NO_FAULTS, readFaults } from '../../../sim/runs/faults/fault-list-parser.ts'
import { checkSchedule, describeFault, endOf } from '../../../sim/runs/faults/schedule.ts'
import { readRepro } from '../../../sim/runs/run.ts'
import { drawSchedule } from '../../../sim/runs/schedule-generator.ts'

const MACHINES = ['store', 'ada', 'bob', 'eve', 'max']
const SEEDS = Array.from({ length: 200 }, (_, seed) => seed)

function draw(line, seed, machines = MACHINES) {
  const random = new Random(seed)
  return drawSchedule(readFaults(line, random.fork('faults')), { machines, random, ms: 60_000 })
}

t.test('programs get about 15 faults a minute, and none of a disk', async (t) => {
  // Only programs with the option `fetch` get those faults.
  const faults = SEEDS.flatMap((seed) => draw('everyday,fetch=0', seed))
  const mean = faults.length / SEEDS.length
  t.ok(mean > 13 && mean < 18, `${mean} faults`)
  t.same(
    [...new Set(faults.map(({ kind }) => kind))].sort().join(' '),
    'clock crash links move partition pause reset sleep stall',
  )
})

t.test(
  'all kinds can be saved as JSON and told, and end in time, also on few machines',
  async (t) => {
    for (const count of [1, 2, 5]) {
      const machines = MACHINES.slice(0, count)
      const schedule = SEEDS.slice(0, 10).flatMap((seed) =>
        draw(FAULT_KINDS.join(), seed, machines),
      )
      const saved = JSON.parse(JSON.stringify(schedule))
      t.doesNotThrow(() => checkSchedule(saved, machines))
      t.strictSame(saved, schedule)
      t.equal(endOf(schedule), 60_000)
      t.notMatch(schedule.map(describeFault).join(), /undefined|NaN|no machine|settings/)
    }
  },
)

t.test('adding a kind changes no other fault', async (t) => {
  const more = draw('everyday,full', 3)
  t.same(
    more.filter(({ kind }) => kind !== 'full'),
    draw('everyday', 3),
  )
  t.match(
    more.find(({ kind }) => kind === 'full'),
    { kind: 'full' },
  )
})

t.test('hand-written crashes without downMs end at once', async (t) => {
  const faults = { ...NO_FAULTS, crashes: ['kill'], crashGapMs: 1_000 }
  const schedule = drawSchedule(faults, { machines: MACHINES, random: new Random(1), ms: 60_000 })
  t.ok(schedule.length > 0 && schedule.every(({ ms }) => ms < 20))
})

t.test('a fault is told in words', async (t) => {
  const told = (fault) => describeFault({ at: 12_400, ms: 3_100, machines: ['store'], ...fault })
  t.same(
    [
      { kind: 'crash', by: 'power' },
      { kind: 'crash', by: 'kill', machines: [...MACHINES, 'zoe'], keepPort: true },
      { kind: 'partition', others: ['ada', 'bob'] },
      { kind: 'clock', byMs: -9_000_000 },
      { kind: 'links', machines: [], settings: { loss: 0.07 } },
    ].map(told),
    [
      'at 12.4 s the power of store failed for 3.1 s',
      'at 12.4 s store, ada, bob, eve and 2 more were killed, and started again 3.1 s later with the same port',
      'at 12.4 s a partition separated store from ada and bob for 3.1 s',
      'at 12.4 s the clock of store jumped 2.5 hours back, and was corrected 3.1 s later',
      'at 12.4 s the network lost 7 % of packets for 3.1 s',
    ],
  )
})

t.test('a wrong fault is refused with its place', async (t) => {
  for (const [fault, message] of [
    [{ kind: 'fire' }, /^schedule\[0\].kind has to be one of crash, pause, .* not "fire"$/],
    [{ at: -1 }, /^schedule\[0\].at has to be a number from 0, not -1$/],
    [{ ms: undefined }, /\.ms has to be a number/],
    [{ machines: [] }, /\.machines has to be a list of at least 1 names/],
    [{ machines: ['zoe'] }, /names the machine zoe, which this run does not have/],
    [{ kind: 'partition', others: ['zoe'] }, /names the machine zoe/],
    [{ kind: 'reset', machines: ['ada', 'ada'] }, /a list of different names/],
    [{ kind: 'crash', by: 'fire' }, /\.by has to be power or kill/],
    [{ kind: 'machine', settings: { driftPpm: 1e9 } }, /driftPpm has to be a number from/],
    [{ oneWay: true }, /has an unknown field oneWay/],
  ]) {
    const schedule = [{ kind: 'pause', at: 0, ms: 1, machines: ['ada'], ...fault }]
    t.throws(() => checkSchedule(schedule, MACHINES), { name: 'UsageError', message })
  }
  t.throws(() => checkSchedule([null]), /kind has to be/)
  t.throws(() => checkSchedule({}), /has to be a list/)
})

t.test('the names of the properties of all objects are no faults', async (t) => {
  const pause = { kind: 'pause', at: 0, ms: 1, machines: ['ada'] }
  for (const word of ['constructor', '__proto__']) {
    const plan = { seed: 1, nodes: 2, ms: 1_000, faults: { [word]: 1 } }
    t.throws(() => readFaults(word, new Random(1)), /there is no fault \w+; there are swarm/)
    t.throws(() => readRepro({ plan }), /there is no option \w+ of faults/)
    t.throws(() => checkSchedule([{ ...pause, kind: word }]), /kind has to be one of crash/)
    t.throws(() => checkSchedule([{ ...pause, [word]: 1 }]), /has an unknown field/)
  }
})
