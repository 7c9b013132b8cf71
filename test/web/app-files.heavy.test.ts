/** How the pages of the user are served. */

import { once } from 'node:events'
import { renameSync, truncateSync, writeFileSync } from 'node:fs'
import { get } from 'node:http'
import { join } from 'node:path'
import t from 'tap'
import { NEEDS_LINKS, NEEDS_PROC } from '../support/platform.ts'
import { ask, start } from '../support/web-requests.ts'

t.test('only visible files inside the folder of an app are served', async (t) => {
  const app = {
    'index.html': '<script>a\r\n</script>',
    'b.html': '<script>a\n</script>',
    '.env': '',
    '.git': { 'index.html': '' },
    bare: {},
    ...(!NEEDS_LINKS.skip && { link: t.fixture('symlink', '../secret') }),
  }
  const { server } = await start(t, { app: join(t.testdir({ app, secret: '' }), 'app') })
  const { policy } = await ask(server, '/app/')
  t.match(policy, /script-src 'self' 'wasm-unsafe-eval' 'sha256-[^']+';/)
  t.equal(
    (await ask(server, '/app/b.html')).policy,
    policy,
    'browsers ignore the line ends of Windows',
  )
  for (const name of ['.env', '.git', 'bare', 'link', '../secret', '%2e%2e%2fsecret', '%', '%00']) {
    t.match(await ask(server, `/app/${name}`), { status: 404 }, name)
  }
})

t.test('an app behind a link changes when an update moves the link', NEEDS_LINKS, async (t) => {
  const versions = { one: { 'index.html': 'one' }, two: { 'index.html': 'two' } }
  const links = { current: t.fixture('symlink', 'one'), next: t.fixture('symlink', 'two') }
  const folder = t.testdir({ ...versions, ...links })
  const { server } = await start(t, { app: join(folder, 'current') })
  renameSync(join(folder, 'next'), join(folder, 'current'))
  t.match(await ask(server, '/app/'), { body: 'two' })
})

t.test('a folder without its slash leads to a relative location', async (t) => {
  const app = t.testdir({ 'index.html': '', 'a b': { 'index.html': '' } })
  const { server } = await start(t, { app })
  t.match(await ask(server, '/app'), { status: 307, headers: { location: /^\.\/app\/$/ } })
  t.equal((await ask(server, '/app/a%20b?x=1')).headers.location, './a%20b/?x=1')
})

t.test('files have their types', async (t) => {
  const types = {
    'a.wasm': 'application/wasm',
    'a.MP4': 'video/mp4',
    'a.mjs': 'text/javascript; charset=utf-8',
    'a.ico': 'image/x-icon',
    'a.constructor': 'application/octet-stream',
    html: 'application/octet-stream',
  }
  const names = ['index.html', ...Object.keys(types)]
  const app = t.testdir(Object.fromEntries(names.map((name) => [name, ''])))
  const { server } = await start(t, { app })
  for (const [name, type] of Object.entries(types))
    t.equal((await ask(server, `/app/${name}`)).headers['content-type'], type, name)
})

t.test('a browser gets a range of a file, and no mix of two versions', async (t) => {
  const app = t.testdir({ 'index.html': '', 'a.mp4': '0123456789' })
  const { server } = await start(t, { app })
  const read = async (given) => {
    const { status, headers, body } = await ask(server, '/app/a.mp4', given)
    return [status, headers['content-range'], body]
  }

  const whole = [200, undefined, '0123456789']
  t.same(await read({ range: 'bytes=0-1' }), [206, 'bytes 0-1/10', '01'])
  t.same(await read({ range: 'bytes=8-99' }), [206, 'bytes 8-9/10', '89'])
  t.same(await read({ range: 'bytes=-3' }), [206, 'bytes 7-9/10', '789'])
  for (const range of ['bytes=-65536', 'Bytes=0-', `bytes=0-${'9'.repeat(400)}, `])
    t.same(await read({ range }), [206, 'bytes 0-9/10', '0123456789'], range.slice(0, 20))
  for (const range of ['bytes=10-', 'bytes=-0'])
    t.same(await read({ range }), [416, 'bytes */10', ''])
  for (const range of ['bytes=0-1,5-6', 'bytes=x', 'bytes=5-2', 'bytes=-', 'lines=1-2'])
    t.same(await read({ range }), whole)

  const { etag } = (await ask(server, '/app/a.mp4')).headers
  t.same(await read({ 'if-none-match': etag }), [304, undefined, ''])

  writeFileSync(join(app, 'a.mp4'), 'new')
  for (const given of [{ range: 'bytes=1-', 'if-range': etag }, { 'if-none-match': etag }])
    t.same(await read(given), [200, undefined, 'new'])
  t.same(await read({ range: 'bytes=1-', 'if-match': etag }), [412, undefined, ''])

  writeFileSync(join(app, 'a.mp4'), '')
  t.same(await read({ range: 'bytes=-5' }), [200, undefined, ''])
})

t.test('pages, scripts and styles in UTF-16 arrive as UTF-8', async (t) => {
  const text = '<meta charset="utf-8"><script>price = "5 € für 20 °C"</script>'
  const wide = Buffer.from(`\ufeff${text}`, 'utf16le')
  const encodings = {
    'UTF-16': wide,
    'UTF-16BE': Buffer.from(wide).swap16(),
  }

  const app = t.testdir({ 'index.html': text })
  const { server } = await start(t, { app })
  const { policy } = await ask(server, '/app/')
  const serve = (name, bytes) => {
    writeFileSync(join(app, name), bytes)
    return ask(server, `/app/${name}`)
  }

  for (const [encoding, bytes] of Object.entries(encodings)) {
    t.has(await serve('a.html', bytes), { body: text, policy }, encoding)
    for (const name of ['a.js', 'a.css', 'a.json']) t.equal((await serve(name, bytes)).body, text)
  }

  const damaged = Buffer.concat([Buffer.from('Grüße'), Buffer.of(0xff)])
  t.match((await serve('a.html', damaged)).body, /^Grüße/, 'UTF-8 with one wrong byte')
  t.equal((await serve('a.csv', wide)).headers['content-length'], `${wide.length}`, 'data stays')
})

// Only there is a sparse file sure to take no room.
t.test('a film is not held in memory, and a browser may stop reading it', NEEDS_PROC, async (t) => {
  const app = t.testdir({ 'index.html': '', 'a.mp4': '' })
  truncateSync(join(app, 'a.mp4'), 5e9)
  const { server } = await start(t, { app })
  const [response] = await once(get(`${server.url}app/a.mp4`, { agent: false }), 'response')
  t.equal(response.headers['content-length'], '5000000000')
  response.destroy()
  t.match(await ask(server, '/app/a.mp4', { range: 'bytes=-1' }), { status: 206, body: '\0' })
})

t.test('a route of the page gets index.html, whose URLs still lead to its files', async (t) => {
  const html = '<img src="./a.png"><img src="/b.png"><img src="data:,">'
  const { server } = await start(t, { app: t.testdir({ 'index.html': html }) })
  const visit = (path: string) => ask(server, path, { accept: 'text/html' })
  t.has(await visit('/app/about'), { status: 200, body: html })
  t.has(await visit('/app/rooms/1'), { body: html.replace('./a', '.././a') })

  t.match(await visit('/app/missing.html'), { status: 404 })
  t.match(await ask(server, '/app/about'), { status: 404 }, 'fetch() gets no page')
  t.match(await visit('/about'), { status: 404, body: 'below /app/' })
})
