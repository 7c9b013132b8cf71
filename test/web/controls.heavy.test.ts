/** Which controls the cards get, and how a control makes its calls. */

import { mock } from 'node:test'
import t from 'tap'
import * as z from 'zod'
import { NetworkError, typedValues } from '../../src/index.ts'
import { defineService, serve } from '../../src/libraries/services/index.ts'
import { ControlCalls } from '../../web/page/controls/control-calls.ts'
import { RecentControls } from '../../web/page/controls/recent-controls.ts'
import { whyUnanswered } from '../../web/page/operations/call-failures.ts'
import { isOverdue, START_MS, startDeadline } from '../../web/page/operations/start-deadline.ts'
import { programsOf } from '../../web/page/overview/programs.ts'
import { adviceOn } from '../../web/server/form-advice.ts'
import { OwnCaller, PageCalls } from '../../web/server/operations/page-calls.ts'
import { LiveView } from '../../web/server/view-models/live-view.ts'
import { wordingOf } from '../../web/server/view-models/value-fields.ts'
import { errorFromData, errorToData } from '../../web/shared/json-encoding.ts'
import { UNSENT } from '../../web/shared/operations.ts'
import { TABLE_START } from '../../web/shared/values.ts'
import { simulatedDevices } from '../support/devices.ts'
import { wholeList } from '../support/list-patterns.ts'
import { startNodes } from '../support/simulation.ts'
import { catchWarnings } from '../support/warnings.ts'

const call = 'room.set'
const ROOM = defineService('room')

function watch(t, simulation, host) {
  const view = new LiveView(host)
  t.teardown(() => view.close())
  return async () => {
    view.viewModel({ table: TABLE_START })
    await simulation.run(1_000)
    return view.viewModel({ table: TABLE_START })
  }
}

async function start(t) {
  const { simulation, nodes } = await startNodes(t, { name: 'host' }, { name: 'ada' })
  const [host, ada] = nodes
  serve(ada, ROOM, { set() {} })
  return { simulation, host, ada, look: watch(t, simulation, host) }
}

function inputsOf({ controls }) {
  return Object.fromEntries(controls.map(({ key, input }) => [key, input]))
}

t.test('validators that name a method give controls, which outlast their node', async (t) => {
  const { simulation, host, ada, look } = await start(t)
  const keys = {
    'lock/*': z.boolean().meta({ call, description: 'Holds the door' }),
    volume: z.number().positive().max(1).meta({ call }),
    count: z.int().min(0).max(9_999).meta({ call }),
    sound: z.enum(['rain']).meta({ call }),
    sign: z.object({ text: z.string().meta({ call }) }),
    list: z.array(z.number()).meta({ call }),
  }
  typedValues(host, keys)
  typedValues(ada, keys).set('lock/1', true)
  ada.set('sign', { text: 'hello' })
  const model = await look()
  t.same(inputsOf(model), {
    'lock/1': { kind: 'switch' },
    volume: { kind: 'slider', min: 0.01, max: 1, step: 0.01, isContinuous: true },
    count: { kind: 'number', min: 0, max: 9_999, step: 1 },
    sound: { kind: 'choice', options: [{ value: 'rain', title: 'rain' }] },
    'sign.text': { kind: 'text' },
  })
  t.same(new Set(model.controls.map(({ node }) => node)), new Set([ada.uuid]))
  t.same(model.controls[0].target, { service: 'room', method: 'set' })
  t.equal(model.controls.find(({ key }) => key === 'lock/1').description, 'Holds the door')

  await simulation.runUntil(ada.stop())
  t.same(Object.keys(inputsOf(await look())), ['lock/1', 'sign.text'])
})

t.test('valid hints for Home Assistant give controls, until they are withdrawn', async (t) => {
  const { ada, look } = await start(t)
  ada.set('lamp', { level: 5 })
  ada.set('homeassistant/lamp/level', { platform: 'number', call })
  ada.set('homeassistant/on', { call })
  ada.set('homeassistant/ring', { platform: 'button', call })
  ada.set('homeassistant/wrong', { platform: 'number', call, min: 'low' })
  t.same(inputsOf(await look()), {
    'lamp.level': { kind: 'slider', min: 0, max: 100, step: 1 },
    on: { kind: 'switch' },
    ring: { kind: 'button' },
  })
  ada.set('homeassistant/on', false)
  t.same(Object.keys(inputsOf(await look())), ['lamp.level', 'ring'])
})

t.test('rows have the title and unit of their validator, and a hint wins', async (t) => {
  const { host, look } = await start(t)
  typedValues(host, { air: z.number().meta({ title: 'Air', unit: '°C' }) }).set('air', 20)
  t.match((await look()).table.rows, wholeList([{ title: 'Air', unit: '°C' }]))
  host.set('homeassistant/air', { unit_of_measurement: 'K' })
  t.match((await look()).table.rows, wholeList([{ title: 'Air', unit: 'K' }]))
})

t.test('on a device, controls have the rights of a tab, and calls share a node', async (t) => {
  const { simulation } = await startNodes(t, { name: 'stranger' })
  const network = await simulatedDevices(simulation)
  network.allow('tab', 'call', call)
  const host = network.node('laptop')
  await simulation.runUntil(host.start())
  serve(host, ROOM, { set() {}, open() {} })
  host.set('homeassistant/light', { call })
  host.set('homeassistant/safe', { call: 'room.open' })
  const { controls } = await watch(t, simulation, host)()
  t.match(controls, wholeList([{ isAllowed: true }, { isAllowed: false }]))

  let enterCount = 0
  host.on('enter', () => enterCount++)
  const calls = new PageCalls(host, new OwnCaller(host))
  for (const id of [1, 2])
    await simulation.runUntil(calls.invoke({ id, ...controls[0].target, args: [] }))
  const open = calls.invoke({ id: 3, ...controls[1].target, args: [] })
  await t.rejects(open, /may not call room.open/)
  t.strictSame(host.problems(), [], 'no other page turns red')
  await simulation.run(62_000)
  t.equal(enterCount, 1)
  t.same(host.peers(), [])
})

/** Gives all inputs while the first call is open. */
async function drag(values, error?: Error) {
  const sent = []
  const request = async ({ invoke }) => {
    sent.push(...invoke.args)
    if (error) throw error
    return { step: 'result' }
  }
  let failure: string | undefined
  const calls = new ControlCalls(
    request,
    () => {},
    (report) => {
      failure = report?.text
    },
  )
  await Promise.all(values.map((value) => calls.send({ service: 'room', method: 'set' }, [value])))
  return [sent, failure]
}

t.test('only the latest input waits behind an open call', async (t) => {
  t.same(await drag([1, 2, 3, 4]), [['1', '4'], undefined])
  t.same(await drag(['1', '1']), [['"1"'], undefined])
  t.same(await drag([1, 2], new Error('jammed')), [['1', '2'], 'Failed: jammed'])
  t.same((await drag([1, 2], new NetworkError('lost')))[0], ['1'])
})

t.test('a tap starts in time or never, and may then run for long', async (t) => {
  const { simulation, host, ada } = await start(t)
  let startCount = 0
  serve(ada, defineService('blind'), {
    move() {
      startCount++
      return new Promise((resolve) => simulation.schedule(60_000, resolve))
    },
  })
  const calls = new PageCalls(host, new OwnCaller(host))
  const move = { id: 1, node: ada.uuid, service: 'blind', method: 'move', args: [] }
  const tap = (ageMs) => calls.invoke({ ...move, startBy: host.clock.uptime() + START_MS - ageMs })
  const moved = tap(0)
  await simulation.run(61_000)
  t.match(await moved, { step: 'result' })
  await t.rejects(tap(START_MS), /did not reach the server/)

  simulation.partition([[host], [ada]])
  const errors = []
  tap(0).catch((error) => errors.push(error.reason))
  await simulation.run(START_MS + 100)
  t.match(errors, wholeList([/did not reach the device/]))
  simulation.heal()
  await simulation.run(40_000)
  t.equal(startCount, 1)
})

t.test('a failed tap says that nothing was switched only if it was never sent', async (t) => {
  const { simulation, host, ada } = await start(t)
  const failing = (code) => () =>
    Promise.reject(Object.assign(new Error('the motor is away'), { code }))
  const hang = () => new Promise(() => {})
  serve(
    ada,
    defineService('blind'),
    { hang, a: failing('unserved'), b: failing(UNSENT), c: failing('exit') },
    { onError() {} },
  )
  const calls = new PageCalls(host, new OwnCaller(host))
  let id = 0
  const tap = (method) => {
    const startBy = host.clock.uptime() + START_MS
    return calls
      .invoke({ id: ++id, node: ada.uuid, service: 'blind', method, args: [], startBy })
      .catch((error) => whyUnanswered(errorFromData(errorToData(error)), 'pi-2'))
  }

  for (const method of ['a', 'b', 'c'])
    t.equal(await simulation.runUntil(tap(method)), undefined, 'the handler has run')
  const started = tap('hang')
  await simulation.run(1_000)
  simulation.crash(ada, { by: 'power' })
  const unsure = 'pi-2 did not answer. It may have acted or not.'
  t.strictSame(await simulation.runUntil(Promise.all([started, tap('hang')])), [unsure, unsure])
  t.equal(await simulation.runUntil(tap('hang')), 'pi-2 did not answer. Nothing was switched.')
})

t.test('without an answer, the page drops a waiting tap and notices a silent server', async (t) => {
  // Node.js 20 and 22 warn that these timers are experimental.
  catchWarnings(t)
  mock.timers.enable({ apis: ['setTimeout', 'Date'] })
  const pageState = { clockOffsetMs: 0, viewModel: { now: 0 } }
  const startBy = startDeadline(pageState)
  const replies = []
  const failures = []
  const calls = new ControlCalls(
    () => new Promise((resolve) => replies.push(resolve)),
    () => {},
    (report) => failures.push(report?.text),
  )
  const taps = [1, 2].map((value) => calls.send({ service: 'room', method: 'set' }, [value]))
  const overdue = [isOverdue(pageState, startBy)]
  mock.timers.tick(START_MS + 1_000)
  overdue.push(isOverdue(pageState, startBy))
  pageState.viewModel.now = startBy
  overdue.push(isOverdue(pageState, startBy))
  mock.timers.reset()
  t.same(overdue, [false, true, false])
  t.match(failures.at(-1), /was not sent/)

  replies[0]({ step: 'result' })
  await Promise.all(taps)
  t.equal(replies.length, 1)
})

t.test('a refusal does not name the only argument of a control', async (t) => {
  const [, failure] = await drag(['1'], new Error('arguments[0]: enter four digits'))
  t.equal(failure, 'Failed: enter four digits')
})

t.test('the helper node of the page has no card, unlike a program of that name', async (t) => {
  const nodes = [
    { id: 'helper', name: 'page', kind: 'browser' },
    { id: 'program', name: 'page', kind: 'program' },
    { id: 'tab', name: 'phone', kind: 'browser' },
  ]
  const cards = programsOf({ nodes }, { readings: new Map() })
  t.same(
    cards.map(({ node }) => node.id),
    ['program', 'tab'],
  )
})

t.test('a card keeps its key and its controls, disabled, while its program restarts', async (t) => {
  const recent = new RecentControls()
  const look = (now, id, declared) => {
    const nodes = [{ id, name: 'door' }]
    const controls = recent.update({ nodes, controls: declared, now })
    return programsOf({ nodes, controls }, { readings: new Map() })[0]
  }
  const before = look(0, 'first', [{ node: 'first', key: 'lock', target: {} }])
  const after = look(1_000, 'second', [])
  t.equal(after.key, before.key)
  t.strictSame(after.controls, [{ node: 'second', key: 'lock', target: undefined }])
  t.same(look(9_000, 'second', []).controls, [])
})

t.test('the last position of a drag waits for a slow device', async (t) => {
  catchWarnings(t)
  mock.timers.enable({ apis: ['setTimeout'] })
  const sent = []
  const calls = new ControlCalls(
    async ({ invoke }) => ({ step: 'result', count: sent.push(invoke) }),
    () => {},
    () => {},
  )
  const moves = [1, 2].map((value) => calls.send({ startBy: 1 }, [value], () => 9))
  mock.timers.tick(3 * START_MS)
  mock.timers.reset()
  await Promise.all(moves)
  t.match(sent[1], { args: wholeList(['2']), startBy: 9 })
})

t.test('a reading has the words of its options', async (t) => {
  const fan = { kind: 'choice', choices: [{ value: 2, title: 'Fast' }] }
  t.same(
    [wordingOf(fan, '2'), wordingOf(fan, '3'), wordingOf(undefined, 'false')],
    ['Fast', undefined, 'Off'],
  )
})

t.test('a validator without a form or a control gets advice', async (t) => {
  const values = [{ key: 'light' }, { key: 'route', schema: { type: 'array', call: 'cart.go' } }]
  t.match(
    adviceOn({ values, settings: [], methods: [] }),
    wholeList([/^light: .*zod\/mini/, /^route: call needs/]),
  )
})
