/** Who gets what from the web server. */

import { readFileSync } from 'node:fs'
import t from 'tap'
import { FILES } from '#built'
import { createNetworkKey } from '../../src/index.ts'
import { serveWeb } from '../../web/server/index.ts'
import { callCommand, network, run } from '../support/command.ts'
import { createNodes, freePort } from '../support/nodes.ts'
import { ask, elsewhere, POST, start, TOKEN } from '../support/web-requests.ts'

t.test('a first visit loads at most 150 KB, and each other file has at most 90 KB', async (t) => {
  const linked = FILES['/index.html'].matchAll(/(?:src|rel="(?:icon|stylesheet)" href)="(.+?)"/g)
  const first = ['/index.html', '/lyre/worker.js', ...Array.from(linked, ([, name]) => `/${name}`)]
  const bytesOf = (names) => names.reduce((sum, name) => sum + Buffer.byteLength(FILES[name]), 0)
  t.ok(first.includes('/lyre/page.js'))
  t.ok(bytesOf(first) <= 150_000, `${bytesOf(first)} bytes`)
  for (const name of Object.keys(FILES))
    if (!first.includes(name)) t.ok(bytesOf([name]) <= 90_000, `${name}: ${bytesOf([name])} bytes`)
})

t.test('other sites and other names are refused', async (t) => {
  const { server } = await start(t)
  t.equal(server.url, `http://127.0.0.1:${server.port}/`)
  const { policy } = await ask(server, '/')
  t.match(policy, /^default-src 'self'; script-src 'self' 'sha256-[^']+'; style-src 'self';/)
  const authorization = 'Bearer none'
  for (const [headers, status] of [
    [{ authorization }, 200],
    [{}, 401],
    [{ authorization, origin: 'http://127.0.0.1:1' }, 403],
    [{ authorization, origin: 'null' }, 403],
    [{ authorization, host: 'other.test', origin: 'http://other.test' }, 403],
  ]) {
    t.match(await ask(server, '/lyre/post', headers, POST), { status }, JSON.stringify(headers))
  }
  for (const body of ['{', 'null', '{}'])
    t.match(await ask(server, '/lyre/post', { authorization }, body), { status: 400 })
})

t.test('beyond loopback, events and commands need the token', async (t) => {
  const { server } = await start(t, { host: elsewhere(t) })
  const [, token] = server.url.split('#token=')
  t.match(await ask(server, '/lyre/events', { authorization: 'Bearer none' }), { status: 401 })
  t.match(await ask(server, '/lyre/post', { authorization: 'Bearer none' }, POST), { status: 401 })
  t.match(await ask(server, '/lyre/post', { authorization: `Bearer ${token}` }, POST), {
    status: 200,
  })
})

t.test('a proxy may use Authorization for its own password', async (t) => {
  const { server } = await start(t, { token: TOKEN })
  const post = (headers) =>
    ask(server, '/lyre/post', { authorization: 'Basic YTpi', ...headers }, POST)
  t.match(await post({ 'lyre-token': TOKEN }), { status: 200 })
  t.match(await post({}), { status: 401 })
})

t.test('a closing tab has its token in the body, and other sites cannot imitate it', async (t) => {
  const { lyre, server } = await start(t, { token: TOKEN })
  await ask(server, '/lyre/post', { 'lyre-token': TOKEN }, POST.replace('[]', '[{"start":{}}]'))
  await lyre.waitForPeers(1)
  const leave = (fields, headers = {}) => {
    const body = JSON.stringify({ ...JSON.parse(POST), token: TOKEN, ...fields })
    return ask(server, '/lyre/goodbye', { 'content-type': 'application/json', ...headers }, body)
  }
  t.match(await leave({ token: undefined }), { status: 401 })
  t.match(await leave({}, { origin: 'http://other.test' }), { status: 403 })
  t.match(await leave({}, { 'content-type': 'text/plain' }), { status: 415 })
  t.match(await leave({ commands: ['x'.repeat(70_000)] }), { status: 413 })
  const exit = new Promise((resolve) => lyre.once('exit', resolve))
  t.match(await leave({}), { status: 200 })
  t.match(await exit, { cause: 'goodbye' })
})

t.test('the page of a sealed network stays on loopback, and its tabs are members', async (t) => {
  const [{ lyre }, ada] = await createNodes(t, ['host', 'ada'], {
    networkKey: await createNetworkKey(),
  })
  const host = elsewhere(t)
  await t.rejects(serveWeb(lyre, { port: 0, host }), /--in-the-clear/)
  await t.resolves(serveWeb(lyre, { port: 0, host, inTheClear: true }))
  const server = await serveWeb(lyre, { port: 0 })
  t.match(server.url, '#token=')
  const authorization = `Bearer ${server.url.split('=')[1]}`
  await ask(
    server,
    '/lyre/post',
    { authorization },
    POST.replace('[]', '[{"start":{"name":"tab"}}]'),
  )
  t.match(await ada.next('enter', 'tab'), { peer: { headers: { 'lyre-browser': lyre.uuid } } })
})

t.test('a server that cannot open says why, and one that can ends with its node', async (t) => {
  const { lyre, server } = await start(t)
  await t.rejects(serveWeb(lyre, { port: server.port }), { name: 'NetworkError' })
  await t.rejects(serveWeb(lyre, { token: 'short' }), /token has to be 16/)
  for (const alias of [
    'box.test:8080',
    'box.test/lyre',
    'ftp://box.test',
    'http://a:b@box.test',
    'http://box.test/#a',
  ])
    await t.rejects(serveWeb(lyre, { port: 0, aliases: [alias] }), /without a scheme or a port/)
  await t.rejects(serveWeb(lyre, { prot: 1 }), /no option prot/)
  await t.rejects(serveWeb(lyre, { app: t.testdir() }), /there is no page/)
  await lyre.stop()
  await t.rejects(ask(server, '/'), { code: 'ECONNREFUSED' })
})

t.test('lyre web prints a code and a link, until Ctrl-C', async (t) => {
  const web = callCommand(t, ['web', '--listen', `${elsewhere(t)}:0`, ...(await network())])
  await web.next('███')
  const url = new URL((await web.next('the network is at')).split(' ').at(-1))
  t.match(await ask(url, '/lyre.js'), { status: 200 })
  web.process.kill('SIGINT')
  t.equal(await web.exited, 0)
})

t.test('with --link-file, lyre web saves its link in place of printing it', async (t) => {
  const file = `${t.testdir()}/link`
  const flags = ['--listen', '0', '--token', TOKEN, '--link-file', file]
  const web = callCommand(t, ['web', ...flags, ...(await network())])
  t.equal(await web.next(''), `the link of the dashboard is in ${file}`)
  t.match(readFileSync(file, 'utf8'), `/#token=${TOKEN}\n`)
})

t.test('lyre web prints the link at its proxy', async (t) => {
  const web = callCommand(t, [
    'web',
    '--listen',
    '0',
    '--alias',
    'https://box.test/net',
    ...(await network()),
  ])
  await web.next('███')
  t.match(await web.next('the network is at'), 'https://box.test/net/#token=')
})

t.test('lyre web does not ask for the whole URL of an alias that has one', async (t) => {
  const web = callCommand(t, [
    'web',
    '--listen',
    '0',
    '--alias',
    'http://localhost:3000',
    ...(await network()),
  ])
  t.match(await web.next('Ctrl-C'), 'only this machine can open it')
})

t.test('lyre web follows a new group after many others have come and gone', async (t) => {
  const beaconPort = await freePort()
  const [{ lyre }] = await createNodes(t, ['ada'], { beaconPort })
  callCommand(t, ['web', '--listen', '0', '--interface', '127.0.0.1', '--port', String(beaconPort)])
  await lyre.waitForPeers(1, { visitors: true })
  for (let job = 0; job < 5_000; job++) {
    lyre.join(`job ${job}`)
    lyre.leave(`job ${job}`)
    await lyre.drained()
  }
  lyre.join('HALL')
  await t.resolves(lyre.waitForPeers(1, { group: 'HALL', visitors: true, timeoutMs: 20_000 }))
})

t.test('--lan does not widen the host that --listen names', async (t) => {
  const web = callCommand(t, ['web', '--lan', '--listen', '127.0.0.1:0', ...(await network())])
  t.match(await web.next('the network is at'), /127\.0\.0\.1:\d+\/$/)
  await t.resolves(web.next('phones cannot reach'))
})

t.test('lyre sim refuses --listen without --web', async (t) => {
  t.match(await run(t, 'sim', '--listen', '0', '--nodes', '2', '--minutes', '1'), {
    code: 2,
    errors: /--listen needs --web/,
  })
})

t.test('lyre web does not follow another visitor into a group', async (t) => {
  const beaconPort = await freePort()
  const [ada] = await createNodes(t, ['ada'], { beaconPort })
  const headers = { 'lyre-visitor': 'yes' }
  const [{ lyre: visitor }] = await createNodes(t, ['visitor'], { beaconPort, headers })
  visitor.join('EMPTY')
  const flags = ['--interface', '127.0.0.1', '--port', String(beaconPort)]
  const web = callCommand(t, ['web', '--name', 'web', '--listen', '0', ...flags])
  await web.next('the network is at')
  await visitor.waitForPeers(2, { visitors: true })
  ada.lyre.join('HALL')
  const [peer] = await ada.lyre.waitForPeers(1, { group: 'HALL', visitors: true })
  t.same(peer.groups, ['HALL'])
})

t.test('a post above a limit is refused before it is parsed', async (t) => {
  const { server } = await start(t)
  const post = (body) => ask(server, '/lyre/post', { authorization: 'none' }, body)
  t.match(await post('['.repeat(20_000)), { status: 413, body: /levels of nesting/ })
  t.match(await post(`[${'0,'.repeat(2_000_000)}`), { status: 413, body: /values/ })
  t.match(await post(POST.replace('true', '{}')), { status: 400 })
})
