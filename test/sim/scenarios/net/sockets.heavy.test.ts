/** node:net in program files: as on real Node.js, and under faults as on Linux. */

import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { planScenario } from '../../../../sim/scenarios/run.ts'
import { scenario } from '../../../../sim/scenarios/scenario.ts'
import { storyOf } from '../../../../sim/sweeps/result-formatting.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { playFile, writeProject } from '../../../support/program-files.ts'
import { fault, play } from '../../../support/scenarios.ts'

const CASES = fileURLToPath(new URL('socket-cases.mjs', import.meta.url))
const NEEDS_LINUX = { skip: process.platform !== 'linux' && 'the simulator follows Linux' }

t.test('one program of socket tests prints the same as on real Node.js', NEEDS_LINUX, async (t) => {
  const real = execFileSync(process.execPath, [CASES], { encoding: 'utf8' }).trim().split('\n')
  const { failure, output } = await playFile(CASES)
  t.equal(failure, undefined)
  t.equal(real.at(-1), 'done')
  for (const [index, line] of real.entries()) t.equal(output[index], line, line.split(':')[0])
})

const ECHO = `import { createServer } from 'node:net'
  createServer((socket) => socket.on('error', () => {}).pipe(socket)).listen(502)`

/**
 * Runs `ada`, which connects after a second, beside the server `bob`.
 * @returns the events of her socket, each with its second.
 */
async function eventsUnder(
  t,
  schedule,
  { use = '', host = 'bob', calmMs = 20_000, ...server } = {},
) {
  const file = writeProject(t, {
    'ada.mjs': `import { connect } from 'node:net'
      const beganAt = performance.now()
      const note = (text) => console.log(Math.round((performance.now() - beganAt) / 1_000), text)
      setTimeout(() => {
        const socket = connect(502, '${host}', () => note('connect ' + socket.remoteAddress))
        socket.on('error', ({ syscall, code }) => note(syscall + ' ' + code))
        for (const name of ['data', 'end', 'timeout']) socket.on(name, () => note(name))
        const writeAt = (second) => setTimeout(() => socket.write('?'), (second - 1) * 1_000)
        ${use}
      }, 1_000)`,
    'bob.mjs': ECHO,
  })
  let ada: { copies: { output: string[] }[] }
  const define = ({ program, always }) => {
    ada = program('ada', file, { node: false })
    program('bob', file.replace('ada.mjs', 'bob.mjs'), server)
    always('nothing', () => true)
  }
  const verdict = await play(define, schedule, { calmMs })
  t.equal(verdict.failure, undefined)
  return { events: ada.copies[0].output, digest: verdict.digest }
}

const OPEN = '1 connect 10.0.0.2'
const ofBob = (kind, at, ms) => fault(kind, at, ms, { machines: ['bob'] })
const between = (kind, at, ms) => fault(kind, at, ms, { machines: ['ada', 'bob'] })
const KEEP_ALIVE = 'socket.setKeepAlive(true, 5_000)'

for (const [name, schedule, use, expected] of [
  ['a killed server ends its connections', [ofBob('kill', 2_000, 9_000)], '', [OPEN, '2 end']],
  [
    'a machine without its server refuses',
    [ofBob('kill', 500, 9_000)],
    '',
    ['1 connect ECONNREFUSED'],
  ],
  [
    'a machine without power is unreachable',
    [ofBob('power', 500, 9_000)],
    '',
    ['4 connect EHOSTUNREACH'],
  ],
  [
    'a dial into a partition times out',
    [ofBob('partition', 500, 200_000)],
    '',
    ['128 connect ETIMEDOUT'],
  ],
  ['an idle socket notices no power cut', [ofBob('power', 2_000, 3_000)], '', [OPEN]],
  [
    'a write after a power cut gets a reset',
    [ofBob('power', 2_000, 3_000)],
    'writeAt(8)',
    [OPEN, '8 read ECONNRESET'],
  ],
  [
    'keep-alive gets a reset after a power cut',
    [ofBob('power', 2_000, 3_000)],
    KEEP_ALIVE,
    [OPEN, '6 read ECONNRESET'],
  ],
  [
    'keep-alive times out in a partition',
    [ofBob('partition', 2_000, 30_000)],
    KEEP_ALIVE,
    [OPEN, '16 read ETIMEDOUT'],
  ],
  ['keep-alive leaves a healthy connection alone', [], KEEP_ALIVE, [OPEN]],
  [
    'a short partition only delays data',
    [ofBob('partition', 2_000, 4_000)],
    'writeAt(3)',
    [OPEN, '6 data'],
  ],
  [
    'a long partition ends a write',
    [ofBob('partition', 2_000, 1_000_000)],
    'writeAt(3)',
    [OPEN, '928 read ETIMEDOUT'],
  ],
  [
    'a stall lets a timeout fire',
    [between('stall', 2_000, 8_000)],
    'writeAt(3); socket.setTimeout(4_000)',
    [OPEN, '7 timeout', '10 data', '14 timeout'],
  ],
  ['a reset reaches a reader', [between('reset', 3_000, 0)], '', [OPEN, '3 read ECONNRESET']],
]) {
  t.test(name, async (t) => {
    const calmMs = 20_000 + (schedule[0]?.ms ?? 0)
    t.same((await eventsUnder(t, schedule, { use, calmMs })).events, expected)
  })
}

t.test('a long write is idle only when it makes no progress', async (t) => {
  const file = writeProject(
    t,
    `import { connect, createServer } from 'node:net'
    let readCount = 0
    createServer((socket) => setInterval(() => readCount++ < 30 && socket.read(), 100)).listen(502)
    const socket = connect(502).setTimeout(1_000, () => console.log(readCount > 30))
    socket.write(Buffer.alloc(20_000_000))`,
  )
  t.same((await playFile(file)).output, ['true'])
})

/** Over thirty seeds, the lengths of the chunks in which a program reads one write. */
async function readsOf(t, host, bytes) {
  const file = writeProject(
    t,
    `import { connect, createServer } from 'node:net'
    const sent = Buffer.from(Array.from({ length: ${bytes} }, (_, index) => index % 251))
    createServer((socket) => socket.end(sent)).listen(502)
    await new Promise((resolve) => setTimeout(resolve, 100))
    const chunks = await connect(502, '${host}').toArray()
    console.log(sent.equals(Buffer.concat(chunks)) && chunks.map(({ length }) => length).join())`,
  )

  const reads = new Set()
  for (let seed = 1; seed <= 30; seed++) {
    let ada: { copies: { output: string[] }[] }
    const define = ({ program, always }) => {
      ada = program('ada', file)
      program('bob', file)
      always('nothing', () => true)
    }
    await play(define, [], { seed, calmMs: 1_000 })
    reads.add(ada.copies[0].output[0])
  }
  return [...reads].sort()
}

t.test('the seed chooses at which packets a write between machines is split', async (t) => {
  t.same(await readsOf(t, 'bob', 4_000), ['1448,1448,1104', '1448,2552', '2896,1104', '4000'])
})

t.test('one packet, and a write within a machine, arrive whole', async (t) => {
  t.same(await readsOf(t, 'bob', 1_448), ['1448'])
  t.same(await readsOf(t, 'localhost', 4_000), ['4000'])
})

for (const [name, code] of Object.entries({
  'connect() for a refusal': 'net.connect(503)',
  'connect() for a reset': 'net.connect(502)',
  'connect() if a client passes it on':
    "net.connect(502).on('error', (error) => new EventEmitter().emit('error', error))",
  'listen() for an accepted socket': `net.createServer().listen(503)
    const client = net.connect(503, () => client.resetAndDestroy())`,
  'a request of node:http': "http.get('http://localhost:502')",
})) {
  t.test(`an unhandled socket error names the line of ${name}`, async (t) => {
    const main = `import { EventEmitter } from 'node:events'; import http from 'node:http'; import net from 'node:net'
      net.createServer((socket) => setTimeout(() => socket.resetAndDestroy(), 100)).listen(502)
      ${code}`
    const { failure } = await playFile(writeProject(t, main))
    t.match(failure, { text: /ECONN|hang up/, stack: /^.*main\.mjs:3:/ })
  })
}

t.test('a run with sockets repeats exactly', async (t) => {
  const schedule = [ofBob('partition', 2_000, 4_000), ofBob('kill', 9_000, 1_000)]
  const use = "setInterval(() => socket.writable && socket.write('?'), 100)"
  const first = await eventsUnder(t, schedule, { use })
  t.match([first.digest, first.events.at(-1)], [/^[\da-f]{64}$/, /^9 /])
  t.same(await eventsUnder(t, schedule, { use }), first)
})

for (const [host, address, shown] of [
  ['bob.local', undefined, '10.0.0.2'],
  ['10.0.0.2', undefined, '10.0.0.2'],
  ['Meter.lan', 'meter.lan', '10.0.0.2'],
  ['192.168.1.50', ['meter.lan', '192.168.1.50'], '192.168.1.50'],
]) {
  t.test(`a program with the address ${address} answers at ${host}`, async (t) => {
    const { events } = await eventsUnder(t, [], { host, address, use: 'writeAt(2)' })
    t.same(events, [`1 connect ${shown}`, '2 data'])
  })
}

t.test('fetch() and lookup() find an address too', async (t) => {
  const file = writeProject(t, {
    'ada.mjs': `import { lookup } from 'node:dns/promises'
      await new Promise((resolve) => setTimeout(resolve, 100))
      console.log((await lookup('plug.lan')).address, await (await fetch('http://192.168.1.7/')).text())`,
    'plug.mjs': `import { createServer } from 'node:http'
      createServer((_, response) => response.end('on')).listen(80)`,
  })
  const options = { address: ['plug.lan', '192.168.1.7'], node: false }
  const more = ({ program }) => program('plug', file.replace('ada.mjs', 'plug.mjs'), options)
  t.same((await playFile(file, { node: false, more })).output, ['192.168.1.7 on'])
})

for (const [options, message] of [
  [{ address: 'broker.lan:1883' }, /address has to be .* without a port/],
  [{ address: 'localhost' }, /give program\(\) the option machine/],
  [{ address: 'broker.lan', count: 2 }, /two machines have the address broker\.lan/],
  [{ address: 'TAKEN.lan' }, /two machines have the address TAKEN\.lan/],
  [{ machine: 'pi' }, /has no machine pi: call project\(\) before this program\(\)/],
]) {
  t.test(`${JSON.stringify(options)} is a mistake in the scenario`, async (t) => {
    const more = ({ program }) => program('bob', () => {}, options)
    await t.rejects(playFile(writeProject(t, ECHO), { address: 'taken.lan', more }), message)
  })
}

t.test('a stand-in that only dials needs no node, and is seen at its address', async (t) => {
  const file = writeProject(t, {
    'ada.mjs': `import { createServer } from 'node:net'
      createServer((socket) => console.log(socket.localAddress, socket.remoteAddress)).listen(502, '0.0.0.0')`,
    'bob.mjs': `import { connect } from 'node:net'
      setTimeout(() => connect(502, 'ada'), 100)`,
  })
  const more = ({ program }) =>
    program('bob', file.replace('ada.mjs', 'bob.mjs'), { address: '192.168.1.60' })
  const { failure, output } = await playFile(file, { address: '192.168.1.2', more })
  t.same([failure, output], [undefined, ['192.168.1.2 192.168.1.60']])
})

t.test('both ends of an upgraded connection use a socket, and do work', async (t) => {
  const file = writeProject(t, {
    'ada.mjs': `import { get } from 'node:http'
      const options = { headers: { connection: 'upgrade', upgrade: 'echo' } }
      setTimeout(() => get('http://bob', options).on('upgrade', (_, socket) => socket.write('?')), 2_000)`,
    'bob.mjs': `import { createServer } from 'node:http'
      createServer().listen(80).on('upgrade', (_, socket) => {
        socket.write('HTTP/1.1 101 OK\\r\\nConnection: upgrade\\r\\nUpgrade: echo\\r\\n\\r\\n')
        socket.pipe(socket)
      })`,
  })
  const more = ({ program }) => program('bob', file.replace('ada.mjs', 'bob.mjs'))
  const { failure, timers, work } = await playFile(file, { more })
  const done = { requests: 1, messages: 1 }
  t.equal(failure, undefined)
  t.match(
    timers.find(({ kind }) => kind === 'listening'),
    { hasRun: true },
  )
  t.match(work.programs, wholeList([done, done]))
})

t.test('the socket of a request refuses a wrong timeout too', async (t) => {
  const main = `import { createServer, get } from 'node:http'
    createServer().listen(80)
    get('http://localhost').on('socket', (socket) => socket.setTimeout('5000'))`
  t.match((await playFile(writeProject(t, main))).failure, { text: /TypeError: The "msecs"/ })
})

t.test('a server of plain HTTP still needs a node, or the option that it has none', async (t) => {
  const main = `import { createServer } from 'node:http'
    createServer().listen(80); setInterval(() => {}, 1_000)`
  t.match((await playFile(writeProject(t, main))).failure, { text: /never started a node/ })
})

for (const [main, check, hasHint] of [
  [ECHO, 'eventually', true],
  [ECHO, 'always', false],
  ['setInterval(() => {}, 1_000)', 'eventually', false],
]) {
  const subject = `a failed ${check}() ${main === ECHO ? 'with' : 'without'} sockets`
  t.test(`the report of ${subject} has ${hasHint ? 'a' : 'no'} hint at --calm`, async (t) => {
    const more = (tools, ada) => tools[check]('never', () => ada.running.length === 0)
    const verdict = await playFile(writeProject(t, main), { node: false, more })
    const story = storyOf({ type: 'ended', verdict }).join('\n')
    t.same([verdict.failure.kind, /keep-alive.*--calm/.test(story)], [check, hasHint])
  })
}

t.test('no fault changes an IPv4 address that the scenario has given', async (t) => {
  const played = scenario(({ program, always }) => {
    program('ada', () => {}, { address: 'ada.lan' })
    program('bob', () => {}, { address: '192.168.1.60' })
    always('nothing', () => true)
  })
  const moved = [1, 2, 3, 4, 5, 6].flatMap((seed) =>
    planScenario(played, { seed, faults: 'move=5s' }).schedule.flatMap(({ machines }) => machines),
  )
  t.same([...new Set(moved)], ['ada'])
})
