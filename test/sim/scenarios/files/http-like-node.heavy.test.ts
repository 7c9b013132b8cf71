/** One table of requests runs on Node.js itself and in the simulator, and the results agree. */

import { execFileSync } from 'node:child_process'
import t from 'tap'
import { printedBy, writeProject } from './without-node.ts'

const SERVERS = `import http from 'node:http'; import zlib from 'node:zlib'
  import { text } from 'node:stream/consumers'
  const CODERS = { gzip: zlib.gzipSync, deflate: zlib.deflateSync, br: zlib.brotliCompressSync }

  async function handle(request, response) {
    const { pathname, searchParams } = new URL(request.url, 'http://any')
    const [, route, detail] = pathname.split('/')
    const { method, socket, headers: { host, connection, ...headers } } = request
    const cut = () => setTimeout(() => socket.destroy(), 20)

    if (route === 'to') response.writeHead(+detail, Object.fromEntries(searchParams)).end('moved')
    else if (route === 'loop') response.writeHead(302, { location: '/loop' }).end()
    else if (route === 'status') response.writeHead(+detail).end()
    else if (route === 'cut-head') cut()
    else if (route === 'cut-chunks') response.write('half', cut)
    else if (route === 'cut-length') response.writeHead(200, { 'content-length': 9 }).write('half', cut)
    else if (route === 'slow') response.write('half')
    else if (route === 'coded')
      response.writeHead(200, { 'content-encoding': detail }).end(CODERS[detail]?.('plain') ?? 'raw')
    else if (route === 'broken') response.writeHead(200, { 'content-encoding': 'gzip' }).end('no gzip')
    else if (route === 'client') {
      const { remoteAddress, remoteFamily, remotePort, localAddress, localPort } = socket
      const ports = [remotePort > 1_023, localPort === +host.split(':')[1]]
      response.end([remoteAddress, remoteFamily, localAddress, ...ports].join())
    } else response.end(JSON.stringify([method, await text(request), Object.entries(headers).sort()]))
  }

  const listen = (port) => new Promise((resolve) => {
    const server = http.createServer(handle).listen(port, '127.0.0.1', () => resolve(server))
  })
  const servers = []
  for (const port of process.argv.slice(2)) servers.push(await listen(+port))
  const [one, two, closed] = servers.map((server) => 'http://127.0.0.1:' + server.address().port)
  await new Promise((resolve) => servers[2].close(resolve))`

const BODY = "body: 'abc', headers: { authorization: 'secret', cookie: 'a=1', 'x-own': 'kept' }"
const REDIRECTS = [301, 302, 303, 307, 308].flatMap((status) =>
  ['POST', 'PUT'].map((method) => `'/to/${status}?location=/', { method: '${method}', ${BODY} }`),
)

/** The arguments of fetch(). A path leads to the first server. */
const REQUESTS = [
  "'/#top'",
  "'/', { method: 'HEAD' }",
  "'/', { method: 'POST' }",
  "'/client'",
  ...[204, 304, 404, 500].map((status) => `'/status/${status}'`),

  ...REDIRECTS,
  `'/to/307?location=' + two, { method: 'POST', ${BODY} }`,
  "'/to/302?location=/', { redirect: 'manual' }",
  "'/to/302?location=/', { redirect: 'error' }",
  "'/to/302'",
  "'/to/302?location=ftp://127.0.0.1'",
  "'/loop'",

  ...['gzip', 'deflate', 'br', 'unknown'].map((coding) => `'/coded/${coding}'`),
  "'/broken'",

  "'http://127.0.0.1:6000'",
  "'/to/302?location=http://127.0.0.1:10080'",
  "'htps://127.0.0.1'",
  'closed',

  ...['head', 'chunks', 'length'].map((part) => `'/cut-${part}'`),
  "'/slow', { signal: AbortSignal.timeout(1_000) }",
]

const CLIENT = `
  const describe = ({ name, message, cause }) =>
    [name, name === 'TypeError' && message, cause?.code ?? cause?.message].join()

  async function withFetch(url, options) {
    const response = await fetch(new URL(url, one), options)
    const { status, statusText, redirected, type } = response
    const place = response.url.replace(one, 'one').replace(two, 'two')
    return [status, statusText, redirected, type, place, await response.text().catch(describe)].join()
  }
  const withHttp = (url) => new Promise((resolve, reject) =>
    http.get(new URL(url, one), (answer) => resolve(text(answer))).on('error', reject))

  ${REQUESTS.map((args) => `console.log(await withFetch(${args}).catch(describe))`).join('\n')}
  for (const url of ['/client', '/cut-head', '/cut-chunks', '/cut-length', closed])
    console.log(await withHttp(url).catch(({ code }) => code))
  for (const server of servers) server.close().closeAllConnections()`

t.test('requests have the same results as on Node.js', async (t) => {
  const file = writeProject(t, SERVERS + CLIENT)
  const real = execFileSync(process.execPath, [file, '0', '0', '0'], { encoding: 'utf8' })
  const simulated = await printedBy(t, SERVERS + CLIENT, {
    args: ['81', '82', '83'],
    fetch: { 'https://cloud.example': Response.error },
  })
  for (const [index, line] of real.trimEnd().split('\n').entries())
    t.equal(simulated[index], line, REQUESTS[index] ?? 'node:http')
})

t.test('a server that listens on all addresses sees a client in the form of IPv6', async (t) => {
  const main = `import http from 'node:http'
    http.createServer(({ socket }, response) => response.end(socket.remoteAddress)).listen(80)
    setTimeout(async () => console.log(await (await fetch('http://127.0.0.1')).text()), 100)`
  t.same(await printedBy(t, main), ['::ffff:127.0.0.1'])
})
