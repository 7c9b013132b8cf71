/** Random JSON, and random damage to it. */

import type { Random } from './random.ts'

const KEYS = [
  'a',
  'base64',
  'content',
  'id',
  'peer',
  'toString',
  'toJSON',
  '__proto__',
  '~bytes',
  '~Date',
]
const TEXTS = [
  '',
  'G',
  'AQID',
  '====',
  '\0',
  '"\\',
  'ä€\u{1f600}',
  '\ud800',
  '\u009b',
  '[{,',
  '1e400',
]
const NUMBERS = [0, 1, -1, 0.1, 255, 1e21, 5e-324, 2 ** 53, 2 ** 31]
const DAMAGE = [...'{}[]",:\\-.e0 \'\ufeff', '\\u', '\\ud83d', 'null', '9007199254740993', '1e999']

/** Any data of JSON, with the keys and texts that mean something to a reader. */
export function drawData(random: Random, depth = 3): unknown {
  const some = <T>(draw: () => T): T[] => Array.from({ length: random.below(4) }, draw)
  switch (random.below(depth > 0 ? 7 : 4)) {
    case 0:
      return random.pick([null, true, false])
    case 1:
      return random.once(2) ? random.pick(NUMBERS) : random.u32() / (1 + random.below(1_000))
    case 2:
    case 3:
      return random.pick(TEXTS).repeat(random.once(16) ? random.below(1_500) : 1)
    case 4:
      return some(() => drawData(random, depth - 1))
    default:
      return Object.fromEntries(some(() => [random.pick(KEYS), drawData(random, depth - 1)]))
  }
}

/** The text, in one of `rate` cases with a few changes. */
export function damage(random: Random, given: string, rate: number): string {
  let text = given
  for (let count = random.once(rate) ? 1 + random.below(3) : 0; count > 0; count--) {
    const at = random.below(text.length + 1)
    const added = random.pick(DAMAGE).repeat(random.once(16) ? 3_000 : random.below(2))
    text = text.slice(0, at) + added + text.slice(at + random.below(3))
  }
  return text
}
