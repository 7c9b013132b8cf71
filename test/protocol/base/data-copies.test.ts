import t from 'tap'
import { copyData, OMITTED } from '../../../protocol/base/data-copies.ts'

t.test('a copy shares no object, list, map or set with its original', async (t) => {
  const row = { id: 1 }
  const data = { rows: [row], byId: new Map([[1, row]]), all: new Set([row]), at: new Date(0) }
  const copy = copyData(data)
  t.strictSame(copy, data)
  t.notOk([copy.rows[0], copy.byId.get(1), ...copy.all].includes(row))
  t.equal(copy.at, data.at)
})

t.test('a copy has what toJSON() gives, and a field called __proto__ stays one', async (t) => {
  t.strictSame(copyData([{ toJSON: () => ({ id: 1 }) }]), [{ id: 1 }])
  const data = JSON.parse('{"__proto__":{"isAdmin":true},"pin":1}')
  for (const keys of [new Map(), new Map([[data, ['pin']]])]) {
    const copy = copyData(data, { keys, replacement: OMITTED })
    t.strictSame([copy.isAdmin, Object.keys(copy)[0]], [undefined, '__proto__'])
  }
})

t.test('an edit changes the named fields of one object', async (t) => {
  const rows = [1, 2].map((id) => ({ id, pin: 7, hash: 'x' }))
  const keys = new Map([[rows[0], ['pin', 'hash']]])
  t.strictSame(copyData(rows, { keys, replacement: OMITTED }), [{ id: 1 }, rows[1]])
  t.strictSame(copyData(rows, { keys, replacement: 0 }), [{ id: 1, pin: 0, hash: 0 }, rows[1]])
})
