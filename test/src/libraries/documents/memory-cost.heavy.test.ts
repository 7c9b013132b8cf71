/** Messages of Yjs and Automerge are measured before they are parsed. */

import { cbor } from '@automerge/automerge-repo'
import t from 'tap'
import * as Y from 'yjs'
import {
  costOfCbor,
  costOfStateVector,
  costOfUpdate,
} from '../../../../src/libraries/documents/memory-cost.ts'

const DATA = { list: [1, -300, 1.5, 0.1, 2n, 'ü', null, undefined, true], bytes: new Uint8Array(3) }

function updateOf(edit) {
  const doc = new Y.Doc()
  edit(doc)
  return Y.encodeStateAsUpdate(doc)
}

function nested(depth) {
  let value = []
  for (let level = 0; level < depth; level++) value = [value]
  return value
}

t.test('all that Yjs and Automerge write has a cost, and no shortened copy has', async (t) => {
  const update = updateOf((doc) => {
    const text = doc.getText('text')
    text.insert(0, 'soup', { bold: true })
    text.insertEmbed(2, { image: 'a.png' })
    text.delete(0, 1)
    const types = [new Y.XmlElement('p'), new Y.XmlHook('hook'), new Y.XmlText(), new Y.Doc()]
    doc.getArray('list').push([DATA, new Uint8Array(9), ...types])
    doc.getMap('map').set('gone', new Y.Map([['collected', 1]]))
    doc.getMap('map').set('kept', new Y.Map([['inner', 1]]))
    doc.getMap('map').delete('gone')
  })
  for (const [costOf, message] of [
    [costOfUpdate, update],
    [costOfStateVector, Y.encodeStateVectorFromUpdate(update)],
    [costOfCbor, cbor.encode({ ...DATA, at: new Date(), long: 'x'.repeat(300) })],
  ]) {
    t.ok(costOf(message) < 20_000, costOf.name)
    const costs = Array.from(message, (_, length) => costOf(message.subarray(0, length)))
    t.same(new Set(costs), new Set([undefined]))
  }
})

t.test('a count without its items is malformed', async (t) => {
  t.equal(costOfUpdate(Uint8Array.of(1, 0xff, 0xff, 0xff, 0x0f, 1, 0)), undefined)
  t.equal(costOfCbor(Uint8Array.of(0x9a, 0x01, 0xff, 0xff, 0xff)), undefined)
})

t.test('small objects cost far more than their bytes, and binary data costs nothing', async (t) => {
  const costs = (value) => [
    costOfUpdate(updateOf((doc) => doc.getMap().set('key', value))),
    costOfCbor(cbor.encode(value)),
  ]
  for (const cost of costs(Array(10_000).fill({}))) t.ok(cost > 640_000)
  for (const cost of costs(new Uint8Array(1_000_000))) t.ok(cost < 4_000)
  for (const cost of costs(nested(900))) t.ok(Number.isFinite(cost))
  t.same(costs(nested(1_100)), Array(2).fill(Number.POSITIVE_INFINITY))
})
