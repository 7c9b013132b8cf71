/** Findings about interfaces that need a running node. */

import t from 'tap'
import { causesOf } from '../../../../../src/node/diagnostics/findings.ts'
import { instantNode } from '../../../../support/instant-node.ts'
import { wholeList } from '../../../../support/list-patterns.ts'
import { World } from '../../../../support/world.ts'

t.test('a machine without any interface is a problem', async (t) => {
  const world = new World()
  world.interfaces = []
  const lyre = instantNode({}, world.host())
  await lyre.start()
  t.match(causesOf(lyre.diagnostics()), wholeList([{ code: 'no-interface', severity: 'problem' }]))
})
