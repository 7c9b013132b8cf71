/** The thread that writes many small files. */

import fs from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import threads from 'node:worker_threads'
import t, { type Test } from 'tap'
import { type BulkWriter, bulkWritersOf } from '../../../../src/base/bulk-writer.ts'
import { systemDisk } from '../../../../src/host/system/disk.ts'
import { encodePath } from '../../../../src/host/system/file-names.ts'
import { isLocal } from '../../../../src/host/system/syncfs.ts'
import { startBulkWriter } from '../../../../src/host/system/writer-thread.ts'
import { NEEDS_PROC } from '../../../support/platform.ts'

const FILE = { content: Buffer.from('new'), mode: 0o644, seconds: undefined }

/**
 * @returns undefined, and skips the test, if the folder is on a file system without such writers.
 */
async function writerIn(t: Test, folder: string): Promise<BulkWriter | undefined> {
  const writer = await bulkWritersOf.get(systemDisk)?.(folder)
  t.teardown(() => writer?.close())
  t.ok(writer, 'it starts', { skip: !(await isLocal(folder)) && 'this disk has no writers' })
  return writer
}

t.test('files get their content, mode and date, and then their names', NEEDS_PROC, async (t) => {
  const folder = t.testdir()
  const writer = await writerIn(t, folder)
  if (writer === undefined) return
  // Together they need several messages, and the last name is not UTF-8.
  const paths = [...'abcdef\udcff'].map((name) => join(folder, name))
  const files = paths.map((_, at) => {
    return { content: Buffer.alloc(50_000, at), mode: 0o470 + at, seconds: at - 1.5 }
  })
  const all = paths.map(() => true)
  t.same(await Promise.all(paths.map((path, at) => writer.create(`${path}~`, files[at]))), all)
  const renamed = Promise.all(paths.map((path) => writer.rename(`${path}~`, path)))
  await writer.close()
  t.same(await renamed, all, 'closing waits for them')
  const found = paths.map(encodePath).map((path) => {
    const { mode, mtimeMs } = fs.statSync(path)
    const content = fs.readFileSync(path)
    fs.unlinkSync(path)
    return { content, mode: mode & 0o777, seconds: mtimeMs / 1_000 }
  })
  t.ok(isDeepStrictEqual(found, files))
  t.equal(await writer.create(paths[0], FILE), false, 'a closed writer does nothing')
})

t.test('it replaces nothing, follows no link, and goes on after errors', NEEDS_PROC, async (t) => {
  const folder = t.testdir({ own: 'own', link: t.fixture('symlink', 'target') })
  const writer = await writerIn(t, folder)
  if (writer === undefined) return
  const at = (name: string) => join(folder, name)
  const results = await Promise.all([
    ...['own', 'link', 'none/a'].map((name) => writer.create(at(name), FILE)),
    writer.create(at('large'), { ...FILE, content: new Uint8Array(1_000_000) }),
    writer.create(at('draft'), FILE),
    ...['own', 'link', 'none/a'].map((name) => writer.rename(at('draft'), at(name))),
  ])
  t.same(results, [false, false, false, false, true, false, false, false])
  t.same(fs.readdirSync(folder).sort(), ['draft', 'link', 'own'])
  t.equal(fs.readFileSync(at('own'), 'utf8'), 'own')
})

t.test(
  'there is no writer on an unusual file system, or without threads',
  NEEDS_PROC,
  async (t) => {
    t.equal(await startBulkWriter('/proc'), undefined)
    t.capture(threads, 'Worker', () => {
      throw new Error('threads are forbidden')
    })
    t.equal(await startBulkWriter(t.testdir()), undefined)
  },
)
