import fc from 'fast-check'
import t from 'tap'
import { LinkedQueue } from '../../../protocol/base/linked-queue.ts'
import { holds } from '../../support/holds.ts'

t.test('a line has the order of a Set, wherever items leave it', async (t) => {
  holds(t, 'both have the same first item', fc.array(fc.nat(5), { minLength: 20 }), (items) => {
    const line = new LinkedQueue()
    const set = new Set()
    return items.every((item) => {
      if (!line.delete(item)) line.push(item)
      if (!set.delete(item)) set.add(item)
      return line.first === [...set][0]
    })
  })
})
