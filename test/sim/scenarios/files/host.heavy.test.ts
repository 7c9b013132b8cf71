/** What a program file learns of the computer that runs the simulator. */

import dns from 'node:dns'
import t from 'tap'
import { wholeList } from '../../../support/list-patterns.ts'
import { playFile, printedBy, writeProject } from './without-node.ts'

const IDLE = 'setInterval(() => {}, 1_000)'

t.test('dns.promises is refused before it looks up a name', async (t) => {
  const main = `import dns from 'node:dns'; await dns.promises.lookup('cloud.example')`
  await t.rejects(playFile(writeProject(t, main)), /it uses lookup\(\) of node:dns\/promises at/)
})

t.test('each process has its own settings of DNS', async (t) => {
  const before = [dns.getServers(), dns.getDefaultResultOrder()]
  const main = `import dns from 'node:dns'; ${IDLE}
    console.log(dns.getServers().length, dns.getDefaultResultOrder())
    dns.setServers(['127.0.0.9']); dns.promises.setDefaultResultOrder('ipv4first')
    console.log(...dns.promises.getServers(), dns.getDefaultResultOrder())`
  t.same(await printedBy(t, main), ['0 verbatim', '127.0.0.9 ipv4first'])
  t.same([dns.getServers(), dns.getDefaultResultOrder()], before)
})

const skip = globalThis.navigator === undefined && 'this Node.js has no navigator'

t.test('navigator describes the simulated machine', { skip }, async (t) => {
  const { platform } = navigator
  const main = `${IDLE}; const { hardwareConcurrency, platform, language } = navigator
    console.log(hardwareConcurrency, platform, language)`
  t.same(await printedBy(t, main), ['1 Linux arm64 en-US'])
  t.equal(navigator.platform, platform)
})

t.test('TZ gives a process its own time zone', async (t) => {
  const main = `${IDLE}; console.log(new Date(0).getHours()); process.env.TZ = process.argv[2]; console.log(new Date(0).getHours())`
  const env = { TZ: 'Asia/Tokyo' }
  t.same(await printedBy(t, main, { env, args: ['Europe/Paris'] }), ['9', '1'])
  await t.rejects(printedBy(t, main, { args: ['CET-1CEST'] }), /it sets TZ to CET-1CEST at/)
})

t.test('each machine keeps a MAC address of its own', async (t) => {
  const main = `import os from 'os'; ${IDLE}; console.log(os.networkInterfaces().eth0[0].mac)`
  let copies = []
  const more = (_, ada) => ({ copies } = ada)
  const schedule = [{ kind: 'crash', by: 'power', at: 500, ms: 500, machines: ['ada-1'] }]
  await playFile(writeProject(t, main), { count: 2, schedule, more })
  const [[first, again], [other]] = copies.map(({ output }) => output)
  t.match(first, /^02(:[\da-f]{2}){5}$/)
  t.same([again === first, other === first], [true, false])
})

t.test('a server of node:http starts and stops, although nothing calls it', async (t) => {
  const main = `import http from 'http'; import { once } from 'events'
    const server = http.createServer(() => {}).listen(8080, '0.0.0.0')
    await once(server, 'listening')
    console.log(server.address().port, server.listening, server instanceof http.Server)
    server.closeAllConnections(); server.close(() => console.log(server.listening))`
  t.same(await printedBy(t, main), ['8080 true true', 'false'])
})

for (const exit of ['process.exit(75)', 'process.exitCode = 75']) {
  t.test(`${exit} restarts a program only if restartOn has the code`, async (t) => {
    const file = writeProject(t, `setTimeout(() => { ${exit} }, 1_500)`)
    const { verdict, copy } = await playFile(file, { restartOn: [75] })
    t.same([verdict, copy.restarts > 0], ['passed', true])
    t.match((await playFile(file, { restartOn: [1] })).failure.text, 'restartOn: [75]')
  })
}

t.test('a server can look up localhost, and listen there', async (t) => {
  const main = `import dns from 'dns'; import http from 'http'; import { promisify } from 'util'
    dns.lookup('localhost', console.log)
    dns.lookup('localhost', { all: true }, (_, all) => console.log(all.length))
    console.log((await dns.promises.lookup('localhost', 6)).address)
    console.log((await promisify(dns.lookup)('localhost')).family)
    console.log(http.createServer().listen(80, 'localhost').address().address)`
  t.same(await printedBy(t, main), ['null 127.0.0.1 4', '1', '::1', '4', '127.0.0.1'])
})

t.test('a port that is invalid or in use is a warning', async (t) => {
  const main = `import http from 'http'
    for (const port of [80, 80, NaN]) http.createServer().listen(port)`
  t.match(
    (await playFile(writeProject(t, main))).warnings,
    wholeList([
      /^ada listens at port 80 \(.*main\.mjs:2:\d+\), which ada already uses/,
      /^ada listens at port NaN .* which is invalid/,
    ]),
  )
})

t.test('a port is free after a close or an exit, and at another address', async (t) => {
  const main = `import http from 'http'
    http.createServer().listen(80).close()
    for (const host of ['127.0.0.1', '127.0.0.2']) http.createServer().listen('80', host)
    for (const any of [0, 0, undefined, () => {}]) http.createServer().listen(any)
    setTimeout(() => process.exit(75), 1_500)`
  t.same((await playFile(writeProject(t, main), { restartOn: [75] })).warnings, [])
})
