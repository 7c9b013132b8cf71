/** A queue is a service, so the command, tabs, the dashboard and rights reach it as any other. */

import t from 'tap'
import { readArguments } from '../../../../protocol/descriptions/fields.ts'
import { checkCommand } from '../../../../src/json-lines/command-schemas.ts'
import { hostQueue, useQueue, work } from '../../../../src/libraries/jobs/index.ts'
import {
  defineService,
  serve,
  use,
  watchDescriptions,
} from '../../../../src/libraries/services/index.ts'
import { FAILURE_LOGS } from '../../../../src/node/warnings/log-failure.ts'
import { TabCalls } from '../../../../web/client/tab-calls.ts'
import { TAB_COMMANDS } from '../../../../web/server/tabs/tab-commands.ts'
import { TabNodeCalls } from '../../../../web/server/tabs/tab-node-calls.ts'
import { Tabs } from '../../../../web/server/tabs/tabs.ts'
import { lyre } from '../../../support/command.ts'
import { household } from '../../../support/rights.ts'
import { codesOf, openWarehouse, picks, untilAborted } from './warehouse.ts'

t.test('lyre call adds, lists and cancels jobs, and gets results', async (t) => {
  const { simulation, worker, office } = await openWarehouse(t)
  const call = (...args) => lyre(['call', ...args], { simulation })
  t.has(await call('picks.add', '{"item":"nails"}', '{"id":"a"}'), { code: 0, text: 'a' })
  t.match(await call('picks.add', '{"item":7}'), { code: 1, errors: /job\.item/ })
  t.match(await call('picks.add', '{"item":"a"}', '{"di":"a"}'), {
    code: 1,
    errors: /no option di/,
  })
  t.match(await call('picks.result', 'a'), { code: 1, errors: /has not ended: ask again/ })
  const id = (await call('picks.add', '{"item":"glue"}')).text
  t.match((await call('picks.cancel', id)).text, /"state":"cancelled"/)
  t.match(JSON.parse((await call('picks.list', '{"state":"waiting"}')).text), {
    jobs: { length: 1, 0: { id: 'a', job: { item: 'nails' } } },
  })
  t.notOk(office.problems().some(({ code }) => code === 'handler-failed'))

  await worker('ada')
  t.has(await call('picks.result', 'a'), { code: 0, text: '{"by":"ada"}' })
})

t.test('lyre call takes the number of an order as its id', async (t) => {
  const { simulation, add } = await openWarehouse(t)
  const call = (...args) => lyre(['call', ...args], { simulation })
  await add('17')
  t.match((await call('picks.get', '17')).text, /"id":"17"/)
  t.match((await call('picks.cancel', '17')).text, /"state":"cancelled"/)
  t.match((await call('picks.result', '17')).errors, /the job 17 .* was cancelled/)
  t.match((await call('picks.add', '{"item":"a"}', '{"id":17}')).errors, /already has a job 17/)
  t.match((await call('picks.add', '{"item":"a"}', '{"id":1.5}')).errors, /id has to be a string/)
})

t.test('lyre call takes an id as it was typed, whatever else it looks like', async (t) => {
  const { simulation, add } = await openWarehouse(t)
  const get = async (id) => (await lyre(['call', 'picks.get', id], { simulation })).text
  const ids = ['1042', '1042.0', '1042.1', '1042.10', '1e3', 'true', 'null', '[1]']
  for (const id of ids) await add(id)
  for (const id of ids) t.equal(JSON.parse(await get(id)).id, id)
  t.match(await get('"1042.10"'), /"id":"1042.10"/)
  for (const flags of [['--all'], ['--peer', 'office']]) {
    const { text, errors } = await lyre(['call', 'picks.get', '1042.0', ...flags], { simulation })
    t.same([text.includes('"id":"1042.0"'), errors], [true, ''])
  }
})

t.test('the host logs no error that it has answered a client with', async (t) => {
  const { add, queue, until, office, shop } = await openWarehouse(t)
  const logged = []
  for (const node of [office, shop]) FAILURE_LOGS.set(node, ({ text }) => logged.push(text))
  await add('a')
  await t.rejects(until(queue.add({ item: 'other' }, { id: 'a' })), { code: 'conflict' })
  await t.rejects(until(queue.discard('a')), { code: 'state' })
  await t.rejects(until(queue.cancel('b')), { code: 'unknown' })
  t.strictSame(logged, [])

  serve(office, defineService('orders'), { cancel: (id) => useQueue(office, picks).cancel(id) })
  await t.rejects(until(use(shop, defineService('orders')).cancel('b')), { code: 'unknown' })
  t.equal(logged.length, 1, 'it is a failure if a handler of the program passes it on')
})

t.test('lyre status shows a failed job', async (t) => {
  const { simulation, worker, add, result } = await openWarehouse(t, { attemptsMax: 1 })
  await worker('ada', () => Promise.reject(new Error('jammed')))
  await t.rejects(result(await add('a')))
  t.match((await lyre(['status'], { simulation })).text, /picks has a failed job.*a: jammed/)
})

t.test('lyre status shows a hung job, also after a restart of the host', async (t) => {
  const { simulation, worker, add, result, run, queue, until, office, host } =
    await openWarehouse(t)
  await worker('ada', ({ id, signal }, sleep) => (id === 'b' ? untilAborted(signal) : sleep(1_000)))
  for (const id of ['a', 'b', 'c']) await add(id)
  await result('a')
  await until(office.stop())
  const again = await host()
  await run(65_000)
  const { text } = await lyre(['status'], { simulation })
  t.match(text, /picks wait, while b on ada has shown no progress .*: restart the worker/)
  await until(queue.cancel('b'))
  await run(2_000)
  t.strictSame(codesOf(again), [])
})

t.test('lyre pipe adds a job and gets its result', async (t) => {
  const { simulation, worker } = await openWarehouse(t)
  await worker('ada')
  const input = `{"call":"picks.add","args":[{"item":"nails"},{"id":"a"}]}
{"call":"picks.result","args":["a"]}
`
  const { text } = await lyre(['pipe'], { simulation, input })
  t.match(text, /"reply":"call","value":"a".*"reply":"call","value":\{"by":"ada"\}/s)
})

t.test('Operate gets a form for a job, and its tab adds one', async (t) => {
  const { simulation, shop, office, worker, result, run } = await openWarehouse(t)
  const watch = watchDescriptions(shop, () => {})
  await worker('ada')
  await run(2_000)
  const { methods } = watch.get(office.uuid)
  const [job, options] = readArguments(methods.find(({ method }) => method === 'add').schema)
  t.match([job, options], [{ properties: [{ name: 'item' }] }, { isOptional: true }])

  const tabs = new Tabs({ clock: shop.clock, lyre: shop, peersMax: 1, viewModel: () => ({}) })
  t.teardown(() => tabs.close())
  const events = []
  tabs.addStream((event) => events.push(JSON.parse(event.slice('data:'.length))))
  const args = ['{"item":"nails"}', '{"id":"a"}']
  const commands = [{ invoke: { id: 1, service: 'picks', method: 'add', args } }]
  const [{ stream }] = events
  tabs.handlePost({ tab: 'a', isNew: true, stream, first: 1, attempt: 0, seen: 0, commands })
  await simulation.runUntil(() => events.some(({ line }) => line?.result))
  t.same(await result('a'), { by: 'ada' })
})

t.test('the right to add jobs is not the right to take them', async (t) => {
  const rules = [
    'office serve picks',
    'office serve picks/work',
    'shop call picks.*',
    'ada call picks/work.*',
  ]
  const { node, outcome, until, simulation } = await household(t, ['office', 'shop', 'ada'], rules)
  const office = await node('office', { state: '/state' })
  const shop = await node('shop')
  const ada = await node('ada')
  await until(hostQueue(office, picks))
  await until(work(shop, picks, () => ({ by: 'shop' })))
  await until(useQueue(shop, picks).add({ item: 'nails' }, { id: 'a' }))
  t.match(await outcome(useQueue(ada, picks).add({ item: 'glue' })), /^forbidden: .*picks\.add/)
  await simulation.run(40_000)
  t.match(shop.problems().find(({ code }) => code === 'queue-unreachable').text, /picks\/work/)

  await until(work(ada, picks, () => ({ by: 'ada' })))
  t.same(await outcome(useQueue(shop, picks).result('a')), { by: 'ada' })
})

t.test('a tab adds a job and gets its result', async (t) => {
  const { shop, worker, until } = await openWarehouse(t)
  await worker('ada')
  const node = new TabNodeCalls(shop, shop.clock, ({ call }) => tab.bridge.handleStep(call))
  const tab = new TabCalls(
    async (line) => node.run(checkCommand(line, TAB_COMMANDS).fields),
    async () => 0,
  )
  const queue = tab.remote(defineService('picks'), {}, false)
  const id = await until(queue.add({ item: 'nails' }))
  t.same(await until(queue.result(id)), { by: 'ada' })
})
