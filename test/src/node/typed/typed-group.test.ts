/** typedGroup() between simulated nodes. */

import t from 'tap'
import * as z from 'zod'
import { text, typedGroup, UsageError } from '../../../../src/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { startNodes } from '../../../support/simulation.ts'

const ORDER = z.object({ id: z.number(), at: z.coerce.date().optional() })

/** The kitchen subscribes to the orders of the till. */
async function start(t, { schema = ORDER, ...options } = {}) {
  const { simulation, nodes } = await startNodes(
    t,
    { name: 'till', ...options },
    { name: 'kitchen', limits: { jsonBytesMax: 65_536 } },
  )
  const [till, kitchen] = nodes
  const orders = []
  const warnings = []
  for (const node of nodes)
    node.on('warning', ({ code, text }) => warnings.push(`${code}: ${text}`))
  const subscription = typedGroup(kitchen, 'orders', schema).subscribe(({ peer, value }) =>
    orders.push([peer.name, value]),
  )
  await simulation.run(3_000)
  const { shout } = typedGroup(till, 'orders', ORDER)
  return { simulation, till, kitchen, shout, subscription, orders, warnings }
}

t.test('a value travels as one frame of JSON, and listeners get it validated', async (t) => {
  const { simulation, till, kitchen, shout, orders, warnings } = await start(t)
  const frames = []
  kitchen.on('shout', ({ content }) => frames.push(content.map(text))).join('other')
  t.equal(shout({ id: 1, at: new Date(0) }), 1)
  till.shout('orders', '\ufeff{"id":2}')
  await simulation.run(100)
  till.shout('other', 'no JSON')
  await simulation.run(100)

  t.strictSame(frames[0], ['{"id":1,"at":"1970-01-01T00:00:00.000Z"}'])
  t.strictSame(orders, [
    ['till', { id: 1, at: new Date(0) }],
    ['till', { id: 2 }],
  ])
  t.strictSame(warnings, [])
})

t.test('close() ends the listener, and the node stays in the group', async (t) => {
  const { simulation, shout, subscription, orders } = await start(t)
  subscription.close()
  await simulation.run(100)
  t.equal(shout({ id: 1 }), 1)
  await simulation.run(100)
  t.strictSame(orders, [])
})

const throwing = { '~standard': { version: 1, vendor: 'test', validate: () => JSON.parse('{') } }
for (const [content, reason, schema] of [
  ['{"id":"secret"}', /the value of orders is invalid: value\.id/],
  ['secret', /it is not JSON$/],
  [Uint8Array.of(34, 255, 34), /it is not JSON$/],
  ['\x01{"~secret":1}', /it is not JSON$/],
  [['{"id":1}', ''], /it is not exactly one frame$/],
  ['['.repeat(2_000), /more than 1000 levels of nesting$/],
  [`"${'x'.repeat(70_000)}"`, /the limit is 65536$/],
  ['{"id":1}', /the validator of orders has thrown/, throwing],
  ['{"id":1}', /has to be synchronous/, ORDER.refine(async () => true)],
]) {
  t.test(`an invalid shout gives one warning and a problem: ${reason}`, async (t) => {
    const { simulation, till, kitchen, orders, warnings } = await start(t, { schema })
    for (let count = 0; count < 100; count++) till.shout('orders', content)
    await simulation.run(1_000)
    t.match(warnings, wholeList([/^shout-invalid: a shout of till to orders is ignored/]))
    t.match(warnings[0], reason)
    t.notMatch(warnings[0], /secret/)
    t.strictSame(orders, [])
    t.match(kitchen.problems(), wholeList([{ code: 'shout-invalid', subject: 'till orders' }]))
  })
}

t.test('an invalid shout is printed once if no handler receives the warning', async (t) => {
  const printed = t.capture(console, 'warn', () => {})
  const { simulation, till, kitchen } = await start(t, { name: 'till\u001b' })
  typedGroup(kitchen, 'bills', ORDER).subscribe(() => {})
  till.shout('orders', 'heard')
  await simulation.run(100)
  kitchen.removeAllListeners('warning')
  for (let count = 0; count < 100; count++) till.shout('bills', 'unheard')
  await simulation.run(100)
  const line = /^lyre: a shout of till to bills is ignored, because it is not JSON$/
  t.match(printed.args().flat(), wholeList([line]))
})

t.test('a Date that the validator would not restore arrives as a Date', async (t) => {
  for (const schema of [z.object({ at: z.date() }), z.custom()]) {
    const { simulation, till, orders } = await start(t, { schema })
    typedGroup(till, 'orders', schema).shout({ at: new Date(0) })
    await simulation.run(100)
    t.strictSame(orders, [['till', { at: new Date(0) }]])
  }
})

t.test('the problem lasts until a while after the next valid shout', async (t) => {
  const { simulation, till, kitchen, shout } = await start(t)
  const countAfter = async (ms) => {
    await simulation.run(ms)
    return kitchen.problems().length
  }
  till.shout('orders', '{}')
  t.equal(await countAfter(120_000), 1)
  shout({ id: 1 })
  t.strictSame([await countAfter(1_000), await countAfter(60_000)], [1, 0])
})

t.test('a node that was not awaited is named as the mistake', async (t) => {
  const { till } = await start(t)
  t.throws(() => typedGroup(Promise.resolve(till), 'orders', ORDER), /not a Promise$/)
})

t.test('the sender refuses a value that its receivers would ignore', async (t) => {
  const { till, shout } = await start(t)
  const anything = typedGroup(till, 'orders', z.unknown())
  t.throws(() => shout({ id: '1' }), /not sent, because the value of orders is invalid/)
  for (const value of [() => {}, [Symbol()], { cache: new WeakMap() }])
    t.throws(() => anything.shout(value), UsageError)
  t.equal(till.diagnostics().messages.sent, 0)
})

t.test('the policy of the group applies', async (t) => {
  const { simulation, shout, orders } = await start(t, { overflow: { orders: 'keep-latest' } })
  for (let id = 1; id <= 5_000; id++) shout({ id })
  await simulation.run(1_000)
  t.strictSame([orders.length < 5_000, orders.at(-1)[1]], [true, { id: 5_000 }])
})

const OWN_LINE = /\(at .*typed-group\.test\.ts:\d+:\d+\)$/
const TRAPS = {
  'group-wildcard': ({ till }) => typedGroup(till, 'orders.*', ORDER).subscribe(() => {}),
  'date-as-string': ({ till }) =>
    typedGroup(till, 'times', z.unknown()).shout([new Date(0), new URL('http://a/')]),
}
for (const [code, act] of Object.entries(TRAPS)) {
  t.test(`${code} comes with the line of the program`, async (t) => {
    const site = await start(t)
    await act(site)
    await site.simulation.run(20_000)
    t.match(site.warnings, wholeList([new RegExp(`^${code}: `)]))
    t.match(site.warnings[0], OWN_LINE)
  })
}

t.test('a program that floods a slow link through a typed group gets queue-long', async (t) => {
  const { simulation, till, warnings } = await start(t, { schema: z.string() })
  simulation.setLinks({ bandwidthBytes: 20_000 })
  const { shout } = typedGroup(till, 'orders', z.string())
  till.every(100, () => void shout('x'.repeat(10_000)))
  await simulation.run(60_000)
  t.match(warnings, wholeList([/^queue-long: /]))
})
