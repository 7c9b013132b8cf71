/** When the runs of a scenario begin, and the local time of its programs. */

import { execFileSync } from 'node:child_process'
import t from 'tap'
import { planScenario, runScenario } from '../../../sim/scenarios/run.ts'
import { scenario } from '../../../sim/scenarios/scenario.ts'
import { describeTime, planTime } from '../../../sim/scenarios/time/start.ts'

const SEEDS = Array.from({ length: 32 }, (_, index) => index + 1)

async function play(time, main) {
  const define = ({ program, always }) => {
    program('ada', main)
    always('nothing', () => true)
  }
  const played = scenario(define, { time, faults: 'none', stormMs: 1_000, calmMs: 0 })
  return runScenario(played, planScenario(played, { seed: 1 }))
}

t.test('32 seeds pass each full hour, a new year and both changes of the offset', async (t) => {
  const passed = SEEDS.map((seed) => {
    const { start, zone } = planTime({ zone: 'Europe/Berlin' }, seed, 60_000)
    const later = new Date(Date.parse(start) + 60_000).toISOString()
    return [start, later].map((one) => describeTime({ start: one, zone }).slice(0, 13))
  })
  const hours = passed.filter(([from, to]) => from !== to).map(([, to]) => to.slice(-2))
  t.equal(new Set(hours).size, 24)
  const steps = passed.map((pair) => pair.join(' to ')).join('\n')
  t.match(steps, /12-31 23 to \d+-01-01 00/)
  t.match(steps, /-03-\d\d 01 to \d+-03-\d\d 03/)
  const starts = SEEDS.map((seed) => planTime({ zone: 'Europe/Berlin' }, seed, 60_000).start)
  t.match(starts.join('\n'), /-10-(2[5-9]|3.)T00:59/)
})

t.test('a fixed start is in the zone, unless it has an offset', async (t) => {
  const startOf = (time) => planTime(time, 1, 0).start
  t.equal(startOf({ start: '2026-07-01 06:00', zone: 'Asia/Tokyo' }), '2026-06-30T21:00:00.000Z')
  t.equal(startOf({ start: '2026-07-01T06:00Z', zone: 'Asia/Tokyo' }), '2026-07-01T06:00:00.000Z')
  t.equal(startOf({ start: '2026-07-01' }), '2026-07-01T00:00:00.000Z')
})

t.test('a wrong time is refused', async (t) => {
  for (const [time, message] of [
    [true, /time has to be 'random'/],
    [{ zone: 'Berlin' }, /time.zone has to be a name/],
    [{ timeZone: 'UTC' }, /timeZone/],
    [{ start: '06:00' }, /time.start has to be/],
    [{ start: '2026-02-30T06:00' }, /time.start has to be/],
  ]) {
    t.throws(() => planTime(time, 1, 0), message)
  }
})

const LOCAL_TIMES = `JSON.stringify([
  ...['2026-03-29T00:30Z', '2026-03-29T01:30Z', '2026-10-25T00:30Z', '2026-10-25T01:30Z', '1999-12-31T23:59:59.5Z', 'no'].flatMap((text) => {
    const date = new Date(text)
    const fields = ['FullYear', 'Month', 'Date', 'Day', 'Hours', 'Minutes', 'Seconds', 'Milliseconds', 'TimezoneOffset']
    return [
      fields.map((field) => date['get' + field]()), String(date), date.toDateString(), date.toTimeString(),
      date.toLocaleString('de'), date.toLocaleTimeString('en', { timeZone: 'Asia/Tokyo' }),
      new Date(date).setHours(2, 30), new Date(date).setDate(date.getDate() + 1), new Date(date).setFullYear(2030),
    ]
  }),
  [[2026, 2, 29, 2, 30], [2026, 9, 25, 2, 30], [2026, 2, 8, 2, 30], [99, 0]].map((fields) => +new Date(...fields)),
  ['2026-07-01', '2026-07-01T06:00', '2026-07-01 06:00', '2026-07-01T06:00:00.5+01:00', 'July 1, 2026', '7/1/2026 6:00 PM',
    'Wed, 01 Jul 2026 06:00:00 GMT', 'Jul 1 2026 06:00 EST'].map((text) => [Date.parse(text), +new Date(text)]),
  Intl.DateTimeFormat().resolvedOptions().timeZone, new Intl.DateTimeFormat('en', { hour: 'numeric' }).format(0),
])`

for (const zone of ['Europe/Berlin', 'America/St_Johns']) {
  t.test(`a program has the local time that Node.js has in ${zone}`, async (t) => {
    let seen = ''
    await play({ zone }, () => {
      seen = new Function(`return ${LOCAL_TIMES}`)()
    })
    const env = { PATH: process.env.PATH, TZ: zone }
    const real = execFileSync(process.execPath, ['-p', LOCAL_TIMES], { env, encoding: 'utf8' })
    t.same(JSON.parse(seen), JSON.parse(real))
  })
}

t.test('the clocks begin at the start, and without the option on 1 January', async (t) => {
  const seen = []
  const main = () => void seen.push(new Date().toISOString())
  await play({ start: '2027-05-06T07:08' }, main)
  await play(undefined, main)
  t.same(seen, ['2027-05-06T07:08:00.000Z', '2026-01-01T00:00:00.000Z'])
})

t.test('a hint names the option if a program reads the date without it', async (t) => {
  const readHours = () => new Date(Date.now()).getUTCHours()
  t.match((await play(undefined, readHours)).hint, /^ada reads the date, .* time: 'random'$/)
  t.equal((await play('random', readHours)).hint, undefined)
  t.equal((await play(undefined, () => Date.now())).hint, undefined)
})

t.test('in the first 32 seeds, no fault makes a timer miss its full hour', async (t) => {
  const hours = new Set()
  const main = ({ disk }) => {
    setInterval(() => disk.writeFile('level', ''), 1_000)
    const note = () => Date.now() % 3_600_000 < 1_000 && hours.add(new Date().getHours())
    setTimeout(note, 3_600_000 - (Date.now() % 3_600_000))
  }
  const define = ({ program, always }) => {
    program('ada', main)
    always('nothing', () => true)
  }
  const played = scenario(define, { time: 'random', calmMs: 0 })
  for (const seed of SEEDS) await runScenario(played, planScenario(played, { seed }))
  t.equal(hours.size, 24)
})
