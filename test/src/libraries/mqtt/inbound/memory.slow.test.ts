import t from 'tap'
import { defineService, serve, use } from '../../../../../src/libraries/services/index.ts'
import { LibraryListeners } from '../../../../../src/node/events/library-listeners.ts'
import { memory } from '../../../../support/memory.ts'
import { proxiesAt, Region } from './region.ts'

t.test('nothing remains of proxies that have left', async (t) => {
  const region = new Region(t)
  const { broker } = region
  const ada = await region.node('house', 'ada')
  const stable = await region.node('barn', 'stable')
  serve(stable, defineService('lamp'), { set: () => new Promise(() => {}) })
  stable.set('door', 'open')
  await region.bridge('barn')
  const bridge = await region.bridge('house', { sites: ['barn'], devices: ['tele/+/+'] })

  const { lyre } = bridge
  const created = []
  const createSibling = lyre.createSibling.bind(lyre)
  lyre.createSibling = (options) => {
    const sibling = createSibling(options)
    created.push(new WeakRef(sibling))
    return sibling
  }

  const listenerCount = () => LibraryListeners.of(lyre)?.count
  // The bridge has one more listener once it leads its site.
  await region.run(30_000)
  const listeners = listenerCount()
  const filters = broker.filters.length

  for (let round = 0; round < 10; round++) {
    for (let index = 0; index < 5; index++)
      broker.publish(`tele/${round}-${index}/SENSOR`, '{"a":1}')
    broker.publish('lyre/house/shout/CHAT', 'hello')
    use(ada, defineService('barn/lamp'))
      .set()
      .catch(() => {})
    await region.run(500)
    for (let index = 0; index < 3; index++) broker.publish(`tele/${round}-${index}/LWT`, 'Offline')
    await region.run(500)
    broker.cut('lyre-house')
    await region.until(() => bridge.state !== 'connected')
    await region.until(() => bridge.state === 'connected')
    await region.run(5_000)
  }
  t.same([listenerCount(), broker.filters.length], [listeners, filters])

  await region.until(stable.stop())
  await region.run(70_000)
  t.same(proxiesAt(ada), [])

  // A WeakRef keeps its target until the end of the task.
  await new Promise(setImmediate)
  memory('heapUsed')
  t.equal(created.length, 70)
  t.same(
    created.flatMap((sibling) => sibling.deref()?.name ?? []),
    [],
  )
})
