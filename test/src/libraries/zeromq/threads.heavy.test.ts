import t, { type Test } from 'tap'
import { startChild } from '../../../support/child.ts'

const PROGRAMS = new URL('../../../fixtures/socket-threads.mjs', import.meta.url)
/** A worker says so if its peer needs more than half a second, as on a busy machine. */
const WAITING = /.*(Waiting for queued ZeroMQ messages|--trace-warnings).*\n/g

/**
 * Runs a program to its end.
 * @returns its lines.
 */
async function run(t: Test, args: string, warning = /^$/): Promise<unknown[]> {
  const child = startChild(t, PROGRAMS, args.split(' '))
  t.equal(await child.exited, 0)
  t.match(child.errors.replace(WAITING, ''), warning)
  return child.heard.items
}

t.test('a worker that sends and ends delivers everything, also before the bind', async (t) => {
  t.same(await run(t, 'linger'), [10, 3_000])
})

t.test('a dialler finds a binder that comes later, and then its successor', async (t) => {
  t.same(await run(t, 'successor'), ['ann', 'bob'])
})

t.test('two workers talk while the main thread has not loaded Lyre', async (t) => {
  t.same(await run(t, 'siblings'), ['ann has a question'])
})

t.test('a socket goes on when the worker that floods it is terminated', async (t) => {
  t.same(await run(t, 'terminate'), ['0|'])
})

t.test('a sender waits when the marks and the window of 1 MiB are full', async (t) => {
  const [count] = await run(t, 'window')
  t.ok(Number(count) >= 26 && Number(count) < 60, `it sent ${count} messages of 64 KiB`)
})

t.test('bound, connected and searching sockets keep no thread alive', async (t) => {
  t.same(await run(t, 'idle', /^.*unsent messages for an inproc address.*\n$/), [[0]])
})

t.test('zap.md 2.5: a server waits for a busy handler in another thread', async (t) => {
  const [busy, working, terminated] = await run(t, 'zap')
  t.equal(busy, 'handshake:error:other')
  t.equal(working, 'handshake:error:auth')
  t.equal(terminated, 'handshake')
})

t.test('a runtime that cannot count listeners admits nobody past a busy handler', async (t) => {
  const [inherited, cutOff] = await Promise.all([
    run(t, 'inherited uncounted'),
    run(t, 'busy uncounted', /Import 'lyre\/zeromq' in the main thread/),
  ])
  t.same(inherited, ['handshake', 'handshake:error:other'])
  t.same(cutOff, ['handshake:error:other'])
})

t.test('two copies of Lyre in one thread share their names and the ZAP handler', async (t) => {
  t.same(await run(t, 'copies'), ['between copies', 'handshake:error:auth'])
})

t.test('only the default context shares its names', async (t) => {
  t.same(await run(t, 'contexts'), [['0|', false]])
})

t.test('a runtime without postMessageToThread() says so, and its worker ends', async (t) => {
  const warning = /cannot reach inproc:\/\/jobs in another thread.*no postMessageToThread/
  t.same(await run(t, 'unequipped', warning), [[0]])
})
