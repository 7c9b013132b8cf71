/** `lyre feed export` with the folder of an earlier release. */

import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import t from 'tap'
import { lyre } from '../../support/command.ts'
import { newFolder } from '../../support/folders.ts'
import { sheetsOf } from '../../support/workbooks.ts'

function copySample(t) {
  const folder = newFolder(t)
  cpSync(new URL('../../fixtures/samples/saved-feed/', import.meta.url), folder, {
    recursive: true,
  })
  return { folder, run: (...flags) => lyre(['feed', 'export', folder, ...flags]) }
}

t.test('it prints CSV or JSON, and exits with 1 after it has named a gap', async (t) => {
  const { folder, run } = copySample(t)
  t.match(await run(), { code: 0, text: /writer,moisture,base64,value\n.*"bed",41.5,/ })
  t.match(await run('--since', '2026-06-01'), { code: 0, errors: /no entry in this range/ })

  writeFileSync(`${folder}/.00000002.used`, '')
  t.match(await run('--json'), {
    code: 1,
    text: /"für dich".*\n.*"event":"gap"/,
    errors: /02.ndjson is missing/,
  })
})

t.test('--output writes the format of its extension, also with a gap', async (t) => {
  const { folder, run } = copySample(t)
  const to = newFolder(t)
  writeFileSync(`${folder}/.00000002.used`, '')
  for (const name of ['a.CSV', 'a.xlsx']) {
    const ended = await run('--output', `${to}/${name}`)
    t.match(ended, { code: 1, text: /^$/, errors: /^bed: \d entries from .*, longest silence/m })
  }
  await run('--output', `${to}/a.ndjson`, '--every', 'month')

  t.match(readFileSync(`${to}/a.CSV`, 'utf8'), /^\ufefftime,.*für dich/s)
  t.same(Object.keys(sheetsOf(readFileSync(`${to}/a.xlsx`))), ['Days', 'Entries', 'Coverage'])
  t.match(readFileSync(`${to}/a.ndjson`, 'utf8'), /^\{"event":"summary".*"moisture":\{"count":/)
})

t.test('it exits with 3 if a writer has vanished, unless that is allowed', async (t) => {
  const { folder, run } = copySample(t)
  const to = newFolder(t)
  writeFileSync(`${folder}/.writers`, '{"version":1,"writers":[["bed",0]]}')
  for (const name of ['a.csv', 'a.xlsx']) {
    const ended = await run('--output', `${to}/${name}`, '--allow-absent', 'door')
    t.match(ended, { code: 3, errors: /entries of bed: .*--allow-absent NAME/ })
  }
  t.same(readdirSync(to), ['a.csv', 'a.xlsx'])
  t.match(await run('--allow-absent', 'door,bed'), { code: 0, errors: 'bed is offline' })
  writeFileSync(`${folder}/.00000002.used`, '')
  t.match(await run(), { code: 1 })
})

t.test('a failed export leaves the earlier file as it was', async (t) => {
  const to = newFolder(t)
  const run = (name) => lyre(['feed', 'export', `${to}/none`, '--output', `${to}/${name}`])
  writeFileSync(`${to}/a.csv`, 'earlier')
  t.match(await run('a.csv'), { code: 2, errors: /no files of saveFeed/ })
  t.same([readdirSync(to), readFileSync(`${to}/a.csv`, 'utf8')], [['a.csv'], 'earlier'])
  t.match(await run('a.ods'), { code: 2, errors: /\.csv, \.ndjson or \.xlsx/ })
  t.match(await run('none/a.csv'), {
    code: 2,
    errors: /--output .*a.csv cannot be written: ENOENT/,
  })
})
