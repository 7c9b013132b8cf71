/** Which address loses a slot if all slots are taken. */

import t from 'tap'
import { FairSlots } from '../../../protocol/base/fair-slots.ts'

/** Slots that are all taken, with this number for each address. */
function taken(...counts: readonly number[]): FairSlots<string> {
  const places = new FairSlots<string>(counts.reduce((sum, count) => sum + count, 0))
  for (const [index, count] of counts.entries()) {
    for (let number = 1; number <= count; number++)
      places.take(`${index}.${number}`, `10.0.0.${index}`)
  }
  return places
}

t.test('the oldest place of the address that has most is given up (harmony.md 7.1)', async (t) => {
  t.equal(taken(1, 3, 2).take('new', '10.0.0.9'), '1.1')
})

t.test('no place is given up to an address that would have as many (harmony.md 7.1)', async (t) => {
  t.equal(taken(1, 1, 1).take('new', '10.0.0.9'), 'new')
  t.equal(taken(1, 2, 2).take('new', '10.0.0.0'), 'new')
})
