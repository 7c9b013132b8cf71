/** `lyre feed aside`. */

import { cpSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { lyre } from '../../support/command.ts'
import { newFolder } from '../../support/folders.ts'

const SAMPLE = new URL('../../fixtures/samples/feeds-aside', import.meta.url)

function newReader(t) {
  const state = newFolder(t)
  cpSync(SAMPLE, join(state, 'feeds', 'farm-ef56457916c20119'), { recursive: true })
  const aside = async (...flags) =>
    (await lyre(['feed', 'aside', 'farm', '--state', state, ...flags])).lines.join('\n')
  return { state, aside }
}

t.test('it takes the ids that it has shown', async (t) => {
  const { aside } = newReader(t)
  const ids = (await aside()).match(/^\S+/gm)
  t.equal(await aside('--release', ids[1]), 'released 1 id')
  t.equal(await aside('--discard', ...ids), 'discarded 2 ids')
  t.match(await aside(), /no entry/)
})

t.test('it refuses a feed that the folder does not have', async (t) => {
  const { state } = newReader(t)
  t.has(await lyre(['feed', 'aside', 'fram', '--state', state]), { code: 2 })
})

t.test('it shows, releases and discards what a reader has set aside', async (t) => {
  const { aside } = newReader(t)
  t.match(await aside(), /cron {2}"friday"\n.*cron \(waits for --release\) {2}"open"$/)
  await aside('--release', 'all')
  t.match(await aside(), /cron {2}"open"$/)
  await aside('--discard', 'all')
  t.match(await aside(), /no entry/)
})
