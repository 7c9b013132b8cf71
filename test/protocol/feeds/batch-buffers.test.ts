/** Which buffers of a feed are freed. On Node.js 20, none is. */

import t from 'tap'
import { Writer } from '../../../protocol/base/bytes.ts'
import { CAN_FREE, isFreed } from '../../../protocol/base/free-buffer.ts'
import type { Batch } from '../../../protocol/feeds/batch.ts'
import { freeBatches, freeEncoded } from '../../../protocol/feeds/batch-buffers.ts'
import { FragmentAssembler, splitMessage } from '../../../protocol/feeds/message-fragments.ts'
import { pattern } from '../../support/octets.ts'

const batchIn = (bytes: Uint8Array) =>
  ({ entries: [{ value: bytes.subarray(9, 99) }] }) as unknown as Batch

t.test('a joined message ends with its batches', async (t) => {
  const sent = pattern(200_000)
  const parts = splitMessage(sent, 65_536)
  const assembler = new FragmentAssembler()
  const message = parts.map((part) => assembler.handlePart(part)).at(-1)
  t.equal(Buffer.compare(message, sent), 0)
  freeBatches([batchIn(message), batchIn(message)])
  t.equal(isFreed(message), CAN_FREE)
})

t.test('a message of one part stays, because it can share its buffer with others', async (t) => {
  const [part] = splitMessage(pattern(65_536), 65_536)
  freeBatches([batchIn(new FragmentAssembler().handlePart(part))])
  t.equal(part.length, 65_537)
})

t.test('encoded bytes are freed with the room that was reserved for them', async (t) => {
  const bytes = new Writer().u8(1).reserve(30_000).bytes(pattern(20_000)).finish()
  t.same([bytes[0], bytes.length, bytes.buffer.byteLength], [1, 20_001, 30_001])
  freeEncoded(bytes)
  t.equal(isFreed(bytes), CAN_FREE)
})
