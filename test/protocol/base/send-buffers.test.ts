/** The memory for the copies of sent bytes. */

import t from 'tap'
import { SendBuffers } from '../../../protocol/base/send-buffers.ts'

const PICTURE = new Uint8Array(100_000).fill(7)

/** Whether the next copy gets the memory of one for two recipients, after `act`. */
function isUsedAgain(act) {
  const buffers = new SendBuffers()
  const copy = buffers.copyLarge(PICTURE, 2)
  act(copy, buffers)
  return buffers.copyLarge(PICTURE.subarray(1), 1).buffer === copy.buffer
}

function confirmTwice(copy) {
  for (let count = 0; count < 2; count++) SendBuffers.confirm(copy)
}

t.test('memory is used again only when all recipients have confirmed it', async (t) => {
  t.notOk(isUsedAgain(SendBuffers.confirm))
  t.ok(isUsedAgain(confirmTwice))
})

t.test('a copy that a second connection has got is never used again', async (t) => {
  const act = (copy) => {
    SendBuffers.abandon(copy)
    confirmTwice(copy)
  }
  t.notOk(isUsedAgain(act))
})

t.test('a node that no longer sends gives its spare memory back', async (t) => {
  const idleFor = (pollCount) => (copy, buffers) => {
    confirmTwice(copy)
    for (let count = 0; count < pollCount; count++) buffers.poll()
  }
  t.strictSame([isUsedAgain(idleFor(1)), isUsedAgain(idleFor(2))], [true, false])
})

t.test('small copies keep their own bytes, also beyond one slab', async (t) => {
  const buffers = new SendBuffers()
  const block = new Uint8Array(4_000)
  const numbers = [...Array(20).keys()]
  const copies = numbers.map((number) => buffers.copySmall(block.fill(number)))
  t.strictSame(
    copies.map((copy) => copy.at(-1)),
    numbers,
  )
})
