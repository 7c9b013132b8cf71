import fc from 'fast-check'
import t from 'tap'
import { CAN_FREE, isFreed } from '../../../protocol/base/free-buffer.ts'
import type { Cipher } from '../../../protocol/security/ciphers.ts'
import type { ZmtpConnection } from '../../../protocol/zmtp/zmtp.ts'
import { testCiphers } from '../../support/ciphers.ts'
import { clientOf, connectionWith, serverOf } from '../../support/curve.ts'
import { holds } from '../../support/holds.ts'
import { pattern } from '../../support/octets.ts'
import { eventsOf, exchange, outputOf } from '../../support/zmtp.ts'

const BYTES = pattern(200_000)
const PICTURE = [BYTES.subarray(0, 6), BYTES.subarray(0, 100_000)]

/** Two connected sides, and all results of their cipher. */
function connect(returnsNewMemory = true) {
  const sealed: Uint8Array[] = []
  const opened: Uint8Array[] = []
  const record: Cipher = {
    returnsNewMemory,
    seal(...given) {
      const bytes = testCiphers.record.seal(...given)
      sealed.push(bytes)
      return bytes
    },
    open(...given) {
      const bytes = testCiphers.record.open(...given)
      if (bytes !== undefined) opened.push(bytes)
      return bytes
    },
  }

  const ciphers = { ...testCiphers, record }
  const alice = connectionWith(clientOf({ ciphers }))
  const bob = connectionWith(serverOf({ ciphers }))
  exchange([alice, bob])
  return { alice, bob, sealed, opened }
}

/** Reads like a socket, which asks for its next memory before a resting link is polled. */
function read(to: ZmtpConnection, bytes: Uint8Array, sizes = [65_536], restsEvery = 0) {
  const frames: Uint8Array[] = []
  const rooms = new Set<ArrayBufferLike>()
  const poll = (): void => {
    for (const event of eventsOf(to)) if (event.type === 'message') frames.push(...event.frames)
  }

  for (let start = 0, count = 0; start < bytes.length; count++) {
    const room = to.room()
    if (count % 4 === 0) poll()
    const size = Math.min(sizes[count % sizes.length] as number, room?.length ?? 65_536)
    if (size === 0) throw new Error('there is no room')
    const piece = bytes.slice(start, start + size)
    start += size

    if (room === undefined) {
      to.handleBytes(piece, 0)
    } else {
      rooms.add(room.buffer)
      room.set(piece)
      to.filled(piece.length, 0)
    }
    if (count % restsEvery !== 0) poll()
  }
  poll()
  return { frames, rooms }
}

t.test('ciphertext is freed only once the stream has written it', async (t) => {
  const { alice, sealed } = connect()
  alice.send(PICTURE)
  outputOf(alice)
  alice.release(false)
  t.same(sealed.map(isFreed), [false, false])

  alice.send(PICTURE)
  outputOf(alice)
  alice.drained()
  t.same(sealed.map(isFreed), [CAN_FREE, CAN_FREE, false, false])
  alice.release(true)
  t.equal(sealed.every(isFreed), CAN_FREE)
})

t.test('large messages fill their records, share a window, and leave no plaintext', async (t) => {
  const { alice, bob, opened } = connect()
  for (let count = 0; count < 20; count++) alice.send(PICTURE)
  const { frames, rooms } = read(bob, outputOf(alice))

  t.equal(frames.length, 40)
  t.equal(opened.length, Math.ceil(2_000_000 / 65_536))
  t.equal(opened.every(isFreed), CAN_FREE)
  t.ok(rooms.size < 10, `${rooms.size} buffers`)
})

t.test('the results of a cipher that promises nothing are left alone', async (t) => {
  const { alice, bob, sealed, opened } = connect(false)
  alice.send(PICTURE)
  read(bob, outputOf(alice))
  alice.release(true)
  t.same([...sealed, ...opened].map(isFreed), [false, false, false, false])
})

t.test('kept frames stay intact while memory is freed and reused', async (t) => {
  const { alice, bob } = connect()
  const size = fc.oneof(fc.nat(600), fc.nat(140_000), fc.constantFrom(65_500, 65_536, 131_072))
  const messages = fc.array(fc.array(size, { minLength: 1, maxLength: 3 }), { maxLength: 5 })
  const reads = fc.array(fc.constantFrom(1, 300, 1_400, 70_000), { maxLength: 4 })

  holds(t, 'for all sizes', fc.tuple(messages, reads, fc.nat(3)), ([all, sizes, restsEvery]) => {
    const sent = all.map((sizes, at) => sizes.map((size) => BYTES.subarray(at, at + size)))
    for (const frames of sent) alice.send(frames)
    const { frames } = read(bob, outputOf(alice), [...sizes, 30_000], restsEvery)
    alice.release(true)

    const isIntact = (frame: Uint8Array, at: number): boolean =>
      Buffer.compare(frame, frames[at] as Uint8Array) === 0
    return sent.flat().every(isIntact) && !frames.some(isFreed)
  })
})
