/** The count of a backup's entries while it is read. */

import { text } from 'node:stream/consumers'
import t from 'tap'
import { withinKeyLimit } from '../../../src/formats/map-backup-limit.ts'

t.test('a backup with far too many keys is refused before its end', async (t) => {
  async function* chunks() {
    yield Buffer.from('{"reply":"get","entries":[')
    yield Buffer.from('{"key":"\\\\","value":1},'.repeat(100_001))
    t.fail('it reads on')
  }
  await t.rejects(text(withinKeyLimit(chunks(), 'cards.json')), /more than the 50000 keys/)
})

for (const [kind, count, value] of [
  ['of a merged map', 100_000, 1],
  ['with many objects in its values', 200, Array(1_000).fill({ key: 1 })],
  ['with JSON in its texts', 200, '"},{'.repeat(2_000)],
]) {
  t.test(`a backup ${kind} passes`, async (t) => {
    const json = JSON.stringify({ reply: 'get', entries: Array(count).fill({ key: 'é', value }) })
    t.ok((await text(withinKeyLimit([Buffer.from(json)], 'cards.json'))) === json)
  })
}

t.test('a plain object is judged by its keys, not by the objects in its values', async (t) => {
  const pass = (count, value) => {
    const json = `{${Array.from({ length: count }, (_, at) => `"${at}":${value}`)}}`
    return text(withinKeyLimit([Buffer.from(json)], 'cards.json'))
  }
  await t.resolves(pass(50_000, '[{"a":1},{},{}]'))
  await t.rejects(pass(100_001, '1'), /more than the 50000 keys/)
})
