/** Peers do not take the visitor that delivers a crash log for its program (log.md 8.5). */

import t from 'tap'
import type { LyreOptions } from '../../../../src/node/options/options.ts'
import { deliverEarlierRun } from '../../../../src/node/siblings/earlier-run-delivery.ts'
import { instantNode } from '../../../support/instant-node.ts'
import { World } from '../../../support/world.ts'

const VALVE: LyreOptions = { name: 'valve', state: '/valve', headers: { role: 'valve' } }

async function optionsOfVisitor(): Promise<LyreOptions> {
  let options: LyreOptions = {}
  const create = (given: LyreOptions): never => {
    options = given
    throw new Error('the test starts the node itself')
  }
  await deliverEarlierRun(create, VALVE, () => {}, new AbortController().signal)
  return options
}

/** Whether a hub finds a node with these options, in each way. */
async function lookUp(options: LyreOptions): Promise<Record<string, boolean>> {
  const world = new World()
  const hub = instantNode({ name: 'hub' }, world.host())
  const node = instantNode(options, world.host())
  await Promise.all([hub.start(), node.start()])
  await world.advance(2_000)

  const found = {
    byUuid: hub.peer(node.uuid) !== undefined,
    byHeader: hub.peersByHeader('role').length > 0,
    byStableId: hub.peerByStableId(node.stableId ?? '') !== undefined,
  }
  await Promise.all([hub.stop(), node.stop(), world.advance(2_000)])
  return found
}

t.test('neither a header nor the stable id of the program finds the visitor', async (t) => {
  const found = await lookUp(await optionsOfVisitor())
  t.strictSame(found, { byUuid: true, byHeader: false, byStableId: false })
})

t.test('a stable id finds other visitors, and a program of any name', async (t) => {
  for (const options of [{}, { name: 'job/last-run' }, { headers: { 'lyre-visitor': 'yes' } }]) {
    t.match(await lookUp({ ...VALVE, ...options }), { byStableId: true })
  }
})
