/** Which errors of a program a refused or ended connection excuses. */

import { dirname, join } from 'node:path'
import t from 'tap'
import { planScenario, runScenario } from '../../../../sim/scenarios/run.ts'
import { scenario } from '../../../../sim/scenarios/scenario.ts'
import { checkLines } from '../../../../sim/sweeps/result-formatting.ts'
import { Totals } from '../../../../sim/sweeps/totals.ts'
import { writeProject } from '../../../support/program-files.ts'

const HEAD = `import { connect, createServer } from 'node:net'
  let last
  const redial = (host, onError = (error) => { last = error }) => connect(1883, host)
    .on('error', onError).on('close', () => setTimeout(redial, 1_000, host, onError)).resume()
  const show = (error) => console.error(error)
  const later = (create) => setTimeout(() => show(create()), 40_500)
  const listen = (host) => createServer((socket) => socket.on('error', () => {})).listen(1883, host)
  setInterval(() => {}, 1_000);`

/** Plays `ada` beside the stand-in `bob`, and fails on errors. */
async function reportOf(t, ada: string, bob = '', act = async (_tools: unknown) => {}) {
  const file = writeProject(t, { 'ada.mjs': HEAD + ada, 'bob.mjs': HEAD + bob })
  const played = scenario(
    ({ program, script, always }) => {
      always('nothing', () => true)
      program('ada', file, { node: false })
      const { copies } = program('bob', join(dirname(file), 'bob.mjs'), { node: false })
      script((tools) => act({ ...tools, bob: copies[0] }))
    },
    { faults: 'none', failOnErrors: true },
  )

  const verdict = await runScenario(played, planScenario(played, { seed: 1 }))
  const totals = new Totals({ first: 1, last: 1 })
  totals.add(1, { type: 'ended', verdict })
  return [totals.ending, verdict.failure?.text, ...checkLines(totals)].join('\n')
}

const OWN_ERROR = "later(() => new Error('no readings'))"

for (const [name, host, bob] of [
  ['a missing broker', 'localhost', ''],
  ['a machine without a broker', 'bob', ''],
  ['a broker that listens only on its localhost', 'bob', "listen('localhost')"],
]) {
  t.test(`${name} hides no other error`, async (t) => {
    const report = await reportOf(t, `redial('${host}'); ${OWN_ERROR}`, bob)
    t.match(report, /^failed\nada went on after an error.*no readings/)
  })
}

for (const [name, ada] of Object.entries({
  quotes: "redial(); later(() => new Error('no broker: ' + last.message))",
  'quotes the code of': "redial(); later(() => new Error('no broker: ' + last.code))",
  wraps: "redial(); later(() => new Error('no broker', { cause: last }))",
  'has a field with': "redial(); later(() => Object.assign(new Error('no broker'), { last }))",
  replaces: "redial('localhost', () => show(new Error('no broker')))",
})) {
  t.test(`a missing broker excuses an error that ${name} its own`, async (t) => {
    t.match(await reportOf(t, ada), /^passed/)
  })
}

for (const [name, bob] of Object.entries({
  'opens late': 'setTimeout(listen, 60_000)',
  'is closed for a while': `const server = createServer((socket) => socket.end()).listen(1883)
    setTimeout(() => server.close(), 30_000); setTimeout(listen, 60_000)`,
})) {
  t.test(`a broker that ${name} excuses an error in the program's own words`, async (t) => {
    t.match(await reportOf(t, `redial('bob'); ${OWN_ERROR}`, bob), /^passed/)
  })
}

const POOL = `setTimeout(() => connect(1883, 'bob').resume().on('end', () => show(ERROR)), 1_000)`
const GONE = POOL.replace('ERROR', "new Error('the server has gone')")

async function kill({ sleep, bob }): Promise<void> {
  await sleep(40_000)
  bob.kill('SIGKILL')
}

t.test("a fault that ends a connection excuses its client's own error", async (t) => {
  t.match(await reportOf(t, GONE, 'listen()', kill), /^passed/)
})

t.test('it excuses no error of the language, and no later error', async (t) => {
  const bug = POOL.replace('ERROR', "new TypeError('a bug')")
  t.match(await reportOf(t, bug, 'listen()', kill), /^failed.*a bug/s)
  t.match(await reportOf(t, `${GONE}; ${OWN_ERROR}`, 'listen()', kill), /^failed.*no readings/s)
})

t.test('a connection that ends without a fault excuses nothing', async (t) => {
  const bob = 'createServer((socket) => setTimeout(() => socket.end(), 40_000)).listen(1883)'
  t.match(await reportOf(t, GONE, bob), /^failed.*the server has gone/s)
})

t.test("a fault that ends a WebSocket excuses its client's own error", async (t) => {
  const ada = `import { get } from 'node:http'
    const headers = { connection: 'upgrade', upgrade: 'websocket' }
    setTimeout(() => get('http://bob', { headers }).on('upgrade', (_, socket) =>
      socket.resume().on('close', () => show(new Error('the server has gone')))), 1_000)`
  const serve = (more: string) => `import http from 'node:http'
    http.createServer().listen(80).on('upgrade', (_, socket) => {
      socket.write('HTTP/1.1 101 OK\\r\\nConnection: upgrade\\r\\nUpgrade: websocket\\r\\n\\r\\n')
      ${more}
    })`
  t.match(await reportOf(t, ada, serve(''), kill), /^passed/)

  const withoutFault = serve('setTimeout(() => socket.end(), 40_000)')
  t.match(await reportOf(t, ada, withoutFault), /^failed.*the server has gone/s)
})
