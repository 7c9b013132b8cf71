/** Several messages about small pieces as one. */

import t from 'tap'
import { BUNDLED_BYTES_MAX, Bundle, decodeBundle } from '../../../protocol/files/message-bundles.ts'

const id = '07'.repeat(32)
const HEAD = [9, ...new Array(32).fill(7)]
const part = (content) => ({ type: 'part', id, piece: 2, offset: 0, size: content.length, content })

t.test(
  'a bundle is encoded as its grammar says, and others are refused (files.md 3.1)',
  async (t) => {
    const messages = [
      { type: 'request', id, piece: 258 },
      { type: 'taken', id, piece: 1 },
      part(Uint8Array.of(5)),
    ]
    const frame = Uint8Array.of(...HEAD, 3, 0, 0, 1, 2, 7, 0, 0, 0, 1, 4, 0, 0, 0, 2, 0, 0, 0, 1, 5)
    const bundle = new Bundle(id)
    for (const message of messages) bundle.add(message)
    t.same(bundle.finish(), [frame])
    t.same(decodeBundle([frame]), messages)
    t.same([decodeBundle([]), decodeBundle([Uint8Array.of(1)])], [undefined, undefined])
    for (const wrong of [
      [frame, frame],
      [frame.subarray(0, -1)],
      [Uint8Array.of(...HEAD, 1, 0, 0, 0, 0)],
      [Uint8Array.of(...HEAD, 4, 0, 0, 0, 0, 0, 0, 0, 0)],
      [new Uint8Array(65_538).fill(3).fill(9, 0, 1)],
    ]) {
      t.throws(() => decodeBundle(wrong), { name: 'WireError', rule: 'files.md 3.1' })
    }
  },
)

t.test('a bundle has one id, and is no larger than a part', async (t) => {
  const bundle = new Bundle(id)
  t.notOk(bundle.add({ type: 'taken', id: '08'.repeat(32), piece: 1 }))
  const added = [1, 2, 3, 4].map(() => bundle.add(part(new Uint8Array(BUNDLED_BYTES_MAX))))
  t.same(added, [true, true, true, false])
})
