/** The plugin in a plain HTTP server. test/browser/vite.test.ts has a real Vite. */

import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { runInNewContext } from 'node:vm'
import t, { type Test } from 'tap'
import { findToken, rememberToken } from '../../web/client/server-url-and-token.ts'
import { translateHeaders } from '../../web/server/vite/forward.ts'
import { lyre } from '../../web/server/vite/index.ts'
import { findLink } from '../../web/server/vite/server-link.ts'
import { wholeList } from '../support/list-patterns.ts'
import { ask, POST, start, TOKEN } from '../support/web-requests.ts'

const PEM = '-----BEGIN PRIVATE KEY-----\nAAAA\n'

async function startVite(t: Test, link: string, root = '/nowhere') {
  const folders = {
    root,
    base: '/panel/',
    publicDir: join(root, 'public'),
    build: { outDir: 'out' },
  }
  const handlers = []
  const warnings: string[] = []
  lyre({ server: link }).configureServer({
    config: { ...folders, logger: { warn: (text: string) => warnings.push(text) } },
    middlewares: { use: (handle) => handlers.push(handle) },
    printUrls() {},
  })

  const http = createServer((request, response) => {
    const rest = [...handlers, () => response.end('Vite')]
    const next = () => rest.shift()(request, response, next)
    next()
  })
  await once(http.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => http.close())
  return { port: http.address().port, warnings }
}

t.test('the checks of token, origin and host apply behind Vite', async (t) => {
  const { server } = await start(t, { token: TOKEN })
  const vite = await startVite(t, server.url)
  const own = { host: 'localhost:5173', origin: 'http://localhost:5173', 'lyre-token': TOKEN }
  for (const [changes, status] of [
    [{}, 200],
    [{ 'lyre-token': 'none' }, 401],
    [{ origin: 'http://localhost:5174' }, 403],
    [{ host: 'other.test', origin: 'http://other.test' }, 403],
  ])
    t.match(await ask(vite, '/lyre/post', { ...own, ...changes }, POST), { status })

  t.match(vite.warnings, wholeList([`#token=${TOKEN}`]))
  t.match(await ask(vite, '/%2Elyre/dev-lyre/token'), { status: 403 })
  t.match(await ask(vite, '/lyre/shared.ts'), { body: 'Vite' })
})

t.test('Vite neither serves nor imports a private key or a state folder', async (t) => {
  const state = { 'lyre-identity.json': '{}', 'cards.json': '{}' }
  const root = t.testdir({
    'a.pem': PEM,
    'main.js': '',
    public: { b: PEM },
    out: { c: PEM },
    state,
  })
  const vite = await startVite(t, 'http://127.0.0.1:1/', root)
  const byPath = `/@fs/${join(root, 'a.pem').replaceAll('\\', '/').replace(/^\//, '')}`
  for (const path of ['/a.pem', '/panel/%61.pem?raw', '/b', '/c', '/state/cards.json', byPath])
    t.match(await ask(vite, path), { status: 403 }, path)
  t.match(await ask(vite, '/main.js'), { body: 'Vite' })

  const load = lyre().load.handler
  await t.rejects(load(join(root, 'a.pem?raw')), /a page cannot have .*private key/)
  await t.rejects(load(join(root, 'state/cards.json')), /in the state folder/)
  for (const id of [join(root, 'main.js'), '\0virtual']) await t.resolves(load(id))
  await t.resolves(load(join(root, 'a.pem'), { ssr: true }))
})

t.test('a request from another machine is marked, so that it needs a token', async (t) => {
  const socket = { localAddress: '192.0.2.1', remoteAddress: '192.0.2.2' }
  const headers = { host: '192.0.2.1:5173' }
  t.same(translateHeaders({ socket, headers }, new URL('http://127.0.0.1:1')), {
    host: '127.0.0.1:1',
    'x-forwarded-for': '192.0.2.2',
  })
})

t.test('a server that is away is reported once', async (t) => {
  const { server } = await start(t)
  const vite = await startVite(t, server.url)
  await server.close()
  for (const path of ['/lyre/worker.js', '/lyre/events'])
    t.match(await ask(vite, path), { status: 502 })
  t.match(vite.warnings.join('\n'), /^lyre: cannot reach .* start lyre dev.*$/)
})

t.test('the link is that of lyre dev in the project, or else that of lyre web', async (t) => {
  const link = `http://127.0.0.1:5701/#token=${TOKEN}`
  const page = { 'package-lock.json': '' }
  const folder = t.testdir({
    used: { 'lyre.jsonc': '', '.lyre': { 'dev-lyre': { link } }, page },
    fresh: { 'lyre.jsonc': '' },
  })
  t.equal(findLink(join(folder, 'used/page')).href, link)
  t.equal(findLink(join(folder, 'fresh')).href, 'http://127.0.0.1:5680/')
  t.throws(() => lyre({ server: 'localhost:5680' }), /the link that lyre web prints/)
})

t.test('the link is printed again when lyre dev is ready later than Vite', async (t) => {
  const root = t.testdir({ 'lyre.jsonc': '', '.lyre': { 'dev-lyre': {} } })
  const timers = t.capture(globalThis, 'setInterval', () => ({ unref() {} }))
  const printed: string[] = []
  const vite = {
    config: { root },
    middlewares: { use() {} },
    resolvedUrls: { local: ['/'], network: [] },
    printUrls: () => printed.push(...vite.resolvedUrls.local),
  }
  lyre().configureServer(vite)
  vite.printUrls()

  const [check] = timers()[0].args
  check()
  writeFileSync(join(root, '.lyre/dev-lyre/link'), `http://127.0.0.1:5701/#token=${TOKEN}`)
  check()
  t.same(printed, ['/', `/#token=${TOKEN}`])
})

t.test('a nested route finds its files under vite preview', async (t) => {
  const root = t.testdir({ out: { 'index.html': '<img src="./a.png">' } })
  const handlers = []
  lyre().configurePreviewServer({
    config: { root, build: { outDir: 'out' }, preview: {} },
    middlewares: { use: (handle) => handlers.push(handle) },
    printUrls() {},
  })()

  const visit = (originalUrl: string, url: string) =>
    new Promise((end) => {
      handlers.at(-1)({ originalUrl, url }, { writeHead: () => ({ end }) }, () => end('Vite'))
    })
  t.equal(await visit('/rooms/1?from=/a', '/index.html'), '<img src=".././a.png">')
  t.equal(await visit('/help/', '/help/index.html'), 'Vite')
})

t.test('a page that imports an entry for Node.js is told the remedy', async (t) => {
  const { handler } = lyre().resolveId
  for (const id of ['lyre', 'lyre/maps']) {
    t.throws(() => handler(id, 'shared.ts'), /shared.ts .* import from 'lyre.browser'/)
    t.doesNotThrow(() => handler(id, 'server.ts', { ssr: true }))
  }
  for (const id of ['lyre/browser', 'lyre/services', 'lyrebird', './lyre'])
    t.doesNotThrow(() => handler(id, 'shared.ts'))
})

function windowAt(path: string) {
  const location = new URL(`http://127.0.0.1${path}#token=${TOKEN}`)
  const items = new Map()
  return {
    location,
    history: { replaceState: (_state, _title, href) => Object.assign(location, { href }) },
    localStorage: { setItem: items.set.bind(items), getItem: items.get.bind(items) },
    addEventListener() {},
  }
}

t.test('a router gets the base of the page, and neither sees nor loses the token', async (t) => {
  const [{ children }] = lyre().transformIndexHtml()
  const { define } = lyre().config({}, { command: 'build' })
  for (const [path, base, key] of [
    ['/about', '/', 'lyre-token'],
    ['/app/', '/app/', 'lyre-token'],
    ['/house/app/rooms/1', '/house/app/', 'lyre-token/house'],
  ]) {
    const window = windowAt(path)
    t.equal(runInNewContext(`${children};${define['import.meta.env.BASE_URL']}`, window), base)
    t.equal(window.location.hash, `#/?token=${TOKEN}`)
    t.equal(window.localStorage.getItem(key), TOKEN)
  }
})

t.test('without the plugin, rememberToken() keeps the token for a later page', async (t) => {
  const window = windowAt('/')
  for (const [name, value] of Object.entries(window)) t.intercept(globalThis, name, { value })
  rememberToken()
  t.equal(window.location.hash, `#/?token=${TOKEN}`)

  window.location.hash = '#/reset?token=other'
  t.equal(findToken(), TOKEN)
})
