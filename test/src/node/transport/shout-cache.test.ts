import t, { type Test } from 'tap'
import type { ZmtpMessage } from '../../../../protocol/zmtp/zmtp.ts'
import { encodeZre, type ZreCommand } from '../../../../protocol/zre/zre.ts'
import { decodeWithGroup, encodeShout } from '../../../../src/node/transport/shout-cache.ts'
import { pattern } from '../../../support/octets.ts'

type Shout = ZreCommand & { readonly type: 'shout' }

function shoutTo(group: string, ...sizes: number[]): Shout {
  return { type: 'shout', group, content: sizes.map((size) => pattern(size)) }
}

/** The bytes of the frames by ZMTP, encoded one frame at a time. */
function framed(shout: Shout, sequence: number): number[] {
  const frames = encodeZre(shout, sequence)
  return frames.flatMap((frame, index) => {
    const more = index < frames.length - 1 ? 1 : 0
    const { length } = frame
    const size = length > 255 ? [0, 0, 0, 0, 0, 0, length >> 8, length & 255] : [length]
    return [length > 255 ? more + 2 : more, ...size, ...frame]
  })
}

function received(shout: Shout, sequence: number): ZmtpMessage {
  const [octets = new Uint8Array(0), ...rest] = encodeZre(shout, sequence)
  return { octets, start: 0, end: octets.length, rest } as unknown as ZmtpMessage
}

t.test('an empty header frame is malformed, also before the first shout', (t: Test) => {
  const octets = new Uint8Array(0)
  const message = { octets, start: 0, end: 0, rest: [pattern(3)] } as unknown as ZmtpMessage
  t.throws(() => decodeWithGroup(message), { name: 'WireError' })
  t.end()
})

t.test('a shared shout gets the sequence of each member', (t: Test) => {
  for (const shout of [shoutTo('ONE', 100), shoutTo('TWO'), shoutTo('THREE', 300, 0, 1_000)]) {
    for (const sequence of [1, 2, 0xffff]) {
      const encoded = encodeShout(shout, sequence)
      t.strictSame([...(encoded?.octets ?? [])], framed(shout, sequence))
      const bytes = encodeZre(shout, sequence).reduce((sum, { length }) => sum + length, 0)
      t.equal(encoded?.bytes, bytes)
    }
  }
  t.end()
})

t.test('a long shout is not shared', (t: Test) => {
  t.equal(encodeShout(shoutTo('ONE', 4_097), 1), undefined)
  t.equal(encodeShout(shoutTo('G'.repeat(250), 1), 1), undefined)
  t.end()
})

t.test('shouts to different groups are not mixed up', (t: Test) => {
  for (const group of ['ONE', 'ONE', 'TWO', 'ONE', '', '', 'G'.repeat(255)]) {
    for (const sequence of [7, 0x1234]) {
      const shout = shoutTo(group, 3, 4)
      t.strictSame(decodeWithGroup(received(shout, sequence)), { ...shout, sequence })
    }
  }
  const empty = shoutTo('ONE')
  t.strictSame(decodeWithGroup(received(empty, 1)), { ...empty, sequence: 1 })
  t.end()
})
