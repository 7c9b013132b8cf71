/** A `.env` that a password manager provides. */

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, writeSync } from 'node:fs'
import t from 'tap'
import { readEnvValues, unreadValueWarnings } from '../../../src/project/env-file.ts'
import { readNamedPipe } from '../../../src/project/named-pipe.ts'
import { newFolder } from '../../support/folders.ts'
import { NEEDS_MODES } from '../../support/platform.ts'

function createPipe(t) {
  const root = newFolder(t)
  execFileSync('mkfifo', [`${root}/.env`])
  return { root, path: `${root}/.env` }
}

t.test('a pipe that is filled once gives its values each time', NEEDS_MODES, async (t) => {
  const { root, path } = createPipe(t)
  const writer = spawn('sh', ['-c', 'echo; echo TOKEN=served > .env'], { cwd: root })
  await once(writer.stdout, 'data')
  const read = () => Object.fromEntries(readEnvValues(path))
  t.same(read(), { TOKEN: { value: 'served' } })
  await once(writer, 'close')
  t.same(read(), { TOKEN: { value: 'served' } })
  t.same(unreadValueWarnings({ root }, '.env'), [])
})

t.test('a writer may take its time, and send its content in parts', NEEDS_MODES, async (t) => {
  const { path } = createPipe(t)
  let writer = 0
  let now = 0
  const content = readNamedPipe(path, (ms) => {
    writer ||= openSync(path, 'w')
    now += ms
    if (now % 10_000 === 0) writeSync(writer, `${now};`)
    if (now === 20_000) closeSync(writer)
  })
  t.equal(String(content), '10000;20000;')
})

t.test('the wait ends without a writer, and with one that never ends', NEEDS_MODES, async (t) => {
  const { path } = createPipe(t)
  const read = () => readNamedPipe(path, () => {})
  t.equal(read(), undefined)

  const writer = openSync(path, 'r+')
  writeSync(writer, 'TOKEN=ha')
  t.equal(read(), undefined)
  closeSync(writer)
})
