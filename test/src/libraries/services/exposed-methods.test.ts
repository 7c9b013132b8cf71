/** Which methods of an object peers can call. */

import { EventEmitter } from 'node:events'
import { EventEmitter as OtherEmitter } from 'eventemitter3'
import t from 'tap'
import { methodsOf } from '../../../../src/libraries/services/handlers.ts'
import {
  defineService,
  inferService,
  serve,
  use,
} from '../../../../src/libraries/services/index.ts'
import { startNodes } from '../../../support/simulation.ts'

const lampOf = (Base) =>
  new (class extends Base {
    off() {
      return 'dark'
    }
    toggle() {
      return this.calibrate()
    }
    calibrate() {
      return 'calibrated'
    }
  })()

t.test('inferService() serves and announces only the methods that it lists', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'lamp' }, { name: 'guest' })
  const service = inferService('lamp', { toggle: {} })
  const handlers = lampOf(class {})
  serve(nodes[0], service, handlers)
  t.same(methodsOf({ service, handlers }), ['toggle'])

  const lamp = use(nodes[1], defineService('lamp'))
  t.equal(await simulation.runUntil(lamp.toggle()), 'calibrated')
  await t.rejects(simulation.runUntil(lamp.calibrate()), { code: 'method' })
})

t.test("the methods of EventEmitter are never served, but a class's own off() is", async (t) => {
  for (const Base of [EventEmitter, OtherEmitter]) {
    const handlers = lampOf(Base)
    t.same(methodsOf({ service: defineService('lamp'), handlers }), ['calibrate', 'off', 'toggle'])
    const service = inferService('lamp', { emit: {}, off: {} })
    t.same(methodsOf({ service, handlers }), ['off'])
  }
  const handlers = { emit() {}, on() {}, off() {} }
  t.same(methodsOf({ service: defineService('laser'), handlers }), ['emit', 'off', 'on'])
})
