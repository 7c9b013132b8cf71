/** The right `set`, and the values of different devices. */

import t from 'tap'
import { PeerValues } from '../../../protocol/values/peer-values.ts'
import { encodeValue, encodeValues } from '../../../protocol/values/values.ts'
import { uuidOf } from '../../support/harmony.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { household } from '../../support/rights.ts'

const shown = (lyre) => lyre.values().map(({ peer, key }) => `${peer.name} ${key}`)

t.test('a value is shown only while a rule allows it (values.md 6.1)', async (t) => {
  const { simulation, node, change } = await household(t, ['door', 'reader'], ['-everyone set *'])
  const door = await node('door')
  const reader = await node('reader')
  const changes = []
  door.on('value', ({ key, value, previous }) => changes.push([key, value, previous]))
  reader.set('lock', 'open')
  reader.set('lyre/own', 1)
  await simulation.run(500)
  reader.set('lock', 'closed')
  await simulation.run(500)
  t.same(shown(door), ['reader lyre/own'])
  t.match(
    door.refusals,
    wholeList([/^forbidden: reader may not set lock.*lyre allow reader set lock$/]),
  )
  t.same(reader.refusals, door.refusals)
  await change('reader set lock')
  t.same(shown(door), ['reader lyre/own', 'reader lock'])
  await change('-reader set lock')
  reader.set('lock', undefined)
  await simulation.run(500)
  t.strictSame(changes.slice(1), [
    ['lock', 'closed', undefined],
    ['lock', undefined, 'closed'],
  ])
})

t.test('the kept values of a revoked device go at once (values.md 6.2)', async (t) => {
  const { simulation, node, until, revoke } = await household(t, ['door', 'reader'])
  const door = await node('door')
  door.values()
  const gone = await node('reader')
  const present = await node('reader')
  gone.set('card', 1, { keepMs: 60_000 })
  present.set('lyre/own', 1, { keepMs: 60_000 })
  await simulation.run(500)
  await until(gone.stop())
  await simulation.run(500)
  t.equal(shown(door).length, 2)
  await revoke('reader')
  t.same(shown(door), [])
})

/** Lets a node with a stable id set a value, and exit. */
function visit(known, index, device, { id = 'one', bytes = 1 } = {}) {
  const peer = { uuid: uuidOf(index), name: `${index}`, headers: { 'X-LYRE-ID': id }, device }
  const entry = { key: 'k', data: encodeValue(new Uint8Array(bytes)), ageMs: 0, keepMs: 1_000 }
  known.handleMessage(peer, [encodeValues({ isAll: true, entries: [entry] })], 0)
  known.handleExit(peer, 0)
  return known.list('k', 0).map(({ peer }) => peer.name)
}

t.test('a copied stable id replaces no values of another device (values.md 6.3)', async (t) => {
  const known = new PeerValues()
  visit(known, 1, { id: 'door' })
  visit(known, 2, { id: 'reader' })
  t.same(visit(known, 3, { id: 'door', via: 'tab' }), ['1', '2', '3'])
  t.same(visit(known, 4, { id: 'door' }), ['2', '3', '4'])
})

t.test('a device that fills the memory loses its own old values (values.md 6.4)', async (t) => {
  const known = new PeerValues()
  let names = visit(known, 1, { id: 'door' })
  for (let index = 2; index < 80; index++) {
    names = visit(known, index, { id: 'reader' }, { id: `${index}`, bytes: 60_000 })
  }
  t.same([names.includes('1'), names.includes('2')], [true, false])
})
