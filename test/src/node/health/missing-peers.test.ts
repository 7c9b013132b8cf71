/** What nodes say about peers that have gone without a goodbye. */

import t from 'tap'
import { wholeList } from '../../../support/list-patterns.ts'
import { startNodes } from '../../../support/simulation.ts'

const codesOf = (lyre) => lyre.problems().map(({ code, subject }) => `${code} ${subject}`.trim())
const INSTALLED = { state: '/state', lonelyAfterMs: 86_400_000 }
const VISITOR = { headers: { 'lyre-visitor': 'yes' } }

async function pair(t, options = {}, ...others) {
  const all = [{ name: 'ada', ...INSTALLED }, { name: 'bob', ...options }, ...others]
  const { simulation, nodes } = await startNodes(t, ...all)
  await simulation.run(15_000)
  const start = async (lyre) => {
    await lyre.start()
    await simulation.run(15_000)
    return lyre
  }
  return { simulation, start, ada: nodes[0], bob: nodes[1], nodes }
}

t.test('peers report a node that has crashed, until it is back', async (t) => {
  const { simulation, ada, bob } = await pair(t, { state: '/state' })
  simulation.crash(bob, { by: 'kill' })
  ada.whisper(bob.uuid, 'confirmed by nobody')
  await simulation.run(1_000)
  ada.whisper(bob.uuid, 'never leaves')
  await simulation.run(15_000)
  t.has(
    ada.problems().filter(({ code }) => code === 'peer-missing'),
    wholeList([{ subject: 'bob', severity: 'problem' }]),
  )
  await simulation.run(30_000)
  const again = simulation.restart(bob)
  await again.start()
  await simulation.run(2_000)
  t.has(ada.problems(), { length: 1, 0: { code: 'messages-lost', severity: 'warning', count: 1 } })
})

t.test('a goodbye is no problem, and neither is the end of a node without a name', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' }, {}, {})
  await simulation.run(2_000)
  await simulation.runUntil(nodes[1].stop())
  simulation.crash(nodes[2])
  await simulation.run(60_000)
  t.strictSame(codesOf(nodes[0]), [])
})

t.test('peers report a program that crashes again and again', async (t) => {
  const { simulation, ada, bob } = await pair(t, { state: '/state' })
  let current = bob
  for (const _ of [1, 2, 3]) {
    t.strictSame(codesOf(ada), [])
    simulation.crash(current, { by: 'kill' })
    current = simulation.restart(current)
    await current.start()
    await simulation.run(20_000)
  }
  t.strictSame(codesOf(ada), ['peer-restarting bob'])
  await simulation.run(60_000)
  t.strictSame(codesOf(ada), [])
})

t.test('a program that is back at once after a power cut is not missing', async (t) => {
  // Its peers notice the silence at different moments of their second.
  const others = Array.from({ length: 5 }, () => ({}))
  const { simulation, start, bob, nodes } = await pair(t, {}, ...others)
  bob.join('news')
  await simulation.run(10)
  simulation.crash(bob)
  await start(simulation.createLyre({ name: 'bob' }))
  t.strictSame(nodes.filter((lyre) => lyre !== bob).flatMap(codesOf), [])
})

t.test('runs of a program that overlap leave none of them missing', async (t) => {
  const { simulation, ada, bob } = await pair(t)
  let current = bob
  for (const _ of [1, 2]) {
    simulation.crash(current)
    await simulation.run(1_000)
    current = simulation.createLyre({ name: 'bob' })
    await current.start()
    await simulation.run(1_000)
  }
  await simulation.run(20_000)
  t.strictSame(codesOf(ada), [])
})

t.test('a run that is missed before the one that it replaced is missed alone', async (t) => {
  const { simulation, ada, bob } = await pair(t)
  simulation.crash(bob)
  await simulation.run(500)
  const next = simulation.createLyre({ name: 'bob' })
  await next.start()
  await simulation.run(200)
  simulation.crash(next, { by: 'kill' })
  await simulation.run(15_000)
  await simulation.createLyre({ name: 'bob' }).start()
  await simulation.run(20_000)
  t.strictSame(codesOf(ada), [])
})

t.test('a witness that computes for seconds still knows that a program is back', async (t) => {
  const { simulation, ada, bob } = await pair(t)
  simulation.crash(bob)
  await simulation.run(2_000)
  await simulation.createLyre({ name: 'bob' }).start()
  await simulation.run(500)
  simulation.pause(ada)
  await simulation.run(8_000)
  simulation.resume(ada)
  await simulation.run(20_000)
  t.strictSame(codesOf(ada), [])
})

t.test('a node without power is missing after 10 s, and a pause ends with it', async (t) => {
  const { simulation, ada, bob } = await pair(t, INSTALLED)
  simulation.pause(bob)
  await simulation.run(8_000)
  t.strictSame(codesOf(ada), [])
  await simulation.run(4_000)
  t.strictSame(codesOf(ada), ['peer-missing bob'])
  simulation.resume(bob)
  await simulation.run(3_000)
  t.strictSame(codesOf(ada), [])
})

for (const [what, options, isBack] of [
  ['a command', VISITOR, false],
  ['a tab', { headers: { 'lyre-browser': 'yes' }, ...INSTALLED }, false],
  ['a program without a state folder', {}, false],
  ['a machine with a new card', INSTALLED, true],
]) {
  t.test(
    `${what} with the name of a missing node ${isBack ? 'replaces' : 'does not hide'} it`,
    async (t) => {
      const { simulation, start, ada, bob } = await pair(t, INSTALLED)
      simulation.crash(bob)
      await simulation.run(60_000)
      await start(simulation.createLyre({ name: 'bob', ...options }))
      t.strictSame(codesOf(ada), isBack ? [] : ['peer-missing bob'])
    },
  )
}

t.test('a node is known by its state folder, whatever its name is', async (t) => {
  const { simulation, start, ada } = await pair(t)
  const create = (name) => simulation.createLyre({ name, ...INSTALLED }, { machine: 'pi' })
  simulation.crash(await start(create(undefined)), { by: 'kill' })
  await simulation.run(20_000)
  t.match(ada.problems(), wholeList([{ code: 'peer-missing', severity: 'problem' }]))
  await start(create('new-name'))
  t.strictSame(codesOf(ada), [])
})

t.test('one of several nodes with the same name is missed, until it is back itself', async (t) => {
  const twin = { name: 'bob', ...INSTALLED }
  const { simulation, start, ada, bob, nodes } = await pair(t, twin, twin)
  simulation.crash(bob)
  await simulation.runUntil(nodes[2].stop())
  await start(simulation.restart(nodes[2]))
  t.strictSame(codesOf(ada), [`peer-missing bob (${bob.stableId.slice(0, 6)})`])
  await start(simulation.restart(bob))
  t.strictSame(codesOf(ada), [])
})

t.test('a restart of its witness does not hide a missing node, and a day does', async (t) => {
  const { simulation, start, ada, bob } = await pair(t, INSTALLED, { name: 'eve', ...INSTALLED })
  simulation.crash(bob)
  await simulation.run(60_000)
  await simulation.runUntil(ada.stop())
  const again = await start(simulation.restart(ada))
  t.strictSame(codesOf(again), ['peer-missing bob'])
  await simulation.runUntil(again.stop())
  const last = simulation.restart(again)
  await simulation.stop()
  await simulation.run(86_400_000)
  t.strictSame(codesOf(await start(last)), [])
})

t.test('after a power cut, a node that does not come up is missed', async (t) => {
  const others = ['eve', 'retired'].map((name) => ({ name, ...INSTALLED }))
  const { simulation, start, ada, bob, nodes } = await pair(t, INSTALLED, ...others)
  await simulation.runUntil(nodes[3].stop())
  await simulation.run(30_000)
  for (const lyre of [ada, bob, nodes[2]]) simulation.crash(lyre)
  const again = await start(simulation.restart(ada))
  await simulation.run(60_000)
  t.strictSame(codesOf(again), [], 'machines boot within a minute')
  await start(simulation.restart(nodes[2]))
  await simulation.run(60_000)
  t.strictSame(codesOf(again), ['peer-missing bob'])
})

t.test('a node that dies while its witness restarts is missed', async (t) => {
  const { simulation, start, ada, bob } = await pair(t, INSTALLED)
  simulation.crash(bob)
  await simulation.runUntil(ada.stop())
  const brief = await start(simulation.restart(ada))
  await simulation.runUntil(brief.stop())
  const again = await start(simulation.restart(brief))
  t.strictSame(codesOf(again), [], 'it may still boot')
  await simulation.run(120_000)
  t.strictSame(codesOf(again), ['peer-missing bob'])
})

t.test('a container that loses its state at each crash is a loop, and not missing', async (t) => {
  const { simulation, start, ada, bob } = await pair(t, INSTALLED)
  let current = bob
  for (const _ of [1, 2, 3]) {
    simulation.crash(current, { by: 'kill' })
    current = await start(simulation.createLyre({ name: 'bob', ...INSTALLED }))
  }
  t.strictSame(codesOf(ada), ['peer-restarting bob'])
})

t.test('a node does not blame itself for a twin that is missing', async (t) => {
  const { simulation, ada, bob } = await pair(t, { ...INSTALLED, name: 'ada' })
  simulation.crash(bob)
  await simulation.run(15_000)
  t.strictSame(codesOf(ada), [`peer-missing ada (${bob.stableId.slice(0, 6)})`])
})

t.test('a node that dies while its queue overflows is missed', async (t) => {
  const { simulation, ada, bob } = await pair(t, INSTALLED)
  ada.on('warning', () => {})
  simulation.crash(bob)
  const bytes = new Uint8Array(1_000_000)
  while (ada.whisper(bob.uuid, bytes) > 0) await simulation.run(100)
  await simulation.run(15_000)
  t.strictSame(codesOf(ada).sort(), ['peer-missing bob', 'peer-too-slow bob'])
})

t.test('a node that was installed a moment before a power cut is expected', async (t) => {
  const { simulation, start, ada } = await pair(t)
  const install = (name) => start(simulation.createLyre({ name, ...INSTALLED }))
  await simulation.run(3_600_000)
  await install('first')
  for (const lyre of [await install('second'), ada]) simulation.crash(lyre)
  const again = await start(simulation.restart(ada))
  await simulation.run(120_000)
  t.strictSame(codesOf(again), ['peer-missing second'])
})
