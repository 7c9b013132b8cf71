import t from 'tap'
import {
  isNonArrayObject,
  isObject,
  isRecord,
  isSerializedAsFields,
  toPlainData,
} from '../../../protocol/base/plain-data.ts'

function hasBytes(value: unknown): boolean {
  let isFound = false
  toPlainData(value, () => {
    isFound = true
  })
  return isFound
}

t.test('each check for objects accepts less than the one before', async (t) => {
  const values = [null, 'a', [], new Uint8Array(1), new Map(), { toJSON() {} }, {}]
  t.strictSame(values.filter(isObject), values.slice(2))
  t.strictSame(values.filter(isNonArrayObject), values.slice(3))
  t.strictSame(values.filter(isRecord), values.slice(4))
  t.strictSame(values.filter(isSerializedAsFields), values.slice(6))
})

t.test('bytes are found anywhere in data', async (t) => {
  const bytes = new Uint8Array(2)
  for (const data of [bytes, [1, bytes], { a: { b: [bytes] } }]) t.equal(hasBytes(data), true)
  for (const data of [1, 'a', null, [1, 'b'], { a: { b: [] } }]) {
    t.equal(hasBytes(data), false)
  }
})

t.test('data that JSON would change is an error', async (t) => {
  for (const data of [Number.NaN, [Number.POSITIVE_INFINITY], { a: new Map() }, new Set([1])]) {
    t.throws(() => hasBytes(data), { name: 'TypeError', message: /is no JSON data/ })
  }
})

const asJson = (data) => JSON.parse(JSON.stringify(toPlainData(data, (bytes) => `${bytes}`)))

t.test('what JSON can hold becomes what JSON makes of it', async (t) => {
  class Point {
    x = 1
    length() {}
  }
  class Empty {}
  const data = {
    ...{ at: new Date(0), gone: undefined, act() {}, list: [null] },
    ...{ boxes: [Object('a'), Object(1)], url: new URL('http://a/'), point: new Point() },
    ...{ empty: new Empty(), bare: Object.create(null), key: { toJSON: (key) => key } },
    ...JSON.parse('{"__proto__":{"a":1}}'),
  }
  t.strictSame(asJson(data), JSON.parse(JSON.stringify(data)))
})

t.test('toJSON() hides fields, also beside bytes, and may return bytes', async (t) => {
  const account = { pin: '0000', salt: Buffer.of(1), toJSON: () => ({ photo: Buffer.of(2) }) }
  t.same(asJson([account, Uint8Array.of(3)]), [{ photo: '\x02' }, '3'])
  t.equal(hasBytes({ cache: new Map(), salt: Buffer.of(1), toJSON: () => 1 }), false)
})

t.test('an error keeps its name, its message and its fields, but not its stack', async (t) => {
  const error = Object.assign(new RangeError('too hot'), { code: 'HOT' })
  t.same(asJson(error), { name: 'RangeError', message: 'too hot', code: 'HOT' })
})

t.test('what would arrive as garbage is named, with its place', async (t) => {
  class Secretive {
    #degrees = 21
    get degrees() {
      return this.#degrees
    }
  }
  const nameless = Object.create(null, { [Symbol.toStringTag]: { value: 'Odd' } })
  for (const [value, name] of [
    ...[new Float32Array(1), new Uint8ClampedArray(1), new ArrayBuffer(1), /a/, new Secretive()]
      .concat([new DataView(new ArrayBuffer(1)), Promise.resolve(), new WeakMap()])
      .map((value) => [value, `an instance of ${value.constructor.name}`]),
    [nameless, 'an instance of Odd'],
    [() => {}, 'a function'],
    [1n, 'a bigint'],
    [undefined, 'undefined'],
    [new Date(Number.NaN), 'an invalid Date'],
  ]) {
    t.throws(() => asJson({ list: [value] }), { message: `${name} at list[0] is no JSON data` })
  }
  const loop = { ['k'.repeat(200)]: [] }
  Object.values(loop)[0].push(loop)
  t.throws(() => asJson(loop), { message: /^the data at k+… refers to itself/ })
})

t.test('an instance is refused if it would lose a getter or an inherited field', async (t) => {
  class Reading {
    room = 'hall'
    get celsius() {
      return 21
    }
  }
  const heir = Object.assign(Object.create({ celsius: 21 }), { room: 'hall' })
  for (const value of [new Reading(), heir])
    t.throws(() => asJson({ last: value }), /at last would lose its field celsius/)
  const copied = Object.defineProperty(new Reading(), 'celsius', { value: 21, enumerable: true })
  t.strictSame(asJson(copied), { room: 'hall', celsius: 21 })
})
