/** The requests and the calls of mocks in reports and timelines. */

import t from 'tap'
import { snapshotArguments, withoutSecrets } from '../../../sim/scenarios/actions/descriptions.ts'
import { storyOf } from '../../../sim/sweeps/result-formatting.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { writeProject } from '../../support/program-files.ts'
import { play } from '../../support/scenarios.ts'

const USES_MOCKS = `import ring, { Gpio, door, open, opened } from 'board'
  const pin = new Gpio(4)
  pin.write(1)
  await door.lock({ ms: 5 })
  open.call(null, 'north')
  ring()
  class Valve extends Gpio { shut() { super.write(0) } }
  new Valve(5).shut()
  console.log(pin.level, opened, pin instanceof Gpio); setInterval(() => {}, 1_000)`

/** Plays a scenario whose check fails after three seconds. */
async function fail(define) {
  const moments = []
  const failing = (tools) => {
    define(tools)
    tools.always('it is early', () => tools.now() < 3_000)
  }
  const verdict = await play(failing, [], { watch: { moment: (one) => moments.push(one) } })
  const lines = (verdict.failure.actions ?? []).map(
    ({ text, sites }) => `${/main\.mjs:(\d+)/.exec(sites[0])?.[1]} ${text}`,
  )
  return { lines, moments, story: storyOf({ type: 'ended', verdict }).join('\n') }
}

function failFile(t, main, options) {
  return fail(({ program }) => program('ada', writeProject(t, main), { node: false, ...options }))
}

t.test("a report has the calls of a scenario's mocks, with their lines", async (t) => {
  class Gpio {
    #level = 0
    write(level) {
      this.#level = level
    }
    get level() {
      return this.#level
    }
  }
  const board = { default() {}, Gpio, door: { async lock() {} }, open() {}, opened: 'north' }
  const { lines, moments } = await failFile(t, USES_MOCKS, { modules: { board } })
  t.same(lines, [
    '2 new Gpio(4)',
    '3 Gpio(4).write(1)',
    '4 door.lock({ ms: 5 })',
    "5 open('north')",
    '6 board()',
    '7 new Gpio(5)',
    '7 Gpio(5).write(0)',
  ])
  t.match(moments.at(-1), { node: 'ada', text: 'prints 1 north true' })
})

t.test("a report has the calls of a project's mocks, but not their own calls", async (t) => {
  const file = writeProject(t, {
    'lyre.jsonc': JSON.stringify({
      name: 'site',
      app: 'dist',
      programs: { one: { run: 'main.mjs' } },
      machines: { pi: { programs: ['one'] } },
      mocks: { board: 'board.mjs' },
    }),
    'dist/main.mjs': USES_MOCKS,
    'dist/pin.cjs': `exports.Gpio = class Gpio extends Object {
      #level; constructor(pin) { super() }; write(level) { this.#level = level }
      get level() { return this.#level } }`,
    'dist/board.mjs': `export { Gpio } from './pin.cjs'
      export let opened
      export const open = (side = 'south') => opened = side + ' () => x'
      export const door = { lock: async ({ ms }) => { await null; switch (ms) { case 5: ring() } } }
      export default function ring() {}
      setInterval(() => ring(), 100)`,
  })
  const { lines, moments } = await fail(({ project }) => project({ file }))
  t.same(lines, [
    '2 new Gpio(4)',
    '3 Gpio(4).write(1)',
    '4 lock({ ms: 5 })',
    "5 open('north')",
    '6 ring()',
    '7 new Gpio(5)',
    '7 Gpio(5).write(0)',
  ])
  t.match(moments.at(-1), { node: 'pi/one', text: 'prints 1 north () => x true' })
})

t.test('polling displaces neither a rare call nor a request', async (t) => {
  const main = `import board from 'board'
    setTimeout(() => board.write(7), 500)
    setTimeout(() => fetch('https://cloud.example/a?key=abc', { method: 'POST', body: 'abc' }), 600)
    setTimeout(() => { board.isOn = true }, 700)
    setInterval(() => { ${'board.write(1);'.repeat(12)} }, 100)`
  const options = { modules: { board: { write() {} } }, fetch: () => new Response() }
  const { lines, moments, story } = await failFile(t, main, options)
  const post = 'POST https://cloud.example/a?[hidden]'
  t.same(lines.slice(0, 4), ['2 write(7)', `3 ${post}`, '4 isOn = true', '5 write(1)'])
  t.match(story, /at 0\.5 s ada called write\(7\)\n +at \S+main\.mjs:2:/)

  const listed = moments.filter(({ at, kind }) => at > 200 && kind !== 'message')
  t.match(listed, [{ text: 'calls write(7) at main.mjs:2:' }, { text: `sends ${post} at main` }])
})

t.test('a check that calls a mock through a program adds no action', async (t) => {
  const main = `import { read } from 'board'; export const peek = () => read()
    setInterval(() => {}, 1_000)`
  const { lines } = await fail(({ program, always }) => {
    const ada = program('ada', writeProject(t, main), { modules: { board: { read: () => true } } })
    always('it reads', () => ada.running.every(({ exports }) => exports.peek()))
  })
  t.same(lines, [])
})

t.test('secrets in URLs are hidden', async (t) => {
  for (const [url, shown = url] of [
    ['https://a.example/v1/temperatureReadings/17'],
    ['https://a.example/ds18b20-sensor-01/report-2027-03-28T01/livingRoomTemperature'],
    ['https://a.example/9f86d081884c7d65', 'https://a.example/[hidden]'],
    ['https://a.example/9f86d081884c-7d659a2feaa0_c55ad015/x', 'https://a.example/[hidden]/x'],
    ['https://a.example/n4bqg-YhMfw_2aL0', 'https://a.example/[hidden]'],
    ['mqtt://ada:geheim@a.example', 'mqtt://[hidden]@a.example'],
    ['https://a.example/hook/0a1b2c3d4e5f60718293a4b5', 'https://a.example/hook/[hidden]'],
    ['https://a.example/bot1:AAHdqTcv-CH1vGWJxf_SeofSAs0K/x', 'https://a.example/bot1:[hidden]/x'],
    ['https://a.example/sesame/x', 'https://a.example/[hidden]/x'],
  ]) {
    t.equal(withoutSecrets(url, { API_TOKEN: 'sesame' }), shown)
  }
})

t.test('arguments are shown as they were, without secrets, and no getter runs', async (t) => {
  const options = {
    level: 1,
    password: 'sesame',
    get next() {
      throw new Error('read')
    },
  }
  const describe = snapshotArguments([options, new Uint8Array(16)], {})
  options.level = 2
  t.equal(describe(), '{ level: 1, password: [hidden], next: [getter] }, [16 bytes]')
})

t.test('short byte arrays, dates, switches and the keys of a store are shown', async (t) => {
  const bytes = Buffer.from([1, 255])
  const options = { bypass: 'open', key: 'target', auth: false, apiKey: 'abc' }
  const describe = snapshotArguments([bytes, new Date(0), options], {})
  bytes.fill(0)
  t.equal(
    describe(),
    "<01 ff>, 1970-01-01T00:00:00.000Z, { bypass: 'open', key: 'target', auth: false, apiKey: [hidden] }",
  )
})

t.test('one line that writes to two pins is two actions', async (t) => {
  const main = `import { Gpio } from 'board'; setInterval(() => {}, 1_000)
    for (const pin of [new Gpio(17), new Gpio(18)]) pin.write(1)`
  class Gpio {
    write() {}
  }
  const { lines, moments } = await failFile(t, main, { modules: { board: { Gpio } } })
  t.same(lines.slice(2), ['2 Gpio(17).write(1)', '2 Gpio(18).write(1)'])
  t.match(moments.slice(-2), wholeList([{ kind: 'change' }, { kind: 'change' }]))
})

t.test('the timeline shows a running program without a node as present', async (t) => {
  const { moments } = await failFile(t, 'setInterval(() => {}, 1_000)', {})
  t.equal(moments.findLast(({ facts }) => facts).facts.condition, 'here')
})
