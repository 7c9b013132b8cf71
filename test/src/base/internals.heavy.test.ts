/**
 * Libraries reach the internals of a node also through a proxy of it, as frameworks create them.
 */

import t from 'tap'
import { watchLogs } from '../../../src/index.ts'
import { vote } from '../../../src/libraries/leaders/index.ts'
import { openMap } from '../../../src/libraries/maps/index.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { startNodes } from '../../support/simulation.ts'

const proxyOf = (lyre) =>
  new Proxy(lyre, {
    get: (target, key) =>
      typeof target[key] === 'function' ? target[key].bind(target) : target[key],
  })

t.test('a library on a proxy of a node raises its problems, and shares its state', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada', state: '/state' })
  const [ada] = nodes
  ada.on('warning', () => {})
  void vote(proxyOf(ada), 'pump', { voters: ['ada', 'bob', 'carol'] })
  await simulation.run(20_000)
  t.has(ada.problems(), wholeList([{ code: 'no-majority' }, { code: 'nobody-heard' }]))
  t.doesNotThrow(() => watchLogs(proxyOf(ada)).close())
  await simulation.runUntil(openMap(ada, 'settings'))
  await t.rejects(simulation.runUntil(openMap(proxyOf(ada), 'settings')), /is open on this node/)
})
