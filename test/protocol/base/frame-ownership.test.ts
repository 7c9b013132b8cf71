// Node.js 20 cannot free a buffer, so there these tests prove that nothing happens.

import t from 'tap'
import {
  confirmFrame,
  giveUpFrame,
  hasOwnedFrames,
  holdFrames,
  OWNED_BYTES_MIN,
  ownFrame,
  shareFrame,
} from '../../../protocol/base/frame-ownership.ts'
import { CAN_FREE, freeBuffer, isFreed } from '../../../protocol/base/free-buffer.ts'
import { FrameWriter } from '../../../protocol/zmtp/frame-writer.ts'

function ownedFrame(): Uint8Array {
  const frame = new Uint8Array(OWNED_BYTES_MIN)
  ownFrame(frame)
  return frame
}

function writerWith(frames: readonly Uint8Array[]): FrameWriter {
  const writer = new FrameWriter(true)
  writer.message(frames)
  while (writer.poll() !== undefined);
  writer.release(true)
  return writer
}

t.test('an owned frame is freed once', async (t) => {
  const frame = ownedFrame()
  t.equal(giveUpFrame(frame), CAN_FREE)
  t.equal(isFreed(frame), CAN_FREE)
  t.notOk(giveUpFrame(frame))
})

t.test('small frames and parts of a buffer are never freed', async (t) => {
  for (const frame of [new Uint8Array(0), new Uint8Array(99), new Uint8Array(99_000).subarray(1)]) {
    ownFrame(frame)
    t.notOk(giveUpFrame(frame))
    freeBuffer(frame)
    t.notOk(isFreed(frame))
  }
})

t.test('foreign frames, views and shared frames cannot be given up', async (t) => {
  const shared = ownedFrame()
  shareFrame(shared.subarray(5, 9))
  for (const frame of [new Uint8Array(OWNED_BYTES_MIN), ownedFrame().subarray(), shared]) {
    t.notOk(giveUpFrame(frame))
    t.notOk(isFreed(frame))
  }
})

t.test('a sent frame is freed when its last recipient has confirmed it', async (t) => {
  const frame = ownedFrame()
  const content = [frame, frame.subarray(9)]
  holdFrames(content, 2)
  t.equal(giveUpFrame(frame), CAN_FREE)
  t.notOk(giveUpFrame(frame))

  for (const writer of [writerWith(content), writerWith(content)]) {
    t.notOk(isFreed(frame))
    writer.confirm(writer.position)
  }
  t.equal(isFreed(frame), CAN_FREE)
})

t.test('a confirmation frees nothing that its owner keeps', async (t) => {
  const frame = ownedFrame()
  holdFrames([frame], 1)
  confirmFrame(frame)
  t.notOk(isFreed(frame))
})

t.test('a frame that is sent again survives a late confirmation', async (t) => {
  const frame = ownedFrame()
  holdFrames([frame], 1)
  const lost = writerWith([frame])
  giveUpFrame(frame)

  t.equal([...lost.messagesToResend()][0]?.[0], frame)
  lost.confirm(lost.position)
  t.notOk(isFreed(frame))
})

t.test('many small messages end the lookups, and with them all ownership', async (t) => {
  const frame = ownedFrame()
  for (let count = 0; count < 2_000; count++) holdFrames([Uint8Array.of(1)], 1)
  t.notOk(hasOwnedFrames)

  holdFrames([frame], 1)
  t.equal(giveUpFrame(ownedFrame()), CAN_FREE)
  t.notOk(giveUpFrame(frame))
})
