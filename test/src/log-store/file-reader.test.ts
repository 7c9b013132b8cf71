/** The files of a folder are read under any name, or else they are named. */

import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import zlib from 'node:zlib'
import t, { type Test } from 'tap'
import { lyre } from '../../support/command.ts'
import { newFolder } from '../../support/folders.ts'
import { recordLine } from '../../support/log-lines.ts'

const NAME = '00000001-20231114T221320Z'
const lineOf = (sequence: number) => `${JSON.stringify(recordLine(sequence))}\n`

/** A folder with these files, and a later one with record 9. */
function folderOf(t: Test, files: Readonly<Record<string, string | Uint8Array>>): string {
  const folder = newFolder(t)
  const all = { ...files, '00000002-20231114T221320Z.ndjson': lineOf(9) }
  for (const [name, content] of Object.entries(all)) writeFileSync(join(folder, name), content)
  return folder
}

t.test('renamed and compressed files are read, and files of other kinds are named', async (t) => {
  const folder = folderOf(t, {
    [`${NAME}.ndjson.1`]: lineOf(1),
    [`${NAME}.ndjson.2.gz`]: zlib.gzipSync(lineOf(2)),
    [`${NAME}.ndjson-20260101`]: lineOf(3),
    [`${NAME}-20260101.ndjson.br`]: zlib.brotliCompressSync(lineOf(4)),
    [`${NAME}.ndjson.zst`]: zlib.zstdCompressSync?.(lineOf(5)) ?? lineOf(5),
    monday: lineOf(6),
    'tuesday.gz': zlib.gzipSync(lineOf(7)),
    'wednesday.GZ': zlib.gzipSync(lineOf(8)),
    'thursday.txt': `\ufeff${lineOf(10)}`,
    'friday.txt': Buffer.from(`\ufeff${lineOf(11)}`, 'utf16le'),
    'logs.db': 'SQLite format 3\0',
    'notes.txt': 'one\ntwo\n',
    'notes.txt.gz': zlib.gzipSync('one\ntwo\n'),
  })
  const { code, errors, text } = await lyre(['log', 'stats', folder, '--json'])
  t.same([code, JSON.parse(text).nodes[0].records], [0, 11])
  t.same(errors.match(/[\w.]+(?= is skipped)/g)?.sort(), ['logs.db', 'notes.txt', 'notes.txt.gz'])
})

t.test('what cannot be read is named, the rest is shown, and the exit code is 1', async (t) => {
  const xz = Buffer.from('\xfd7zXZ\0\0\0', 'latin1')
  const zstd = zlib.zstdCompressSync?.(lineOf(1)) ?? Buffer.from('28b52ffd0000000000', 'hex')
  for (const [name, content, message] of [
    [`${NAME}.ndjson.xz`, xz, /\.xz is packed in an unknown format: unpack it first/],
    ['old.xz', xz, /old\.xz is packed/],
    ['monday', `${'\0'.repeat(4_096)}${lineOf(1)}`, /line 1 of .*monday is damaged/],
    [`${NAME}.ndjson.bz2`, 'BZh91AY&SY', /\.bz2 is packed/],
    [`${NAME}.ndjson.lz4`, '\x04"M\x18', /\.lz4 is packed in an unknown format/],
    [`${NAME}.ndjson.gz`, zlib.gzipSync(lineOf(1)).subarray(0, -8), /the end of .*\.gz is missing/],
    [`${NAME}.ndjson.zst`, zstd.subarray(0, -4), /\.zst/],
    [`${NAME}.ndjson`, `no record\n${lineOf(1)}`, /lines that are not log records: 1/],
  ] as const) {
    const folder = folderOf(t, { [name]: content })
    for (const subcommand of ['show', 'stats']) {
      t.match(
        await lyre(['log', subcommand, folder]),
        { code: 1, text: 'kitchen', errors: message },
        name,
      )
    }
  }

  const folder = folderOf(t, {})
  mkdirSync(join(folder, 'old'))
  writeFileSync(join(folder, 'old', `${NAME}.ndjson`), lineOf(1))
  t.match(await lyre(['log', 'show', folder]), { code: 1, errors: /old is a folder: read it/ })
})

t.test('logs at any depth of a folder are named, and the exit code is 1', async (t) => {
  for (const [name, content, code] of [
    [`${NAME}.ndjson`, lineOf(1), 1],
    ['monday', lineOf(1), 1],
    ['monday.gz', zlib.gzipSync(lineOf(1)), 1],
    ['notes.txt', 'one\n', 0],
  ] as const) {
    const folder = folderOf(t, {})
    mkdirSync(join(folder, 'archive', '2026'), { recursive: true })
    writeFileSync(join(folder, 'archive', '2026', name), content)
    const errors = code === 1 ? /archive is a folder: read it/ : /archive is skipped/
    t.match(await lyre(['log', 'show', folder]), { code, errors }, name)
  }
})

const NEEDS_ANY_NAME = { skip: process.platform !== 'linux' && 'names have to be Unicode here' }

t.test('files whose names are not UTF-8 are read', NEEDS_ANY_NAME, async (t) => {
  const folder = folderOf(t, {})
  const pathOf = (name: string) =>
    Buffer.concat([Buffer.from(`${folder}/`), Buffer.from(name, 'latin1')])
  writeFileSync(pathOf('caf\xe9'), lineOf(1))
  writeFileSync(pathOf('caf\xe8.gz'), zlib.gzipSync(lineOf(2)))
  writeFileSync(pathOf('caf\xe9.db'), 'SQLite format 3\0')
  const { code, errors, text } = await lyre(['log', 'stats', folder, '--json'])
  t.same([code, JSON.parse(text).nodes[0].records], [0, 3])
  t.match(errors, /\.db is skipped, because it is a database/)
  const alone = await lyre(['log', 'show', join(folder, 'caf\ufffd')])
  t.match(alone, { code: 2, errors: /not UTF-8, name its folder/ })
})

t.test('the output of lyre log --json is a log, and says if it lacks records', async (t) => {
  const file = join(newFolder(t), 'out.ndjson')
  const show = (...lines: readonly object[]) => {
    const all = [{ event: 'start', time: 1 }, ...lines, { event: 'stop', time: 2, nodes: [] }]
    writeFileSync(file, all.map((line) => `${JSON.stringify(line)}\n`).join(''))
    return lyre(['log', 'show', file])
  }
  const remarks = ['notice', 'warning', 'error'].map((event) => ({ event, time: 1, text: 'alone' }))
  t.match(await show(...remarks, recordLine(1)), { code: 0, text: 'kitchen', errors: /^$/ })
  t.match(await show(), { code: 2, errors: /is empty/ })
  const overrun = { event: 'overrun', count: 7 }
  t.match(await show(recordLine(1), overrun), { code: 1, errors: /lacks 7 records/ })
})

t.test('a --peer that matches no node is named, with the nodes of the files', async (t) => {
  const folder = folderOf(t, {})
  for (const subcommand of ['show', 'stats']) {
    const flags = ['--peer', 'kitchen', '--peer', 'oven']
    const { code, errors } = await lyre(['log', subcommand, folder, ...flags])
    t.same(
      [code, errors.match(/--peer .*/g)],
      [0, ['--peer oven matches no node in these logs. They have kitchen']],
    )
  }
})
