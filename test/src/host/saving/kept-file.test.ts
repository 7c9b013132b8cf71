/** A file that stays open between appends. */

import { renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { KeptFile } from '../../../../src/host/saving/kept-file.ts'
import { createLyre } from '../../../../src/index.ts'
import { newFolder } from '../../../support/folders.ts'

const { disk } = createLyre({ interface: '127.0.0.1', beacon: false })

t.test('it opens the file once, and again after a close', async (t) => {
  const path = join(newFolder(t), 'file')
  writeFileSync(path, 'one')
  const kept = await KeptFile.at(disk, path)
  const file = await kept.open()
  t.equal(await kept.open(), file)
  await kept.close()
  t.equal(kept.opened, undefined)
  t.not(await kept.open(), file)
  await kept.close()
})

t.test('it notices that the file was replaced by one of the same size, or deleted', async (t) => {
  const path = join(newFolder(t), 'file')
  writeFileSync(path, 'one')
  const kept = await KeptFile.at(disk, path)
  t.equal(await kept.sizeInPlace(), 3)
  writeFileSync(`${path}.new`, 'two')
  renameSync(`${path}.new`, path)
  t.equal(await kept.sizeInPlace(), undefined)
  rmSync(path)
  t.equal(await kept.sizeInPlace(), undefined)
})
