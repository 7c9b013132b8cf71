/** What the operator of an example has switched off stays off. */

import t from 'tap'
import { defineService, use } from '../../src/libraries/services/index.ts'
import { compileExample } from '../support/example-projects.ts'
import { fault, play } from '../support/scenarios.ts'

for (const [example, name] of [
  ['starter', 'heater'],
  ['greenhouse', 'pump'],
]) {
  t.test(`the ${name} stays disabled after a power cut`, async (t) => {
    const file = compileExample(example)
    let copy = null
    let seen = []
    const define = ({ project, program }) => {
      copy = project({ file }).program(name).copies[0]
      async function operator({ lyre }) {
        await use(lyre, defineService(name)).enable(false)
        void lyre.every(1_000, () => {
          seen = lyre.values('enabled').map(({ value }) => value)
        })
      }
      program('operator', operator, { roles: ['owner'] })
    }
    const machines = example === 'starter' ? ['pi-2'] : ['pi-1', 'pi-2', 'pi-3']
    const cut = fault('crash', 8_000, 1_000, { by: 'power', machines })

    t.equal((await play(define, [cut], { calmMs: 50_000 })).failure, undefined)
    t.equal(copy.restarts, 1)
    t.same(seen, [false])
  })
}
