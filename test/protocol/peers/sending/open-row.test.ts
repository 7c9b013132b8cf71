/** Small messages that pass the peer machine together (docs/adr/0007). */

import t from 'tap'
import { messagesIn } from '../../../../protocol/zmtp/frame-reader.ts'
import { decodeZre } from '../../../../protocol/zre/zre.ts'
import { content, Machine, uuidOf } from '../../../support/harmony.ts'

const PEER = uuidOf(1)
const LONG_GROUP = 'G'.repeat(255)

/** Two peers whose wires note each message as a line, and a program that sends like a node. */
function withWires(usesRows) {
  const machine = new Machine({ overflow: new Map([['FRESH', 'drop-newest']]) })
  const { harmony } = machine
  const { row } = harmony
  const written = [1, 2].map((peer) => {
    machine.enterLyre(peer, { groups: ['G', 'FRESH', LONG_GROUP] })
    machine.pong(peer)
    const lines = []
    const note = ({ type, group, content }, sequence) =>
      lines.push(`${sequence} ${type} ${group} ${content?.join(' ')}`)
    harmony.mailbox(peer).attach({
      outputBytes: 0,
      send: note,
      sendRow(sent, firstSequence) {
        const messages = [...messagesIn(sent.encode(firstSequence))].map(decodeZre)
        for (const message of messages) note(message, message.sequence)
      },
    })
    return lines
  })

  const send = ({ uuid, group }, frames) => {
    if (row.isOpen && row.uuid === uuid && row.group === group && row.add(frames)) return
    if (uuid === undefined) harmony.shout(group, frames, 0)
    else harmony.whisper(uuid, frames, 0)
    if (usesRows) row.handleSent(uuid, group, frames, false)
  }
  const sendMany = (to, count = 10) => {
    for (let number = 0; number < count; number++) send(to, content(String(number), 'second'))
  }
  return { machine, harmony, row, written, send, sendMany }
}

t.test('a row gives the same messages and counts as single messages', async (t) => {
  const [withRows, without] = [true, false].map((usesRows) => {
    const { harmony, row, written, send, sendMany } = withWires(usesRows)
    for (const to of [{ uuid: PEER }, { group: 'G' }]) {
      sendMany(to)
      t.equal(row.encodedBytes > 0, usesRows)
      send(to, [new Uint8Array(2_049)])
    }
    sendMany({ group: 'G' }, 300)
    return { counts: harmony.messages(), bytes: harmony.mailbox(1).inFlight.bytes, written }
  })
  t.strictSame(withRows, without)
})

t.test('a row ends before its sender has to wait', async (t) => {
  const [withRows, without] = [true, false].map((usesRows) => {
    const { harmony, send } = withWires(usesRows)
    let count = 0
    for (; harmony.flow.isClear(PEER, undefined); count++) send({ uuid: PEER }, content('x'))
    return count
  })
  t.equal(withRows, without)
})

t.test('each input closes a row, and so does reading what it changes', async (t) => {
  const { harmony, row, sendMany } = withWires(true)
  const acts = [
    () => harmony.handleTimeout(0),
    () => harmony.mailbox(2),
    () => harmony.messages(),
    () => harmony.lastDeliveries,
    () => harmony.stop(),
  ]
  for (const act of acts) {
    sendMany({ uuid: PEER })
    const wasOpen = row.isOpen
    act()
    t.strictSame([wasOpen, row.isOpen], [true, false])
  }
})

t.test('no row opens under a policy, for a very long name, or for an absent peer', async (t) => {
  for (const to of [{ group: 'FRESH' }, { group: LONG_GROUP }, { uuid: uuidOf(3) }]) {
    const { row, sendMany } = withWires(true)
    sendMany(to)
    t.notOk(row.isOpen)
  }
})

t.test('the next message of a received row counts like any other', async (t) => {
  const { machine, harmony } = withWires(true)
  const whisper = { type: 'whisper', content: content('x') }
  machine.say(-1, whisper, 2)
  t.ok(harmony.expectsNext)
  t.equal(harmony.handleNext().uuid, PEER)
  t.match(machine.say(-1, whisper, 4), [/^whisper p1/])

  harmony.handleTimeout(0)
  t.notOk(harmony.expectsNext)
})
