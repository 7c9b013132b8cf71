import t from 'tap'
import type { ProcessEnd } from '../../../../src/host/host.ts'
import type { Observation } from '../../../../src/node/log/recorder.ts'
import { StreamBackpressure } from '../../../../src/node/log/stream-backpressure.ts'
import { instantNode } from '../../../support/instant-node.ts'
import { PORT, receiverOf } from '../../../support/log-world.ts'
import { World } from '../../../support/world.ts'

const LINE_COUNT = 3_000
const ENDS: readonly ProcessEnd[] = [
  { type: 'exit', code: 3 },
  { type: 'exception', error: new Error('the child has failed') },
]

for (const end of ENDS) {
  t.test(`at an ${end.type}, waiting lines are logged before the record crash`, async (t) => {
    const world = new World()
    await receiverOf(world)
    const events: string[] = []
    const watchers: ((end: ProcessEnd) => void)[] = []
    const host = Object.assign(world.host(), {
      watchEnd: (watcher: (end: ProcessEnd) => void) => void watchers.push(watcher),
      channels: {
        hasSubscribers: (name: string) => name === 'lyre:text' || name === 'lyre:crash',
        publish: (_: string, { event }: Observation) => void events.push(event),
      },
    })

    const headers = { 'X-ZRELOG': `tcp://*:${PORT}` }
    const lyre = instantNode({ headers, log: { level: 'info' } }, host)
    await lyre.start()
    await world.advance(1_000)

    const backpressure = StreamBackpressure.of(lyre) as StreamBackpressure
    const addLines = () => {
      for (let count = 0; count < LINE_COUNT; count++) {
        backpressure.add({ chars: 1, log: () => lyre.log('info', 'x') })
      }
    }

    addLines()
    t.ok(events.length < LINE_COUNT)
    for (const watcher of watchers) watcher(end)
    t.equal(events.indexOf('crash'), LINE_COUNT)

    if (end.type !== 'exit') return
    addLines()
    t.equal(events.length, 2 * LINE_COUNT + 1, 'no line waits after the exit')
  })
}
