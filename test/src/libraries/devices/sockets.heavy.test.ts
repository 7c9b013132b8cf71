/** The rights `bind` and `connect` of sockets by name. */

import t from 'tap'
import { Context, Pull, Push } from '../../../../src/libraries/zeromq/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { household } from '../../../support/rights.ts'

async function workshop(t, rules) {
  const house = await household(t, ['worker', 'boss'], rules)
  const worker = await house.node('worker')
  const boss = await house.node('boss')
  const pull = new Pull({ context: new Context({ lyre: worker }) })
  const push = new Push({ context: new Context({ lyre: boss }) })
  await house.until(pull.bind('lyre://jobs'))
  push.connect('lyre://jobs')
  await house.simulation.run(2_000)
  return { ...house, worker, boss, pull, push }
}

for (const [role, right, other] of [
  ['worker', 'bind', 'boss connect jobs'],
  ['boss', 'connect', 'worker bind jobs'],
]) {
  t.test(`sockets are connected only while one has the right ${right}`, async (t) => {
    const { simulation, until, change, worker, boss, pull, push } = await workshop(t, [other])
    const rule = `${role} ${right} jobs`
    await simulation.run(10_000)
    t.equal(push.writable, false)
    for (const { refusals } of [worker, boss]) t.match(refusals, wholeList([`lyre allow ${rule}`]))
    t.match(boss.problems().find(({ code }) => code.startsWith('socket-')).text, rule)
    await change(rule)
    await until(push.send('dig'))
    t.equal(String(await until(pull.receive())), 'dig')
    await change(`-${rule}`)
    t.equal(push.writable, false)
  })
}

t.test('the idle connection of a revoked device ends', async (t) => {
  const { revoke, pull } = await workshop(t, ['worker bind jobs', 'boss connect jobs'])
  let isConnected = true
  pull.events.on('disconnect', () => {
    isConnected = false
  })
  await revoke('boss')
  t.equal(isConnected, false)
})

t.test('what a revoked device has sent is not received any more', async (t) => {
  const world = await workshop(t, ['worker bind jobs', 'boss connect jobs'])
  await world.until(world.push.send('dig'))
  await world.simulation.run(100)
  t.equal(world.pull.readable, true)
  await world.revoke('boss')
  t.equal(world.pull.readable, false)
})
