/** When the answers to reads leave. */

import { setImmediate as turn } from 'node:timers/promises'
import t from 'tap'

/** Loads the module again, so that the sockets of other tests do not change its state. */
async function load(name: string) {
  const path = `../../../../src/host/system/write-coalescing.ts?${name}`
  const { gather, beginRead, endRead } = await import(path)
  const written: number[] = []
  let waiting = 0
  const write = () => {
    written.push(waiting)
    waiting = 0
  }
  const send = () => {
    if (waiting++ === 0) gather(write, () => waiting)
  }
  const answer = () => {
    beginRead()
    send()
    endRead()
  }
  const settle = async () => {
    while (waiting > 0) await turn()
  }
  return { written, send, answer, settle }
}

t.test(
  'after an answer has waited in vain, the next one leaves at the end of its read',
  async (t) => {
    const { written, answer, settle } = await load('alone')
    answer()
    t.same(written, [])
    await settle()
    answer()
    t.same(written, [1, 1])
  },
)

t.test('the answers to several reads of a turn leave together', async (t) => {
  const { written, answer, settle } = await load('together')
  for (let round = 0; round < 3; round++) {
    for (let count = 0; count < 5; count++) answer()
    await settle()
  }
  t.same(written, [5, 5, 5])
})

t.test('answers leave together again soon when a turn brings many reads', async (t) => {
  const { written, answer, settle } = await load('again')
  answer()
  await settle()
  for (let count = 0; count < 100; count++) answer()
  await settle()
  t.same(written, [...Array(32).fill(1), 69])
})

t.test('messages that answer no read wait for the end of the turn', async (t) => {
  const { written, send, answer, settle } = await load('unasked')
  answer()
  await settle()
  send()
  answer()
  t.same(written, [1])
  await settle()
  t.same(written, [1, 2])
})
