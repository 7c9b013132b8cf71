/** A program waits for a member of its group while a dashboard is open. */

import t from 'tap'
import { isVisitor } from '../../../../src/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { startNodes } from '../../../support/simulation.ts'

async function start(t) {
  const web = { name: 'web', group: 'NEWS', headers: { 'lyre-visitor': 'yes' } }
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' }, web)
  const [ada, bob] = nodes
  const warnings = []
  ada.on('warning', ({ code, text }) => warnings.push(`${code}: ${text}`))
  await simulation.run(3_000)
  const wait = (options = {}) =>
    simulation.runUntil(ada.waitForPeers(1, { group: 'NEWS', ...options }))
  return { simulation, ada, bob, warnings, wait }
}

t.test('visitors: false leaves visitors out of the count and of the result', async (t) => {
  const { simulation, bob, wait } = await start(t)
  t.strictSame((await wait()).map(isVisitor), [true])
  await t.rejects(wait({ visitors: false, timeoutMs: 1_000 }), /0 of 1 peers/)
  simulation.schedule(5_000, () => bob.join('NEWS'))
  t.strictSame(
    (await wait({ visitors: false })).map(({ name }) => name),
    ['bob'],
  )
})

for (const isStopped of [false, true]) {
  t.test(`a proven loss is reported ${isStopped ? 'at the stop' : 'after 15 s'}`, async (t) => {
    const { simulation, ada, bob, warnings, wait } = await start(t)
    await wait()
    for (const news of ['hello', 'I am ada']) ada.shout('NEWS', news)
    await simulation.run(2_000)
    bob.join('NEWS')
    await simulation.run(2_000)
    t.strictSame(warnings, [])

    await (isStopped ? simulation.runUntil(ada.stop()) : simulation.run(13_000))
    const warning =
      /^shout-early: .* only the command web, .*visitors: false .*visitor-shouts\.test/
    t.match(warnings, wholeList([warning]))
  })
}

const CORRECT = {
  'no other member joins': { joinMs: undefined },
  'a member joins much later': { joinMs: 17_000 },
  'the shout is repeated': { joinMs: 2_000, repeatMs: 10_000 },
  'the program asks for visitors': { joinMs: 2_000, options: { visitors: true } },
  'the program has not waited': { joinMs: 2_000, isWaiting: false },
}
for (const [name, { joinMs, repeatMs, options, isWaiting = true }] of Object.entries(CORRECT)) {
  t.test(`there is no warning if ${name}`, async (t) => {
    const { simulation, ada, bob, warnings, wait } = await start(t)
    if (isWaiting) await wait(options)
    ada.shout('NEWS', 'hello')
    if (joinMs) simulation.schedule(joinMs, () => bob.join('NEWS'))
    if (repeatMs) simulation.schedule(repeatMs, () => ada.shout('NEWS', 'hello'))
    await simulation.run(40_000)
    await simulation.runUntil(ada.stop())
    t.strictSame(warnings, [])
  })
}
