/** The log that a server gathers from a simulated network. */

import t from 'tap'
import { LiveLog } from '../../web/server/log/live-log.ts'
import type { LogQuery } from '../../web/shared/log.ts'
import { wholeList } from '../support/list-patterns.ts'
import { startNodes } from '../support/simulation.ts'

/** The log at the node `host`, whose peers ada and bob log. */
async function start(t, limits = {}) {
  const loggers = ['ada', 'bob'].map((name) => ({ name, log: { level: 'debug' }, limits }))
  const { simulation, nodes } = await startNodes(t, { name: 'host' }, ...loggers)
  const [host, ada, bob] = nodes
  const log = new LiveLog(host)
  t.teardown(() => log.close())
  await simulation.run(2_000)
  const read = (query: Partial<LogQuery> = {}) => log.read({ level: 'info', search: '', ...query })
  /** What a tab sees that has asked for a while. */
  const look = async (query: Partial<LogQuery> = {}) => {
    read(query)
    await simulation.run(3_000)
    return read(query)
  }
  const texts = async (query: Partial<LogQuery> = {}) =>
    (await look(query)).rows.filter(({ event }) => event === 'text').map(({ text }) => text)
  return { simulation, host, ada, bob, read, look, texts }
}

t.test('earlier and new records of all nodes stand in the order of their time', async (t) => {
  const { simulation, host, ada, bob, read, texts } = await start(t)
  simulation.setWallClock(bob, -86_400_000)
  for (const [index, node] of [ada, bob, ada].entries()) {
    node.log('info', `${index}`)
    await simulation.run(1_000)
  }
  t.match(read(), { rows: { length: 0 }, isEarly: true })
  t.same(await texts(), ['0', '1', '2'])
  t.match(read(), { nodeCount: 2, isEarly: false })
  simulation.setWallClock(host, -3_600_000)
  bob.log('info', '3')
  t.same(await texts(), ['0', '1', '2', '3'], 'also after the clock of the server was set back')
})

t.test('the server watches only until a minute after the last query', async (t) => {
  const { simulation, ada, read, texts } = await start(t)
  const watchCount = () => ada.diagnostics().log.collectors.length
  ada.log('error', 'dry')
  ada.log('debug', 'detail')
  t.equal(watchCount(), 0)
  t.same(await texts(), ['dry'])
  t.equal(read().counts.debug, 0, 'debug records travel only if a tab asks for them')
  const { history } = read({ level: 'debug' })
  await simulation.run(59_000)
  t.ok(watchCount() > 0)
  await simulation.run(2_000)
  t.equal(watchCount(), 0)
  t.same(await texts({ level: 'debug' }), ['dry', 'detail'], 'no record is there twice')
  t.not(read().history, history)
})

t.test('lost records and restarts are rows, and records name their peers', async (t) => {
  const { simulation, ada, look } = await start(t, { logRecordsMax: 4_096 })
  await look()
  for (let count = 0; count < 5_000; count++) ada.log('warning', 'dry')
  t.match(
    (await look({ search: 'missing' })).rows,
    wholeList([
      { node: 'ada', event: 'gap', level: 'warning', text: /^\d+ warning records are missing$/ },
    ]),
  )
  const options = { name: 'cy', state: '/state', log: { level: 'info' } } as const
  for (let count = 0; count < 2; count++) {
    const cy = simulation.createLyre(options, { machine: 'cy' })
    await cy.start()
    await look()
    simulation.crash(cy, { by: 'kill' })
  }
  t.match((await look({ level: 'error' })).rows, wholeList([{ node: 'cy', event: 'restart' }]))
  t.match(
    (await look({ node: 'bob', search: 'enter host' })).rows,
    wholeList([{ fields: /"peer":"host"/ }]),
  )
})
