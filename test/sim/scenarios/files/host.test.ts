/** What a program file learns of the computer that runs the simulator. */

import dns from 'node:dns'
import t from 'tap'
import { playFile, printedBy, writeProject } from './without-node.ts'

const IDLE = 'setInterval(() => {}, 1_000)'

t.test('dns.promises is refused before it looks up a name', async (t) => {
  const main = `import dns from 'node:dns'; await dns.promises.lookup('localhost')`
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

t.test('a time zone is refused unless the simulator runs in it', async (t) => {
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions()
  const other = timeZone === 'Asia/Tokyo' ? 'Europe/Paris' : 'Asia/Tokyo'
  const file = writeProject(
    t,
    `${IDLE}; for (const zone of process.argv.slice(2)) process.env.TZ = zone`,
  )
  const refusal = RegExp(`it sets TZ to ${other} at .*main\\.mjs:1.*TZ=${other}`)
  await t.rejects(playFile(file, { args: [other] }), refusal)
  await t.rejects(playFile(file, { args: [timeZone, other] }), refusal)
  await t.rejects(playFile(file, { env: { TZ: other } }), /it sets TZ to/)
  t.equal((await playFile(file, { args: [timeZone] })).verdict, 'passed')
})
