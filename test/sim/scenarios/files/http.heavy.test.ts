/** HTTP between simulated programs. */

import t from 'tap'
import { wholeList } from '../../../support/list-patterns.ts'
import { playFile, printedBy, writeProject } from './without-node.ts'

const SERVER = `import http from 'http'; import https from 'https'; import { text } from 'stream/consumers'
  const server = http.createServer(async (request, response) => {
    try {
      if (request.url === '/bug') missing()
      if (request.url === '/old') return response.writeHead(303, { location: '/' }).end()
      response.end(request.method + ' ' + (await text(request)).length)
    } catch (error) { response.writeHead(500).end() }
  })
  await new Promise((resolve) => server.listen(8080, resolve))
  const post = (client, url) => new Promise((resolve) =>
    client.request(url, { method: 'POST' }, (answer) => resolve(text(answer)))
      .on('error', ({ code }) => resolve(code)).end('abc'));`

const playScript = (t, script) =>
  playFile(writeProject(t, SERVER), { more: (tools) => tools.script(script) })

t.test('a program reaches a server with fetch() and node:http', async (t) => {
  const main = `${SERVER}
    console.log(await post(http, 'http://localhost:8080'))
    for (const path of ['/', '/old'])
      console.log(await (await fetch('http://ada.local:8080' + path, { method: 'PUT', body: 'x'.repeat(1e6) })).text())`
  t.same(await printedBy(t, main), ['POST 3', 'PUT 1000000', 'GET 0'])
})

t.test("the option fetch answers node:https, and wins over a program's server", async (t) => {
  const main = `${SERVER}
    for (const path of ['/', '/down']) console.log(await post(https, 'https://cloud.example' + path))
    console.log(await post(http, 'http://localhost:8080'))`
  const fetch = async (request) =>
    request.url.endsWith('down')
      ? Response.error()
      : new Response(request.url + (await request.text()))
  t.same(await printedBy(t, main, { fetch }), [
    'https://cloud.example/abc',
    'ECONNREFUSED',
    'http://localhost:8080/abc',
  ])
})

t.test("a scenario's requests meet the faults, and a route that throws is named", async (t) => {
  const seen = []
  const get = (path) =>
    fetch(`http://ada:8080${path}`, { signal: AbortSignal.timeout(2_000) }).then(
      ({ status }) => seen.push(status),
      ({ name }) => seen.push(name),
    )
  const { warnings, timers } = await playScript(t, async ({ sleep, partition, heal }) => {
    await sleep(1_000)
    await get('/bug')
    partition([['ada']])
    await get('/')
    heal()
    await get('/')
  })
  t.same(seen, [500, 'TimeoutError', 200])
  t.match(
    [warnings, timers],
    [wholeList([/main.mjs:4:.*missing/]), wholeList([{ kind: 'listening', hasRun: true }])],
  )
})

t.test('a server without a request is named', async (t) => {
  t.match(
    (await playScript(t, () => {})).timers,
    wholeList([{ sites: wholeList(['port 8080']), hasRun: false }]),
  )
})

t.test('a machine whose cable is pulled reaches no cloud', async (t) => {
  const main = `for (const ms of [500, 1_500, 2_500])
    setTimeout(() => fetch('https://cloud.example').then(() => console.log('sent'), () => console.log('failed')), ms)`
  const steps = async ({ unplug, plug, sleep }) => {
    await sleep(1_000)
    unplug('ada')
    await sleep(1_000)
    plug('ada')
  }
  const options = { fetch: () => new Response(), more: ({ script }) => script(steps) }
  t.same(await printedBy(t, main, options), ['sent', 'failed', 'sent'])
})

t.test('a request stays in the simulation while all machines are off', async (t) => {
  const { warnings } = await playScript(t, async ({ off }) => {
    off('ada')
    await fetch('http://ada:8080', { signal: AbortSignal.abort() }).catch(() => {})
  })
  t.same(warnings, [])
})

t.test('a wrong route and a wrong answer are errors of their lines', async (t) => {
  const main = `import http from 'http'; http.createServer((_, response) => response.writeHead(404).end('<p>')).listen(80)
    setTimeout(() => fetch('http://ada').then(({ status }) => console.error(new Error('HTTP ' + status))), 500)
    setTimeout(() => fetch('http://ada').then((answer) => answer.json()).catch((error) => console.error(error)), 900)`
  t.match((await playFile(writeProject(t, main))).warnings, {
    length: 2,
    0: /HTTP 404/,
    1: /main.mjs:3.*JSON/,
  })
})

t.test(
  'an error that a server turns into 4xx is not reported, whenever it is printed',
  async (t) => {
    const main = `import http from 'http'
    http.createServer(({ url }, response) => {
      const error = url === '/typo' ? new ReferenceError(url) :
        new Error(url)
      if (url !== '/after') console.error(error)
      response.writeHead(url === '/ok' ? 200 : 404).end()
      if (url === '/after') setImmediate(() => console.error(error))
    }).listen(80)`
    const steps = async ({ sleep }) => {
      for (const path of ['/before', '/after', '/ok', '/typo'])
        await sleep(500).then(() => fetch(`http://ada${path}`))
    }
    const { errors } = await playFile(writeProject(t, main), {
      more: ({ script }) => script(steps),
    })
    t.match(errors, { length: 2, 0: { text: /Error: \/ok/, count: 1 }, 1: { text: /typo/ } })
  },
)

t.test('a redirect of a program can lead to the option fetch', async (t) => {
  const main = `import http from 'http'
    http.createServer((_, response) => response.writeHead(302, { location: 'https://cloud.example' }).end()).listen(80)
    setTimeout(async () => console.log(await (await fetch('http://ada')).text()), 100)`
  const fetch = { 'https://cloud.example': () => new Response('cloud') }
  t.same(await printedBy(t, main, { fetch }), ['cloud'])
})

t.test('a WebSocket to an outside host is refused, also if the option fetch has it', async (t) => {
  const main = `import https from 'https'
    https.get('https://cloud.example', { headers: { connection: 'upgrade', upgrade: 'websocket' } })`
  await t.rejects(
    playFile(writeProject(t, main), { fetch: () => new Response() }),
    /cannot be simulated: it opens a WebSocket to https:\/\/cloud.example at .*main.mjs:2/,
  )
})

t.test('a server that would compress with a stream gets no offer to do so', async (t) => {
  const main = `import http from 'http'; import zlib from 'zlib'
    http.createServer(({ headers }, response) =>
      headers['accept-encoding'] ? zlib.createGzip() : response.end('plain')).listen(80)
    setTimeout(async () => console.log(await (await fetch('http://ada')).text()), 100)`
  t.same(await printedBy(t, main), ['plain'])
})
