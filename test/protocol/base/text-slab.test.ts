/** Strings of messages share their memory. */

import t from 'tap'
import { utf8 } from '../../../protocol/base/bytes.ts'
import { utf8InSlab } from '../../../protocol/base/text-slab.ts'

t.test('a string has its usual bytes, and later strings leave them as they are', async (t) => {
  const texts = ['x', 'ä', '€', '😀', '\ud800'].flatMap((letter) =>
    Array.from({ length: 30 }, (_, index) => letter.repeat(index * 37)),
  )
  t.strictSame(texts.map(utf8InSlab), texts.map(utf8))
})
