/** A folder of logs keeps what was saved, and reports what it cannot save. */

import fs, {
  appendFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import fc from 'fast-check'
import t, { type Test } from 'tap'
import { LogArchive, parseLine } from '../../../src/log-store/archive.ts'
import { filesOf, readFiles, readingOf } from '../../../src/log-store/file-reader.ts'
import { appendAsWindows, failure, replaceFiles } from '../../support/files.ts'
import { newFolder } from '../../support/folders.ts'
import { eventually } from '../../support/heard.ts'
import { holds } from '../../support/holds.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { recordLine } from '../../support/log-lines.ts'
import { IS_WINDOWS, NEEDS_PROC, NEEDS_UNLINK } from '../../support/platform.ts'

const NEVER = { bytesMax: Number.POSITIVE_INFINITY, ageMaxMs: Number.POSITIVE_INFINITY }

function archiveIn(t: Test, folder: string, rotation = NEVER) {
  const told: string[] = []
  const archive = new LogArchive(folder, rotation, {
    failed: ({ message }) => told.push(message),
    recovered: (count) => told.push(`${count} lost`),
  })
  t.teardown(() => {
    try {
      archive.close()
    } catch {}
  })
  return { archive, told }
}

async function textsOf(path: string): Promise<{ texts: string[]; unreadable: number }> {
  const files = filesOf(path)
  const reading = readingOf(files)
  const texts: string[] = []
  for await (const lines of readFiles(files, reading)) {
    for (const line of lines) if (line.event === 'record') texts.push(line.record.text)
  }
  t.equal(reading.bytes, reading.bytesTotal)
  return { texts, unreadable: reading.unreadable }
}

t.test('a folder has each record once, also after a restart of its collector', async (t) => {
  const folder = newFolder(t)
  for (const sequences of [[1, 2, 2], [1, 2, 3], [], [2, 3, 4]]) {
    const { archive } = archiveIn(t, folder)
    archive.add(sequences.map((sequence) => recordLine(sequence)))
    archive.close()
  }
  t.same(await textsOf(folder), { texts: ['1', '2', '3', '4'], unreadable: 0 })
})

t.test('added records are in the file at once, one a line', async (t) => {
  const folder = join(newFolder(t), 'a', 'b')
  const { archive } = archiveIn(t, folder)
  const lines = [1, 2, 3].map((sequence) => recordLine(sequence))
  archive.add(lines)
  const [name = ''] = readdirSync(folder)
  t.match(name, /^00000001-\d{8}T\d{6}Z\.ndjson$/)
  const text = readFileSync(join(folder, name), 'utf8')
  t.strictSame(text.trimEnd().split('\n').map(parseLine), lines, 'each is read as it was')
  t.same(await textsOf(folder), { texts: ['1', '2', '3'], unreadable: 0 })
  t.same(archive.counts, { saved: 3, lost: 0 })
})

t.test('a new file begins when one is too large, in order', async (t) => {
  const folder = newFolder(t)
  const { archive } = archiveIn(t, folder, { ...NEVER, bytesMax: 1_000 })
  const count = 40
  for (let sequence = 1; sequence <= count; sequence++) archive.add([recordLine(sequence)])
  const names = readdirSync(folder)
  t.ok(names.length > 5)
  t.same(
    names.map((name) => Number.parseInt(name, 10)),
    names.map((_, index) => index + 1),
  )
  const { texts } = await textsOf(folder)
  t.same(
    texts,
    Array.from({ length: count }, (_, index) => String(index + 1)),
  )
})

t.test('a new file begins when one is too old, unless it is empty', async (t) => {
  const folder = newFolder(t)
  const { archive } = archiveIn(t, folder, { ...NEVER, ageMaxMs: 0 })
  archive.add([])
  t.equal(readdirSync(folder).length, 1)
  archive.add([recordLine(1)])
  archive.add([recordLine(2)])
  t.equal(readdirSync(folder).length, 2)
})

t.test('each start has its own files, the newest last, none empty', async (t) => {
  const folder = newFolder(t)
  writeFileSync(join(folder, '99999999-20200101T000000Z.ndjson'), '')
  writeFileSync(join(folder, 'other.ndjson'), 'not ours')
  const { archive: first } = archiveIn(t, folder)
  first.add([recordLine(1)])
  const { archive: second } = archiveIn(t, folder)
  second.add([recordLine(2)])
  first.add([recordLine(3)])
  const { archive: third } = archiveIn(t, folder)
  third.close()
  const names = readdirSync(folder).filter((name) => /^1\d{8}-/.test(name))
  t.equal(names.length, 2)
  t.same((await textsOf(folder)).texts, ['1', '3', '2'], 'nine digits are behind eight')
})

t.test('only an incomplete last line is skipped', async (t) => {
  const folder = newFolder(t)
  const lines = [1, 2, 3].map((sequence) => recordLine(sequence, { text: `ä${sequence}` }))
  const { archive } = archiveIn(t, folder)
  archive.add(lines)
  archive.close()
  const [file = ''] = filesOf(folder)
  const whole = readFileSync(file)
  const last = whole.length - Buffer.byteLength(`${JSON.stringify(lines[2])}\n`)
  for (let size = whole.length; size >= last; size--) {
    truncateSync(file, size)
    const { texts, unreadable } = await textsOf(folder)
    // The last line is complete if only its line feed is missing.
    t.equal(texts.length, size >= whole.length - 1 ? 3 : 2)
    t.equal(unreadable, 0)
  }
  const { archive: next } = archiveIn(t, folder)
  truncateSync(file, last + 20)
  next.add([recordLine(4)])
  t.same(await textsOf(folder), { texts: ['ä1', 'ä2', '4'], unreadable: 0 })
})

t.test('compressed files are read in order, and new ones come last', async (t) => {
  const folder = newFolder(t)
  for (const sequence of [1, 2, 3]) {
    const { archive } = archiveIn(t, folder)
    archive.add([recordLine(sequence)])
    archive.close()
    const file = filesOf(folder).at(-1) ?? ''
    if (sequence === 2) continue
    writeFileSync(`${file}.gz`, gzipSync(readFileSync(file)))
    rmSync(file)
  }
  const { archive } = archiveIn(t, folder)
  archive.add([recordLine(4)])
  t.same(await textsOf(folder), { texts: ['1', '2', '3', '4'], unreadable: 0 })
})

t.test('a partly written record is removed when the disk is full', async (t) => {
  appendAsWindows(t)
  const folder = newFolder(t)
  const { archive, told } = archiveIn(t, folder)
  archive.add([recordLine(1)])
  const { writeSync } = fs
  let room = 50
  replaceFiles(t, {
    writeSync(file: number, bytes: NodeJS.ArrayBufferView, from: number) {
      if (room === 0) throw failure('ENOSPC')
      const written = writeSync(file, bytes, from, room)
      room -= written
      return written
    },
  } as Partial<typeof fs>)
  archive.add([recordLine(2)])
  t.match(told, wholeList([/^ENOSPC/]))
  const [file = ''] = filesOf(folder)
  t.equal(readFileSync(file, 'utf8'), `${JSON.stringify(recordLine(1))}\n`)
})

t.test('lines that are no log records are counted', async (t) => {
  const folder = newFolder(t)
  const file = join(folder, 'some.ndjson')
  const bad = [
    'x',
    '{}',
    '[1]',
    JSON.stringify({ ...recordLine(1), node: { name: 'x' } }),
    JSON.stringify({ ...recordLine(1), time: '1' }),
    JSON.stringify(recordLine(1, { sequence: 1.5 })),
    JSON.stringify(recordLine(1, { fields: [] as never })),
    JSON.stringify({ event: 'gap', time: 1, node: recordLine(1).node, level: 3 }),
    '\xff',
  ]
  writeFileSync(file, `${bad.join('\n')}\n\n`, 'latin1')
  appendFileSync(file, `${JSON.stringify(recordLine(2))}\n`)
  t.same(await textsOf(file), { texts: ['2'], unreadable: bad.length })
})

t.test(
  'the next line after a file has left its place goes into a new one',
  NEEDS_UNLINK,
  async (t) => {
    const harms: ((file: string, folder: string) => void)[] = [
      (file) => rmSync(file),
      (file) => truncateSync(file),
      (file, folder) => renameSync(file, `${folder}.ndjson`),
      (_, folder) => renameSync(folder, `${folder}.old`),
    ]
    for (const harm of harms) {
      const folder = join(newFolder(t), 'logs')
      const replaced: string[] = []
      const handlers = { failed: t.threw, recovered() {}, replaced: (file) => replaced.push(file) }
      const archive = new LogArchive(folder, NEVER, handlers)
      archive.add([recordLine(1)])
      const [file = ''] = filesOf(folder)
      harm(file, folder)
      archive.add([recordLine(2)])
      archive.close()
      t.same([(await textsOf(folder)).texts, replaced], [['2'], [file]])
    }
  },
)

t.test('a failure to save is reported once, and so is its end', NEEDS_UNLINK, async (t) => {
  const folder = join(newFolder(t), 'logs')
  const { archive, told } = archiveIn(t, folder)
  archive.add([recordLine(1)])
  rmSync(folder, { recursive: true })
  writeFileSync(folder, 'no folder')
  await eventually('it is noticed', () => {
    archive.add([recordLine(2)])
    return told.length > 0
  })
  archive.add([recordLine(3)])
  t.match(told, wholeList([/EEXIST/]))
  const { lost } = archive.counts
  rmSync(folder)
  mkdirSync(folder)
  await eventually('it goes on', () => {
    archive.addTexts([JSON.stringify(recordLine(4))])
    return told.length > 1
  })
  t.match(told, wholeList([/EEXIST/, /^\d+ lost$/]))
  t.ok(archive.counts.lost >= lost)
  t.same(new Set((await textsOf(folder)).texts), new Set(['4']))
})

t.test('each recovery reports the records lost since the failure', NEEDS_UNLINK, async (t) => {
  const folder = join(newFolder(t), 'logs')
  const { archive, told } = archiveIn(t, folder)
  const lostBefore: number[] = []
  let sequence = 0
  for (const outage of [1, 2]) {
    const { lost } = archive.counts
    rmSync(folder, { recursive: true })
    writeFileSync(folder, 'no folder')
    await eventually('it is noticed', () => {
      archive.add([recordLine(++sequence)])
      return told.length === 2 * outage - 1
    })
    rmSync(folder)
    await eventually('it goes on', () => {
      archive.add([recordLine(++sequence)])
      return told.length === 2 * outage
    })
    lostBefore.push(archive.counts.lost - lost)
  }
  t.same(
    told.filter((text) => text.endsWith('lost')),
    lostBefore.map((count) => `${count} lost`),
  )
})

t.test('records that are text already are saved unchanged', async (t) => {
  const folder = newFolder(t)
  const { archive } = archiveIn(t, folder)
  const texts = [1, 2].map((sequence) => JSON.stringify(recordLine(sequence)))
  archive.addTexts([...texts, 'of a later version'])
  t.same(archive.counts, { saved: 3, lost: 0 })
  const [file = ''] = filesOf(folder)
  t.equal(readFileSync(file, 'utf8'), `${texts.join('\n')}\nof a later version\n`)
})

t.test('an unusable folder is an error at once', async (t) => {
  const folder = newFolder(t)
  writeFileSync(join(folder, 'file'), '')
  const handlers = { failed: () => {}, recovered: () => {} }
  t.throws(() => new LogArchive(join(folder, 'file', 'logs'), NEVER, handlers), {
    message: IS_WINDOWS ? /^cannot save to .*: ENO(ENT|TDIR)/ : /^cannot save to .*: ENOTDIR/,
  })
  // Node.js itself would search for a parent folder for ever.
  if (!NEEDS_PROC.skip) {
    for (const path of ['/proc/logs', '/proc/logs/of/today']) {
      t.throws(() => new LogArchive(path, NEVER, handlers), { message: /^cannot save to \/proc/ })
    }
  }
  t.throws(() => filesOf(join(folder, 'nothing')), { message: /there is no .*nothing/ })
  t.throws(() => filesOf(folder), { message: /there are no logs in/ })
})

holds(t, 'any text is a line of a log or none', fc.string(), (text) => {
  parseLine(text)
  return true
})

t.test('a folder with a limit loses only its own oldest files', async (t) => {
  const folder = newFolder(t)
  const foreign = ['00000001-20260101T000000Z.ndjson.gz', 'notes.ndjson']
  for (const name of foreign) writeFileSync(join(folder, name), 'x'.repeat(9_000))
  writeFileSync(join(folder, '00000002-20990101T000000Z.ndjson'), `${'x'.repeat(9_000)}\n`)
  const ownLines = () =>
    readdirSync(folder)
      .filter((name) => !foreign.includes(name))
      .flatMap((name) => readFileSync(join(folder, name), 'utf8').split('\n').slice(0, -1))

  const { archive, told } = archiveIn(t, folder, { ...NEVER, folderBytesMax: 8_000 })
  const lines = Array.from({ length: 100 }, (_, index) => String(index).padEnd(299))
  const counts = lines.map((line) => {
    archive.addTexts([line])
    return ownLines().length
  })

  t.ok(300 * Math.max(...counts) <= 8_000, 'the folder never exceeds its limit')
  t.ok(300 * counts.at(-1) >= 6_000, 'it keeps most of what fits')
  t.same(ownLines(), lines.slice(-counts.at(-1)))
  t.ok(foreign.every((name) => readdirSync(folder).includes(name)))
  t.same(told, [])
})

t.test('a limit keeps the number of files from growing with the past', async (t) => {
  const counts = [100, 1_000].map((count) => {
    const folder = newFolder(t)
    const { archive } = archiveIn(t, folder, { ...NEVER, folderBytesMax: 8_000 })
    for (let index = 0; index < count; index++) archive.addTexts(['x'.repeat(99)])
    return readdirSync(folder).length
  })
  t.same(counts, [8, 8])
})
