/** Frameworks wrap and probe Lyre's objects, and bundle Lyre twice. */

import t from 'tap'
import { z } from 'zod'
import { typedValues } from '../../../src/index.ts'
import { openMap } from '../../../src/libraries/maps/index.ts'
import { defineService, methodOf, serve, use } from '../../../src/libraries/services/index.ts'
import { reactive } from '../../support/reactive.ts'
import { startNodes } from '../../support/simulation.ts'

const LAMP = defineService('lamp')

t.test('a node, its values and its services work in reactive state', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  const [ada, bob] = nodes.map(reactive)
  serve(bob, LAMP, { get: () => 'on' })
  const lamp = reactive(use(ada, LAMP))
  reactive(typedValues(ada, { level: z.number() })).set('level', 1)
  t.equal(await simulation.runUntil(lamp.get()), 'on')
  t.equal(lamp.__v_raw, undefined)
})

t.test('a lifecycle hook is a method only for programs that name it', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  serve(nodes[1], LAMP, { onModuleInit: () => 'ran' })
  const plain = use(nodes[0], LAMP)
  const named = use(nodes[0], defineService('lamp', { onModuleInit: {} }))
  t.equal(plain.onModuleInit, undefined)
  t.equal(await simulation.runUntil(methodOf(plain, 'onModuleInit')()), 'ran')
  t.equal(await simulation.runUntil(named.onModuleInit()), 'ran')
})

t.test('a node of another copy, or behind a bare Proxy, is refused with the remedy', async (t) => {
  const { nodes } = await startNodes(t, { name: 'ada' })
  const foreign = { [Symbol.toStringTag]: 'Lyre', clock: {}, channel() {} }
  for (const [node, message] of [
    [foreign, /serverExternalPackages/],
    [new Proxy(nodes[0], {}), /pass the node itself/],
  ]) {
    const error = { name: 'UsageError', message }
    t.throws(() => use(node, LAMP), error)
    t.throws(() => serve(node, LAMP, {}), error)
    await t.rejects(openMap(node, 'settings'), error)
  }
})
