/**
 * The web server gets requests as proxies pass them on. test/browser/hosting.test.ts has a real
 * nginx.
 */

import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import t from 'tap'
import { createNetworkKey } from '../../src/index.ts'
import { serveWeb } from '../../web/server/index.ts'
import { createNodes } from '../support/nodes.ts'
import { ask, POST, start, TOKEN } from '../support/web-requests.ts'

t.test('an alias lets its own pages in, whatever a proxy makes of Host', async (t) => {
  const aliases = ['box.test', 'https://home.test:8443/net/']
  const { server } = await start(t, { aliases, token: TOKEN })
  const own = `127.0.0.1:${server.port}`
  for (const [host, origin, status] of [
    [own, 'http://box.test:8080', 200],
    ['box.test', 'https://box.test:8080', 200],
    ['box.test:8080', 'http://box.test:8080', 200],
    [own, 'https://home.test:8443', 200],
    ['home.test', 'https://home.test:8443', 200],
    ['box.test:8080', 'http://box.test:8081', 403],
    [own, 'https://home.test', 403],
    [own, 'http://home.test:8443', 403],
    [own, 'http://box.test.other.test', 403],
    [own, 'null', 403],
    ['other.test', 'http://box.test', 403],
  ]) {
    const headers = { host, origin, 'lyre-token': TOKEN }
    t.match(await ask(server, '/lyre/post', headers, POST), { status }, `${origin} at ${host}`)
  }
})

t.test(
  'a server without a token refuses what has passed a proxy, and says what to do',
  async (t) => {
    const { server } = await start(t)
    for (const name of ['x-forwarded-for', 'x-real-ip', 'forwarded', 'via']) {
      const headers = { 'lyre-token': 'none', [name]: 'a' }
      t.match(
        await ask(server, '/lyre/post', headers, POST),
        { status: 403, body: /--alias URL/ },
        name,
      )
    }
    const origin = 'http://box.test'
    t.match(await ask(server, '/lyre/page.js', { origin }), { status: 200 }, 'the page can show it')
    t.match(await ask(server, '/lyre.js', { origin }), { status: 403 })
    const socket = connect(server.port, '127.0.0.1')
    socket.write('GET /lyre/events HTTP/1.0\r\nhost: 127.0.0.1\r\nlyre-token: none\r\n\r\n')
    t.match(await text(socket), /^HTTP\/1.1 403.*--alias URL/s)
  },
)

t.test('links and the code have the first alias that is a URL', async (t) => {
  const { server } = await start(t, {
    aliases: ['box.test', 'https://Home.test/net', 'http://b.test'],
  })
  t.match(server.url, /^https:\/\/home.test\/net\/#token=/)
  t.match(server.joinUrl, /^https:\/\/home.test\/net\/\?chat#token=/)
  t.ok(server.code)
})

t.test(
  'a proxy may leave its path in a request, even one that the server has itself',
  async (t) => {
    const app = t.testdir({ 'index.html': 'mine' })
    const { server } = await start(t, { app, aliases: ['http://box.test/lyre/'] })
    for (const before of ['', '/', '/lyre']) {
      for (const [path, body] of [
        ['/', /<title>Lyre/],
        ['/lyre/icon.svg', /^<svg/],
        ['/lyre.js', /export/],
        ['/app/', /^mine$/],
      ]) {
        t.ok(body.test((await ask(server, before + path)).body), before + path)
      }
    }
    t.match(await ask(server, '/lyre'), { body: /<title>Lyre/ })
    t.match(await ask(server, '/net/'), { status: 404, body: /--alias URL/ })
  },
)

t.test('the link of a sealed network leads only to a proxy with HTTPS', async (t) => {
  const [{ lyre }] = await createNodes(t, ['host'], { networkKey: await createNetworkKey() })
  await t.rejects(serveWeb(lyre, { port: 0, aliases: ['http://box.test'] }), /alias with https/)
  await t.resolves(serveWeb(lyre, { port: 0, aliases: ['http://box.test'], inTheClear: true }))
  await t.resolves(serveWeb(lyre, { port: 0, aliases: ['https://box.test'] }))
})

t.test('only the named origins may show the dashboard or a page in a frame', async (t) => {
  const app = t.testdir({ 'index.html': '', 'plan.svg': '' })
  const frameOrigins = ['http://Home.test:8123/', 'https://b.test']
  const { server, lyre } = await start(t, { app, frameOrigins })
  const strict = await serveWeb(lyre, { port: 0, app })
  for (const path of ['/', '/app/', '/app/plan.svg']) {
    t.match((await ask(server, path)).policy, /ancestors http:\/\/home.test:8123 https:\/\/b.test$/)
    t.match((await ask(strict, path)).policy, /frame-ancestors 'none'$/)
  }

  const headers = { origin: 'https://b.test', 'lyre-token': 'none' }
  t.match(await ask(server, '/lyre/post', headers, POST), { status: 403 }, 'they get no access')
  for (const wrong of ['*', 'home.test', 'http://*.test', 'http://a.test/b', 'http://a;b'])
    await t.rejects(serveWeb(lyre, { port: 0, frameOrigins: [wrong] }), /--frame-origin/, wrong)
})

t.test('the files of a page also load by absolute URLs, unless Lyre has the path', async (t) => {
  const app = t.testdir({ 'index.html': 'own', 'lyre.js': 'own', 'icon.svg': 'own', '.env': '' })
  const { server } = await start(t, { app })
  t.match(await ask(server, '/icon.svg'), { status: 200, body: 'own' })
  t.match(await ask(server, '/.env'), { status: 404 })
  for (const path of ['/', '/lyre.js']) t.not((await ask(server, path)).body, 'own')
})
