/** What keeps the devices in a feed apart. */

import { createHmac } from 'node:crypto'
import t from 'tap'
import { Acks } from '../../../protocol/feeds/acks.ts'
import { isOriginOf, originOfDevice } from '../../../protocol/feeds/device-origins.ts'
import { FetchScheduler } from '../../../protocol/feeds/fetch-scheduler.ts'
import { admitMessage, stillCounts } from '../../../protocol/feeds/message-authorization.ts'
import { Position } from '../../../protocol/feeds/read-position.ts'
import { decodeReplaced, encodeReplaced } from '../../../protocol/feeds/saved-state.ts'

const prove = (key, data) => createHmac('sha256', key).update(data).digest()

t.test('feeds.md 9.1: an origin belongs to one device', async (t) => {
  const device = 'ab'.repeat(32)
  const origin = originOfDevice(prove, device, '4142430000000000')
  const hash = prove(Buffer.from(device, 'hex'), 'LYRE-ORIGINABC').toString('hex')
  t.equal(origin, `414243${hash.slice(0, 10)}`)
  t.ok(isOriginOf(prove, device, origin))
  t.notOk(isOriginOf(prove, 'cd'.repeat(32), origin))
})

/** The device `pi`. Another device has the origin `theirs` and the name `door`. */
function senderWith(rights, hasDevice = true) {
  const refused = []
  const allows = (right) => rights.includes(right)
  const tries = (right) => allows(right) || refused.push(right) === 0
  const nameOf = (name) => (name.startsWith('pi/') ? name : `pi/${name}`)
  const isForeign = (origin) => origin === 'theirs'
  const isVacant = (name) => name !== 'door' && !name.startsWith('pi/')
  return { refused, hasDevice, allows, tries, nameOf, isForeign, isVacant }
}

const OWN = { id: 'own', origin: 'mine', writer: 'door', isOwn: true, ranges: [{}] }
const ACK = { reader: 'pi/a', name: 'pi/a', origin: 'mine', branchPositions: [{}] }
const ackFrom = (sender, changes, isRelayed = false) =>
  admitMessage(sender, { type: 'done', isRelayed, ack: { ...ACK, ...changes } })?.ack

t.test('feeds.md 9.2: a log counts only from its author or a keeper', async (t) => {
  const logs = [
    OWN,
    { ...OWN, id: 'copy', isOwn: false },
    { ...OWN, id: 'taken', origin: 'theirs' },
  ]
  const idsWith = (...rights) =>
    admitMessage(senderWith(rights), { type: 'have', logs }).logs.map(({ id }) => id)
  t.same(idsWith(), [])
  t.same(idsWith('append'), ['own'])
  t.same(idsWith('keep'), ['copy'])
  t.same(idsWith('append', 'keep'), ['own', 'copy', 'taken'])
  const sender = senderWith([])
  admitMessage(sender, { type: 'have', logs: [OWN, { ...OWN, isOwn: false, ranges: [] }] })
  t.same(sender.refused, ['append'], 'a log without entries is no cause for a warning')
  t.same(admitMessage(sender, { type: 'hello' }), { type: 'hello' })
})

t.test('feeds.md 9.3: only a keeper can name a writer of another device', async (t) => {
  const answer = { type: 'batch', batches: [{ writer: 'door' }, {}] }
  const writer = senderWith(['append'])
  t.same(admitMessage(writer, answer).batches, [{ writer: 'pi/door' }, {}])
  t.same(admitMessage(senderWith(['keep']), answer), answer)
  const [log] = admitMessage(writer, { type: 'have', logs: [OWN] }).logs
  t.equal(log.writer, 'pi/door')
  t.same([stillCounts(writer, log), stillCounts(writer, OWN)], [true, false])
})

t.test('feeds.md 9.4: a receipt counts only from its reader or a keeper', async (t) => {
  const reader = senderWith([])
  const keeper = senderWith(['keep'])
  t.same(ackFrom(reader, {}), ACK)
  for (const sent of [[{}, true], [{ name: 'door' }], [{ reader: 'door' }], [{ reader: '' }]]) {
    t.same([ackFrom(reader, ...sent), !ackFrom(keeper, ...sent)], [undefined, false])
  }
  t.match(ackFrom(senderWith([], false), { reader: 'door', name: 'door' }), {
    reader: /^pi\/door$/,
    name: 'pi/door (unverified)',
  })
})

t.test('feeds.md 9.5: a vacant name can be given up, and confirms nothing', async (t) => {
  const sender = senderWith([])
  const former = { reader: 'a', name: 'a' }
  t.equal(ackFrom(sender, former), undefined)
  t.same(ackFrom(sender, { ...former, isForgotten: true }).branchPositions, [])
  const reader = `door\n${'1'.repeat(16)}\n${'2'.repeat(16)}`
  t.equal(ackFrom(sender, { reader, isForgotten: true }), undefined)
})

t.test('feeds.md 9.6: a device with too many receipts loses only its own', async (t) => {
  const dropped = []
  const acks = new Acks(
    ({ name }) => dropped.push(name),
    ({ name }) => name.split('/')[0],
  )
  const ranges = Array.from({ length: 256 }, (_, at) => ({ first: 2 * at + 1, last: 2 * at + 1 }))
  const branchPositions = Array(100).fill({ epochRanges: [], ranges, passed: [] })
  for (const name of ['valve', 'pi/1', 'pi/2', 'pi/3']) {
    acks.put(
      { reader: name, name, origin: 'o', branchPositions: name === 'valve' ? [] : branchPositions },
      false,
    )
  }
  t.same(dropped, ['pi/1'])
})

t.test('feeds.md 9.6: a device with too many origins loses only its own positions', async (t) => {
  const dropped = []
  const position = new Position()
  position.watcher = {
    isPresent: (origin) => origin !== 'door',
    authorOf: (origin) => origin.split('/')[0],
    onDrop: (origin) => dropped.push(origin),
  }
  const epochRanges = Array.from({ length: 96 }, (_, at) => ({
    epoch: `${at}`,
    first: at,
    last: at,
  }))
  position.open('door', epochRanges, epochRanges.at(-1))
  for (let count = 0; dropped.length < 2; count++)
    position.open(`pi/${count}`, epochRanges, epochRanges.at(-1))
  t.same(dropped, ['pi/0', 'pi/1'])
})

t.test('feeds.md 9.7: a puller forgets the logs that no longer count', async (t) => {
  const scheduler = new FetchScheduler(
    { uuid: 'self', isKeeper: false, branchPositionsOf: () => [] },
    1,
  )
  const epochRanges = [{ epoch: 'e', first: 1, last: 1 }]
  const logOf = (id) => ({ id, origin: id, epochRanges, ranges: [], deleted: [], lost: [] })
  scheduler.handleHave('peer', { logs: ['a', 'b'].map(logOf), removed: [] }, 0)
  scheduler.retain('peer', ({ id }) => id === 'a', 0)
  t.same([scheduler.isPresent('a'), scheduler.isPresent('b')], [true, false])
})

t.test('the state of replacements opens with and without the folders of readers', async (t) => {
  const idsOnly = [1, 1, 2, 0x61, 0x62]
  const bytes = Uint8Array.of(...idsOnly, 1, 1, 2, 3, 4, 5, 6, 7, 8)
  const state = { ids: ['ab'], folders: ['0102030405060708'] }
  t.same([...encodeReplaced(state)], [...bytes])
  t.same(decodeReplaced(bytes), state)
  t.same(decodeReplaced(Uint8Array.from(idsOnly)), { ids: ['ab'], folders: [] })
})
