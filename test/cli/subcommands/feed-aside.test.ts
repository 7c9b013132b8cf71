/** `lyre feed aside`. */

import { cpSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { lyre } from '../../support/command.ts'
import { newFolder } from '../../support/folders.ts'

const SAMPLE = new URL('../../fixtures/samples/feeds-aside', import.meta.url)

t.test('it shows, releases and discards what a reader has set aside', async (t) => {
  const state = newFolder(t)
  cpSync(SAMPLE, join(state, 'feeds', 'farm-ef56457916c20119'), { recursive: true })
  const aside = async (...flags) =>
    (await lyre(['feed', 'aside', 'farm', '--state', state, ...flags])).lines.join('\n')

  t.match(await aside(), /cron {2}"friday"\n.*cron \(waits for --release\) {2}"open"$/)
  await aside('--release', 'all')
  t.match(await aside(), /cron {2}"open"$/)
  await aside('--discard', 'all')
  t.match(await aside(), /no entry/)
})
