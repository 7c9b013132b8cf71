import t from 'tap'
import { NodeTimer } from '../../../src/node/node-timer.ts'
import { World } from '../../support/world.ts'

t.test('only a timer that is late lets waiting data go first', async (t) => {
  for (const [lateMs, wanted] of [
    [99, ['99 ms late', 'data']],
    [100, ['data', '100 ms late']],
  ] as const) {
    const world = new World()
    const told: string[] = []
    new NodeTimer(world.host().clock, (ms) => told.push(`${ms} ms late`)).set(1_000, 0)
    world.now = 1_000 + lateMs
    world.ring(world.now)
    world.defer(() => told.push('data'))
    await world.settle()
    t.strictSame(told, wanted)
  }
})
