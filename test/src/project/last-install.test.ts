/** Which package manager has written `node_modules` last. */

import { mkdirSync, utimesSync, writeFileSync } from 'node:fs'
import t from 'tap'
import { findLastInstall } from '../../../src/project/last-install.ts'
import { newFolder } from '../../support/folders.ts'

t.test("Bun's lock file counts only if a package is newer than npm's record", async (t) => {
  const folder = newFolder(t)
  const installed = `${folder}/node_modules/ms`
  mkdirSync(installed, { recursive: true })
  function write(path, minutes) {
    const time = new Date(Date.now() + minutes * 60_000)
    writeFileSync(`${folder}/${path}`, '{}')
    utimesSync(`${folder}/${path}`, time, time)
  }

  write('node_modules/.package-lock.json', 10)
  write('bun.lock', 20)
  t.equal(findLastInstall(folder, [installed]).manager, 'npm')
  write('node_modules/.package-lock.json', -10)
  t.equal(findLastInstall(folder, [installed]).manager, 'bun')
})
