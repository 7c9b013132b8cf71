/** No record has the value of a secret that LYRE_SECRETS names (log.md 5.10). */

import t, { type Test } from 'tap'
import { LOG_TEXT_BYTES_MAX, type LogRecordV2 } from '../../../../protocol/log/log.ts'
import { hideOwnSecrets } from '../../../../src/base/secret-redaction.ts'
import type { Observation } from '../../../../src/node/log/recorder.ts'
import { instantNode } from '../../../support/instant-node.ts'
import { PORT, receiverOf } from '../../../support/log-world.ts'
import { World } from '../../../support/world.ts'

const TOKEN = 'tok-"8f%s31\\c2d9'

t.beforeEach(() => hideOwnSecrets({ LYRE_SECRETS: 'TOKEN,PIN', TOKEN, PIN: '904417' }))
t.afterEach(() => hideOwnSecrets({}))

/** Logs the arguments, and returns what a collector and a diagnostics channel get. */
async function log(
  t: Test,
  ...values: unknown[]
): Promise<{ record: LogRecordV2; observation: Observation }> {
  const world = new World()
  const observations: Observation[] = []
  world.channels.set('lyre:text', observations)
  const { events } = await receiverOf(world)
  const desk = instantNode({ headers: { 'X-ZRELOG': `tcp://*:${PORT}` } }, world.host())
  const oven = instantNode({ log: { level: 'error' } }, world.host())
  t.teardown(() => Promise.all([desk.stop(), oven.stop(), world.advance(5_000)]))
  await Promise.all([desk.start(), oven.start()])

  oven.log('error', ...values)
  await world.advance(2_000)
  return { record: events[0].record, observation: observations[0] }
}

t.test('an error loses the value in its text, stack and cause, and stays unchanged', async (t) => {
  const error = new Error(`key ${TOKEN}`, { cause: new Error(TOKEN) })
  const { record, observation } = await log(t, error)
  const wanted = {
    text: 'Error: key $TOKEN',
    fields: { error: { stack: 'key $TOKEN', cause: { message: '$TOKEN' } } },
  }
  t.match([record, observation], [wanted, wanted])
  t.equal(error.message, `key ${TOKEN}`)
})

t.test('each kind of field has the name in place of the value', async (t) => {
  const { record } = await log(t, 'sent', {
    [TOKEN]: new Map([[TOKEN, new Set([TOKEN])]]),
    pins: [904417, 904417n, 7],
    body: JSON.stringify([TOKEN]),
    bytes: Buffer.from(`key=${TOKEN}`),
    model: { toJSON: () => TOKEN },
    get broken() {
      throw TOKEN
    },
  })
  t.strictSame(record.fields, {
    $TOKEN: { $TOKEN: ['$TOKEN'] },
    pins: ['$PIN', '$PIN', 7],
    body: '["$TOKEN"]',
    bytes: '[20 bytes with a secret]',
    model: '$TOKEN',
    broken: '[unreadable: $TOKEN]',
  })
})

t.test('no cut, escape or placeholder leaves a part of the value', async (t) => {
  const endingAt = (length: number): string => `${'x'.repeat(length - TOKEN.length)}${TOKEN}`
  const errors = Array.from({ length: 200 }, (_, index) => [index, new Error(TOKEN)])
  for (const [place, values] of Object.entries({
    'a long text': [endingAt(LOG_TEXT_BYTES_MAX + 2)],
    'a long field': ['', { a: endingAt(LOG_TEXT_BYTES_MAX - 5) }],
    'a long key': ['', { [endingAt(260)]: 1 }],
    'a long list in the text': [[endingAt(LOG_TEXT_BYTES_MAX - 12)]],
    'JSON in a list in the text': [[JSON.stringify(TOKEN)]],
    'the summary of an error': ['', Object.fromEntries(errors)],
    'a text with placeholders': [TOKEN, 3],
  })) {
    const { record } = await log(t, ...values)
    t.notOk(JSON.stringify(record).includes('tok-'), place)
  }
})

t.test('hashes and ids stay, and a channel gets such fields as they were given', async (t) => {
  const fields = { sha: 'ab12'.repeat(16), id: 'Zq8xK2mP0vLw9RtY3nBc7A', error: new Error('no') }
  const { record, observation } = await log(t, 'key=abcdef', fields)
  t.match(record, { text: 'key=abcdef', fields: { sha: fields.sha, id: fields.id } })
  t.equal(observation.fields, fields)
})

t.test('the variables are read again for each error, and else once a second', async (t) => {
  const variables = {}
  hideOwnSecrets(variables)
  const world = new World()
  const observations: Observation[] = []
  world.channels.set('lyre:text', observations)
  const oven = instantNode({}, world.host())
  const logNew = (name: string, level: string, fields?: object): string | undefined => {
    Object.assign(variables, { [name]: `value-of-${name}` })
    oven.log(level, `value-of-${name}`, fields)
    return observations.at(-1)?.text
  }

  t.equal(logNew('A_TOKEN', 'info'), '$A_TOKEN')
  t.equal(logNew('B_TOKEN', 'info'), 'value-of-B_TOKEN')
  await world.advance(1_000)
  t.equal(logNew('C_TOKEN', 'info'), '$C_TOKEN')
  t.equal(logNew('D_TOKEN', 'info', { error: new Error('no') }), '$D_TOKEN')
  t.equal(logNew('E_TOKEN', 'error'), '$E_TOKEN')
})

t.test('the record of a failed round has neither machinery nor a query', async (t) => {
  const world = new World()
  const observations: Observation[] = []
  world.channels.set('lyre:warning', observations)
  const oven = instantNode({}, world.host())
  oven.on('warning', () => {})
  t.teardown(() => Promise.all([oven.stop(), world.advance(5_000)]))
  await oven.start()

  const response = { message: 'GET /?key=LEAK', config: { key: 'LEAK', retry() {} } }
  void oven.every(10_000, () => Promise.reject(response))
  await world.advance(100)
  t.match(observations[0]?.text, 'GET /?key=[hidden]')
  t.strictSame(observations[0]?.fields?.error, { message: 'GET /?key=[hidden]' })
})
