/** Misspelt options of files. */

import t from 'tap'
import { offers, publish, updates } from '../../../../src/libraries/files/index.ts'
import { startNodes } from '../../../support/simulation.ts'

t.test('each function warns of an unknown option, and does its work', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  const [ada, bob] = nodes
  simulation.disk(ada).writeFile('/a', 'a')
  simulation.disk(bob).writeFile('/b', 'b')
  await simulation.runUntil(publish(ada, 'G', ['/a']))
  const offer = await simulation.runUntil(new Promise((found) => offers(bob, 'G', found)))
  const warnings = []
  bob.on('warning', ({ code, text }) => {
    const isOffered = bob.ownValues().some(({ group }) => group === 'H')
    warnings.push({ code, text: text.split(';')[0], isOffered })
  })
  const calls = {
    list: (options) => offer.list(options),
    read: (options) => offer.read('a', options).next(),
    fetch: (options) => offer.fetch({ to: '/in', ...options }),
    updates: (options) => updates(bob, 'U', { to: '/opt', ...options }).close(),
    publish: (options) => publish(bob, options.excludes ? 'H' : 'I', ['/b'], options),
  }
  for (const [name, call] of Object.entries(calls)) {
    for (const options of [{}, { excludes: ['b'] }]) await simulation.runUntil(call(options))
    await simulation.run(100)
    const text = `${name}() ignores the unknown option excludes`
    t.same(warnings.splice(0), [{ code: 'option-unknown', text, isOffered: false }], name)
  }
})
