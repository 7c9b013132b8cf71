/** The fields that an error leaves behind (calls.md 5.5, log.md 5.12). */

import t from 'tap'
import { hasMachinery, withoutMachinery } from '../../../protocol/base/machinery.ts'
import { jsonFor } from '../../../protocol/log/fields.ts'

class Client {
  send() {}
}
class Point {
  x = 1
}
class Serialized {
  constructor(json) {
    this.json = json
    this.round = () => {}
  }
  toJSON() {
    return this.json
  }
}

const retry = () => {}
const failure = (fields) => Object.assign(new Error('no'), fields)
const unreadable = {
  get key() {
    throw new Error('closed')
  },
}

t.test('a function or an instance that hides its fields is machinery, at any depth', async (t) => {
  for (const [name, part] of Object.entries({
    retry,
    client: new Client(),
    url: new URL('http://pi'),
    subclass: new (class extends Array {})(),
    headers: new Serialized({ key: 'x' }),
    list: new Serialized(['x']),
  })) {
    const fields = [part, { a: [part] }, new Map([['a', part]]), new Set([part])]
    t.strictSame(fields.map(hasMachinery), [true, true, true, true], name)
  }
})

t.test('data, an instance that becomes a scalar, and another error are details', async (t) => {
  const circle = { list: Array.from({ length: 200_000 }, (_, index) => index) }
  const details = [1n, null, new Date(0), Buffer.of(1), new Point(), new Serialized('1.5')]
  t.notOk(hasMachinery([details, Object.assign(circle, { circle }), failure({ retry })]))
})

t.test('a field that cannot be read to its end counts as machinery', async (t) => {
  const endless = () => Object.defineProperty({}, 'next', { get: endless, enumerable: true })
  t.strictSame([unreadable, endless()].map(hasMachinery), [true, true])
})

t.test('an object that is thrown in place of an error loses its machinery', async (t) => {
  const response = { status: 503, config: { retry } }
  for (const thrown of [response, new Serialized(response)])
    t.strictSame(withoutMachinery(thrown), { status: 503 })
  for (const thrown of ['no', failure({ retry }), new Point()])
    t.equal(withoutMachinery(thrown), thrown)
  t.equal(withoutMachinery(unreadable), '[unreadable]')
})

t.test('the log leaves out the machinery of each error, also behind its toJSON()', async (t) => {
  const config = { key: 'x', retry }
  const toJSON = () => ({ config: { key: 'x' }, url: 'http://pi/', status: 503 })
  const cause = failure({ config, url: new URL('http://pi'), toJSON, stack: undefined })
  const error = failure({ config, cause, at: new Date(0), stack: undefined })
  t.strictSame(JSON.parse(jsonFor({ error })).error, {
    name: 'Error',
    message: 'no',
    cause: { name: 'Error', message: 'no', url: 'http://pi/', status: 503 },
    at: '1970-01-01T00:00:00.000Z',
  })
})
