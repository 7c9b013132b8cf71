/** `lyre feed export` with the folder of an earlier release. */

import { cpSync, writeFileSync } from 'node:fs'
import t from 'tap'
import { lyre } from '../../support/command.ts'
import { newFolder } from '../../support/folders.ts'

t.test('it prints CSV or JSON, and exits with 1 after it has named a gap', async (t) => {
  const folder = newFolder(t)
  cpSync(new URL('../../fixtures/samples/saved-feed/', import.meta.url), folder, {
    recursive: true,
  })
  const run = (...flags) => lyre(['feed', 'export', folder, ...flags])
  t.match(await run(), { code: 0, text: /writer,moisture,base64,value\n.*"bed",41.5,/ })
  t.match(await run('--since', '2026-06-01'), { code: 0, errors: /no entry in this range/ })

  writeFileSync(`${folder}/.00000002.used`, '')
  t.match(await run('--json'), {
    code: 1,
    text: /"für dich".*\n.*"event":"gap"/,
    errors: /02.ndjson is missing/,
  })
})
