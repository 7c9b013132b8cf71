/** Findings about interfaces that need a running node. */

import t from 'tap'
import { Lyre } from '../../../../../src/node/lyre.ts'
import { causesOf } from '../../../../../src/node/status/findings.ts'
import { wholeList } from '../../../../support/list-patterns.ts'
import { World } from '../../../../support/world.ts'

t.test('a machine without any interface is a problem', async (t) => {
  const world = new World()
  world.interfaces = []
  const lyre = new Lyre({}, world.host())
  await lyre.start()
  t.match(causesOf(lyre.diagnostics()), wholeList([{ code: 'no-interface', severity: 'problem' }]))
})
