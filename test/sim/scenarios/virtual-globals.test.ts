/** Timers, clocks and random numbers inside a program, and outside of it. */

import { AsyncLocalStorage } from 'node:async_hooks'
import { generateKeyPair, randomBytes, randomInt, randomUUID, scrypt, sign } from 'node:crypto'
import { hostname } from 'node:os'
import { setTimeout as setTimeoutOfModule } from 'node:timers'
import { setInterval as every, scheduler, setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { gunzip, gzip } from 'node:zlib'
import t from 'tap'
import { Timeout } from '../../../sim/scenarios/timers.ts'
import { installVirtualGlobals } from '../../../sim/scenarios/virtual-globals.ts'
import { fault, play, playProgram, seenBy } from '../../support/scenarios.ts'

const NEW_YEAR = Date.UTC(2026, 0, 1)

t.test('each way to wait takes virtual time', async (t) => {
  const seen = await seenBy(async (see) => {
    for (const wait of [
      () => new Promise((done) => setTimeout(done, 100)),
      () => new Promise((done) => setTimeoutOfModule(done, 100)),
      () => sleep(100),
      () => scheduler.wait(100),
      () => promisify(setTimeout)(100),
      () => new Promise((done) => AbortSignal.timeout(100).addEventListener('abort', done)),
      () => new Promise((done) => setTimeout(done)),
      () => new Promise((done) => setImmediate(done)),
    ]) {
      await wait()
      see(performance.now())
    }
    for await (const _ of every(100)) break
    see(performance.now())
  })
  t.same(seen, [100, 200, 300, 400, 500, 600, 601, 601, 701])
})

t.test('timers can be cleared, also by number, and refreshed', async (t) => {
  const seen = await seenBy((see) => {
    clearTimeout(setTimeout(see, 10, 'cleared'))
    clearTimeout(+setTimeout(see, 10, 'cleared by number'))
    clearImmediate(setImmediate(see, 'immediate'))
    const late = setTimeout(() => see(performance.now()), 100).unref()
    see(late.hasRef())
    setTimeout(() => late.refresh(), 50)
    const interval = setInterval(() => {
      see(performance.now())
      if (performance.now() === 400) clearInterval(interval)
    }, 200)
  })
  t.same(seen, [false, 150, 200, 400])
})

t.test('an aborted wait rejects as in Node.js', async (t) => {
  const seen = await seenBy(async (see) => {
    const signal = AbortSignal.timeout(50)
    await sleep(100, 0, { signal }).catch((error) => see(error.code, error.cause.name))
    await every(100, 0, { signal })
      .next()
      .catch((error) => see(error.name, performance.now()))
  })
  t.same(seen, ['ABORT_ERR', 'TimeoutError', 'AbortError', 50])
})

t.test('the clocks are those of the machine', async (t) => {
  const main = async (see) => {
    const began = process.hrtime()
    await sleep(1_500)
    see(Date.now() - NEW_YEAR, new Date().toISOString(), new Date(5) instanceof Date, +new Date(5))
    see(performance.now(), process.hrtime(began), process.hrtime.bigint(), process.uptime())
  }
  const seen = await seenBy(main, [fault('clock', 1_000, 1_000, { byMs: 60_000 })])
  t.same(seen, [
    61_500,
    '2026-01-01T00:01:01.500Z',
    true,
    5,
    1_500,
    [1, 500_000_000],
    1_500_000_000n,
    1.5,
  ])
})

t.test('random numbers come from the seed, and differ at each start', async (t) => {
  const main = (see) =>
    see(
      Math.random(),
      randomUUID(),
      crypto.randomUUID(),
      randomInt(2 ** 40),
      randomBytes(8).toString('hex'),
      crypto.getRandomValues(new Uint32Array(2)).join(),
    )
  const draw = (seed) => seenBy(main, [fault('kill', 100, 100)], { seed })
  const first = await draw(1)
  t.same(await draw(1), first)
  t.equal(new Set([...first, ...(await draw(2))]).size, 24)
  t.match(first[1], /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/)
})

t.test('virtual time waits for crypto.subtle', async (t) => {
  const seen = await seenBy(async (see) => {
    await sleep(10)
    see((await crypto.subtle.digest('SHA-256', new Uint8Array(1))).byteLength, performance.now())
  })
  t.same(seen, [32, 10])
})

t.test('virtual time waits for compression and for slow cryptography', async (t) => {
  const seen = await seenBy(async (see) => {
    await sleep(10)
    see(String(await promisify(gunzip)(await promisify(gzip)('log'))))
    see(await promisify(gunzip)('no archive').catch((error) => error.code))
    see((await promisify(scrypt)('password', 'salt', 8)).length)
    const { privateKey } = await promisify(generateKeyPair)('ed25519')
    see(sign(null, Buffer.from('at once'), privateKey).length, performance.now())
  })
  t.same(seen, ['log', 'Z_DATA_ERROR', 8, 64, 10])
})

t.test('Intl formats the time of the machine', async (t) => {
  const format = new Intl.DateTimeFormat('en', { dateStyle: 'short', timeZone: 'UTC' })
  const seen = await seenBy((see) =>
    see(format.format(), format.formatToParts()[2].value, format.format(0)),
  )
  t.same(seen, ['1/1/26', '1', '1/1/70'])
})

t.test(
  'each start has its own pid, which no real process has, on a host with its name',
  async (t) => {
    const draw = () => seenBy((see) => see(process.pid), [fault('kill', 100, 100)])
    const pids = await draw()
    t.same(await draw(), pids)
    t.equal(new Set([...pids, process.pid]).size, 3)
    t.throws(() => process.kill(pids[0], 0), { code: 'ESRCH' })
    t.same(await seenBy((see) => see(hostname())), ['ada'])
  },
)

t.test('references that a module took at its import are virtual', async (t) => {
  installVirtualGlobals()
  const later = setTimeout
  const now = Date.now
  t.same(await seenBy((see) => later(() => see(now() - NEW_YEAR), 5_000)), [5_000])
})

t.test("a timer keeps the program's own AsyncLocalStorage", async (t) => {
  const storage = new AsyncLocalStorage()
  t.teardown(() => storage.disable())
  const seen = await seenBy((see) =>
    storage.run(7, () => setTimeout(() => see(storage.getStore()))),
  )
  t.same(seen, [7])
})

t.test('handlers, streams, the scenario and its checks see virtual time', async (t) => {
  const seen = new Map()
  const see = (where) => Boolean(seen.set(where, Date.now() - NEW_YEAR <= 10_000))
  await play(({ program, always }) => {
    const main = async ({ lyre }) => {
      lyre.on('enter', ({ peer }) => lyre.whisper(peer, 'hello'))
      lyre.on('whisper', () => see('handler'))
      for await (const _ of lyre.events()) see('stream')
    }
    program('node', main, { count: 2 })
    setTimeout(see, 9_000, 'scenario')
    always('time', () => see('check'))
  })
  t.same(Object.fromEntries(seen), { handler: true, stream: true, scenario: true, check: true })
})

t.test('code outside of programs keeps the real timers, also during a run', async (t) => {
  const kinds = new Set()
  const look = () => {
    const timer = setTimeout(() => {}, 1)
    clearTimeout(timer)
    kinds.add(timer instanceof Timeout ? 'virtual' : 'real')
  }
  const watch = { progress: look, moment: look, record: look, output: look }
  await playProgram(() => console.log('hello'), [], { watch })
  look()
  t.same([...kinds], ['real'])
})
