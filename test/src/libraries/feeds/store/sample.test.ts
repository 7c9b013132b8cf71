/** Files of version 1 open whole. */

import { readdirSync, readFileSync } from 'node:fs'
import t from 'tap'
import { utf8 } from '../../../../../protocol/base/bytes.ts'
import { Machine } from './machine.ts'

const FOLDER = 'farm-ef56457916c20119'
const SAMPLE = new URL(`../../../../fixtures/samples/feeds/store/${FOLDER}/`, import.meta.url)

t.test('a feed of version 1 opens whole, and goes on', async (t) => {
  const pi = new Machine(2)
  for (const name of readdirSync(SAMPLE)) {
    pi.disk.writeFile(`/state/feeds/${FOLDER}/${name}`, readFileSync(new URL(name, SAMPLE)))
  }
  const store = await pi.open()
  const [copy, own] = store.logs()
  t.match(copy, { writer: 'barn', isOwn: false, since: 7 })
  t.same(await pi.texts(copy.id), ['seven', 'eight'])
  t.match(own.epochRanges, [
    { first: 1, last: 1 },
    { first: 2, last: 3 },
  ])
  const [{ entries, age }] = (await pi.wait(store.read(own.id, 2, 0))).batches
  t.same(entries, [{ value: utf8('"open"'), isJson: true, to: 'valve', expiresMs: 600_000 }])
  t.same([Math.floor(age.ms / 1_000), age.isExact], [3, false])
  t.same(await pi.wait(store.journal('sample').load()), utf8('latest'))
  await pi.append('four')
  t.same([await pi.texts(own.id), pi.problems], [['one', '"open"', 'three', 'four'], []])
})
