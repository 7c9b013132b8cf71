/** The stores of a collector in their own thread, which the built command runs. */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { openStores } from '../../../src/log-store/store-thread.ts'
import { newFolder } from '../../support/folders.ts'
import { recordLine } from '../../support/log-lines.ts'

const MAIN = fileURLToPath(new URL('../../../dist/src/cli/main.js', import.meta.url))
const open = (t, save) =>
  openStores({ save }, { keeps: true }, { printError: t.fail, warn: t.fail }, MAIN)

t.test('add() returns before the write, and keep() resolves after it', async (t) => {
  const save = newFolder(t)
  const stores = await open(t, save)
  t.teardown(() => stores.close())
  let isWritten = false
  stores.add([recordLine(1)], () => {
    isWritten = true
  })
  t.equal(isWritten, false)
  await stores.keep(false)
  t.equal(isWritten, true)
  t.match(readFileSync(join(save, readdirSync(save)[0]), 'utf8'), '"sequence":1')
})

t.test('a folder that cannot be made is wrong usage', async (t) => {
  const file = join(newFolder(t), 'file')
  writeFileSync(file, '')
  await t.rejects(open(t, join(file, 'logs')), { name: 'UsageError', message: /cannot save to/ })
})
