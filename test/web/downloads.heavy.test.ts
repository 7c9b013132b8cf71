/** Downloads over HTTP, from offers whose pieces the test controls. */

import { once } from 'node:events'
import { createServer } from 'node:http'
import { inflateRawSync } from 'node:zlib'
import t from 'tap'
import { lendClock } from '../../src/base/node-clock.ts'
import { systemHost } from '../../src/host/system/index.ts'
import { Downloads } from '../../web/server/operations/downloads.ts'
import { archiveOf, bytesOfArchive } from '../../web/server/operations/zip-archive.ts'
import { wholeList } from '../support/list-patterns.ts'

/** @param contents a text, or a generator of pieces for a file of 1 GB. */
async function start(t, contents) {
  const real = lendClock(systemHost.clock, () => {})
  const clock = { ...real, skippedMs: 0, now: () => real.now() + clock.skippedMs }
  const downloads = new Downloads(clock)
  const answers = []
  const server = createServer((request, response) => {
    const answer = downloads.answer(request.url.slice(1), request, response)
    answers.push(answer.catch(({ status }) => response.writeHead(status).end()))
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.teardown(() => server.close().closeAllConnections())
  const files = Object.entries(contents).map(([name, content]) => {
    return { name, bytes: typeof content === 'string' ? content.length : 1e9, mode: 0o755 }
  })
  const read = (name, { signal, start }) =>
    typeof contents[name] === 'string'
      ? (contents[name].slice(start).match(/.{1,3}/g) ?? []).map((piece) => Buffer.from(piece))
      : contents[name](signal)
  const offer = { id: 'ab', name: 'app', files: files.length, bytes: 0, read }
  const link = (file) =>
    `http://127.0.0.1:${server.address().port}/${downloads.allow({ offer, files }, file)}`
  return { clock, downloads, answers, link }
}

t.test('a page in an offer is an attachment with a harmless name', async (t) => {
  const name = 'site/..\\"<b>\r\nü\u202e\'.html'
  const { link } = await start(t, { [name]: '<script></script>' })
  const response = await fetch(link(name))
  t.match(Object.fromEntries(response.headers), {
    'content-disposition': `attachment; filename="..___b______.html"; filename*=UTF-8''.._%22%3Cb%3E__%C3%BC_%27.html`,
    'content-type': 'application/octet-stream',
    'content-security-policy': /sandbox/,
    'x-accel-buffering': 'no',
  })
  t.equal(await response.text(), '<script></script>')
  t.throws(() => link('other'), /no such file/)
})

t.test('a transfer that breaks is a failure for the browser, also in an archive', async (t) => {
  const { link } = await start(t, {
    async *film() {
      yield Buffer.alloc(100_000)
      throw new Error('the holder has gone')
    },
  })
  for (const url of [link('film'), link()]) {
    await t.rejects(fetch(url).then((response) => response.arrayBuffer()))
  }
})

t.test('the page learns how a download has ended, even one that never began', async (t) => {
  const { clock, downloads, link } = await start(t, {
    note: 'hello',
    async *film() {
      yield Buffer.alloc(100_000)
      throw new Error('the holder has gone')
    },
  })
  const urls = [link('note'), link('film'), link('note')]
  for (const url of urls.slice(0, 2))
    await fetch(url).then((response) => response.arrayBuffer().catch(() => {}))
  clock.skippedMs = 31_000
  downloads.handleBeat(clock.now())

  const ends = await Promise.all(urls.map((url) => downloads.endOf(url.split('/').at(-1))))
  t.match(
    ends.map(({ isWhole, notes }) => [isWhole, ...notes].join()),
    wholeList([/^true$/, /^false,.*incomplete,the holder has gone$/, /^false,.*has not asked/]),
  )
})

t.test('six downloads run at a time, wait for their browsers, and end with them', async (t) => {
  const counts = { pieces: 0, ended: 0 }
  const piece = Buffer.alloc(1_000_000)
  const { answers, link } = await start(t, {
    async *film() {
      try {
        for (let count = 0; count < 1_000; count++, counts.pieces++) yield piece
      } finally {
        counts.ended++
      }
    },
  })
  const url = link('film')
  const responses = await Promise.all(Array.from({ length: 6 }, () => fetch(url)))
  t.equal((await fetch(url)).status, 503)
  t.throws(() => link('film'), /6 downloads are running/)
  await Promise.all(responses.map(({ body }) => body.cancel()))
  await Promise.all(answers)
  t.equal(counts.ended, 6)
  t.ok(counts.pieces < 600, `${counts.pieces} of 6,000 pieces were read`)
  t.equal((await fetch(link('film'), { method: 'HEAD' })).status, 200)
})

t.test('a ticket is valid for 15 minutes after its last use', async (t) => {
  const { clock, downloads, link } = await start(t, { a: 'one' })
  const url = link('a')
  const statusAfter = async (minutes) => {
    clock.skippedMs += minutes * 60_000
    downloads.handleBeat(clock.now())
    const response = await fetch(url)
    await response.text()
    return response.status
  }
  t.same([await statusAfter(14), await statusAfter(14), await statusAfter(15)], [200, 200, 404])
})

t.test('other downloads end no ticket, and one too many is refused', async (t) => {
  const { link } = await start(t, { a: 'one' })
  const first = link('a')
  for (let count = 0; count < 100; count++) link('a')
  for (let count = 1; count < 64; count++) link()
  t.throws(() => link(), /too many downloads/)
  t.equal(await (await fetch(first)).text(), 'one')
})

t.test('a file is sent from where its download broke', async (t) => {
  const { link } = await start(t, { a: '0123456789' })
  const { headers } = await fetch(link('a'), { method: 'HEAD' })
  t.equal(headers.get('accept-ranges'), 'bytes')
  const get = async (range, etag = headers.get('etag')) => {
    const response = await fetch(link('a'), { headers: { range, 'if-range': etag } })
    return [response.status, response.headers.get('content-range'), await response.text()]
  }
  t.same(await get('bytes=7-'), [206, 'bytes 7-9/10', '789'])
  t.same(await get('bytes=2-3'), [206, 'bytes 2-3/10', '23'])
  t.same(await get('bytes=10-'), [416, 'bytes */10', ''])
  t.same(await get('bytes=7-', '"other"'), [200, null, '0123456789'])
  t.equal((await fetch(link(), { headers: { range: 'bytes=7-' } })).status, 200, 'an archive')
})

t.test('a continued download takes the place of its broken one, if all are taken', async (t) => {
  const { link } = await start(t, {
    async *film() {
      for (;;) yield Buffer.alloc(1_000_000)
    },
  })
  const [other, ...urls] = Array.from({ length: 7 }, () => link('film'))
  const [broken, ...running] = await Promise.all(urls.map((url) => fetch(url)))
  const headers = { range: 'bytes=7-' }
  t.equal((await fetch(other, { headers })).status, 503)
  const continued = await fetch(urls[0], { headers })
  t.equal(continued.status, 206)
  await t.rejects(broken.arrayBuffer())
  // Until here, because a response that is collected ends its download.
  await Promise.all([continued, ...running].map(({ body }) => body.cancel()))
})

t.test('the directory of an archive leads to each file, and has its checksum', async (t) => {
  const { link } = await start(t, { 'app/empty': '', 'app/..\\ü': '123456789' })
  const zip = Buffer.from(await (await fetch(link())).arrayBuffer())
  const end = zip.subarray(-22)
  t.same([end.toString('latin1', 0, 4), end.readUInt16LE(10)], ['PK\x05\x06', 2])
  const entry = zip.subarray(end.readUInt32LE(16) + 46 + 'app/empty'.length, -22)
  // This is the check value of CRC-32.
  t.same(
    [entry.readUInt32LE(16), entry.readUInt16LE(40), entry.toString('utf8', 46)],
    [0xcbf43926, 0o100755, 'app/..%5Cü'],
  )
  t.match(zip.toString('utf8', entry.readUInt32LE(42) + 30), /^app\/\.\.%5Cü.{5}123456789PK/s)
})

/** The archive of one file, whose pieces have 50,000 bytes. */
async function zipOf(content: Buffer, { modifiedAt, timeZone } = {}) {
  const files = [{ name: 'a', bytes: content.length, modifiedAt }]
  async function* read() {
    for (let at = 0; at < content.length; at += 50_000) yield content.subarray(at, at + 50_000)
  }
  const parts = []
  for await (const part of archiveOf(files, read, timeZone)) parts.push(part)
  return { zip: Buffer.concat(parts), announcedBytes: bytesOfArchive(files) }
}

t.test('files whose names Windows forbids do not overwrite each other', async (t) => {
  const files = ['12:00', '12_00', '12%3A00'].map((name) => ({ name, bytes: 0 }))
  const parts = []
  for await (const part of archiveOf(files, async function* () {})) parts.push(part)
  const names = Buffer.concat(parts)
    .toString('latin1')
    .match(/12[\w%]+00/g)
  t.same(names.slice(0, 3), ['12%3A00', '12_00', '12%253A00'])
})

t.test('a reader of streams finds the end of each entry without the directory', async (t) => {
  for (const bytes of [0, 1, 65_535, 65_536, 131_070, 200_000]) {
    const content = Buffer.alloc(bytes, 'PK\x07\x08.')
    const { zip, announcedBytes } = await zipOf(content, { modifiedAt: 1e12 })
    t.same([zip.length, zip.readUInt16LE(8)], [announcedBytes, 8], `${bytes} bytes`)
    const rest = zip.subarray(30 + zip.readUInt16LE(26) + zip.readUInt16LE(28))
    const { buffer, engine } = inflateRawSync(rest, { info: true })
    t.ok(buffer.equals(content))
    t.same(
      [0, 8, 12].map((at) => rest.readUInt32LE(engine.bytesWritten + at)),
      [0x08074b50, engine.bytesWritten, bytes],
    )
  }
})

t.test('an entry has its moment, and the time of day in the zone of the browser', async (t) => {
  const modifiedAt = Date.parse('2024-06-05T10:00:00Z')
  const { zip } = await zipOf(Buffer.of(1), { modifiedAt, timeZone: 'Europe/Berlin' })
  t.equal(zip.readUInt16LE(10) >> 11, 12)
  t.same([zip.toString('latin1', 31, 33), zip.readUInt32LE(36)], ['UT', modifiedAt / 1_000])
  for (const modifiedAt of [-1, 0, 9e15]) {
    const { zip, announcedBytes } = await zipOf(Buffer.of(1), { modifiedAt, timeZone: 'Nowhere' })
    t.same([zip.length, zip.readUInt16LE(12)], [announcedBytes, 33], 'the format lacks this date')
  }
})
