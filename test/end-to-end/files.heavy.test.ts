/** Files between processes that are killed. */

import { truncateSync } from 'node:fs'
import { readdir, stat, watch } from 'node:fs/promises'
import { join } from 'node:path'
import t from 'tap'
import { network, startCommand } from '../support/command.ts'

const BYTES = 134_217_728

t.test('a fetch goes on after either side was killed', async (t) => {
  const folder = t.testdir({ large: '', to: {} })
  truncateSync(join(folder, 'large'), BYTES)
  const node = ['--group', 'G', '--json', ...(await network())]
  const start = () => startCommand(t, ['share', join(folder, 'large'), ...node])
  const fetch = () => startCommand(t, ['fetch', '--to', join(folder, 'to'), ...node])

  const share = start()
  await share.next('"share"')

  const killed = fetch()
  // The list of pieces grows with each one.
  const to = join(folder, 'to')
  for await (const { filename } of watch(to)) {
    if (filename?.endsWith('.pieces') && (await stat(join(to, filename))).size >= 40) break
  }
  killed.process.kill('SIGKILL')
  await killed.exited
  t.ok((await readdir(join(folder, 'to'))).every((name) => name !== 'large'))

  const resumed = fetch()
  // It counts no bytes while it checks what is there.
  const { bytes } = JSON.parse(await resumed.next('"isChecking":false'))
  share.process.kill('SIGKILL')
  t.ok(bytes > 0, `${bytes} bytes were there`)

  start()
  t.equal(await resumed.exited, 0)
  t.equal((await stat(join(folder, 'to/large'))).size, BYTES)
  t.match((await readdir(join(folder, 'to'))).join(), /^\.lyre-\w{8}\.files,large$/)
})
