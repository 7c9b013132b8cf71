/** Files of version 1 open whole. */

import { readdirSync, readFileSync } from 'node:fs'
import t from 'tap'
import { utf8 } from '../../../../../protocol/base/bytes.ts'
import { decodeReplaced } from '../../../../../protocol/feeds/saved-state.ts'
import { wholeList } from '../../../../support/list-patterns.ts'
import { Machine } from './machine.ts'

const FOLDER = 'farm-ef56457916c20119'

function machineWith(sample: string): Machine {
  const folder = new URL(`../../../../fixtures/samples/${sample}/${FOLDER}/`, import.meta.url)
  const pi = new Machine(2)
  for (const name of readdirSync(folder)) {
    pi.disk.writeFile(`/state/feeds/${FOLDER}/${name}`, readFileSync(new URL(name, folder)))
  }
  return pi
}

t.test('a feed of version 1 opens whole, and goes on', async (t) => {
  const pi = machineWith('feeds/store')
  const store = await pi.open()
  const [copy, own] = store.logs()
  t.match(copy, { writer: 'barn', isOwn: false, since: 7 })
  t.same(await pi.texts(copy.id), ['seven', 'eight'])
  t.match(
    own.epochRanges,
    wholeList([
      { first: 1, last: 1 },
      { first: 2, last: 3 },
    ]),
  )
  const [{ entries, age }] = (await pi.wait(store.read(own.id, 2, 0))).batches
  t.same(entries, [{ value: utf8('"open"'), isJson: true, to: 'valve', expiresMs: 600_000 }])
  t.same([Math.floor(age.ms / 1_000), age.isExact], [3, false])
  t.same(await pi.wait(store.journal('sample').load()), utf8('latest'))
  await pi.append('four')
  t.same([await pi.texts(own.id), pi.problems], [['one', '"open"', 'three', 'four'], []])
})

t.test('a segment that ends in padding opens whole, and goes on', async (t) => {
  const pi = machineWith('feeds-padded')
  await pi.open()
  t.ok(pi.bytes() < 4_096, 'the padding is cut off')
  await pi.append('three')
  t.same([await pi.texts(), pi.problems], [['"one"', '"two"', 'three'], []])
})

t.test('a feed with the journal of a visit opens whole', async (t) => {
  const pi = machineWith('feeds-visited')
  await pi.open()
  t.same([await pi.texts(), pi.problems], [['"fox"'], []])
})

t.test('the replaced devices are read with the folders of the known readers', async (t) => {
  const pi = machineWith('feeds-replaced')
  const store = await pi.open()
  t.same(decodeReplaced(await pi.wait(store.journal('replaced').load())), {
    ids: ['8cd838c18ed78402140230bc9e5f30dc771ebaefe8609a3ff24b5b73a0ad1b89'],
    folders: ['394477accd534d92', 'cb1d9e22c2e54c17'],
  })
})
