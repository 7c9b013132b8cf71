/** collect(), and the causes that the errors of calls name. */

import t from 'tap'
import * as z from 'zod'
import {
  all,
  collect,
  defineService,
  serve,
  use,
} from '../../../../src/libraries/services/index.ts'
import { startNodes } from '../../../support/simulation.ts'

const lamp = defineService('lamp')

/** The hall serves lamps well, and the cellar badly. */
async function start(t) {
  const names = ['ada', 'hall', 'cellar'].map((name) => ({ name }))
  const { simulation, nodes } = await startNodes(t, ...names)
  const [ada, hall, cellar] = nodes
  serve(hall, lamp, { level: () => 7 })
  serve(cellar, lamp, { level: () => Promise.reject(new Error('no bulb')) }, { onError() {} })
  await simulation.run(3_000)
  const messageOf = (call) => simulation.runUntil(call.catch(({ message }) => message))
  return { simulation, ada, hall, messageOf }
}

t.test('collect() gives the values and the errors of all servers', async (t) => {
  const { simulation, ada } = await start(t)
  const replies = await simulation.runUntil(collect(all(ada, lamp).level()))
  t.strictSame(replies.map(({ peer, value, error }) => [peer.name, value, error?.reason]).sort(), [
    ['cellar', undefined, 'no bulb'],
    ['hall', 7, undefined],
  ])
})

t.test('collect() rejects as the loop does, and refuses anything else', async (t) => {
  const { simulation, ada } = await start(t)
  const call = all(ada, defineService('heater')).off()
  await t.rejects(simulation.runUntil(collect(call)), { code: 'unserved' })
  await t.rejects(collect(all(ada, lamp).level), /collect\(\) takes a call of all\(\)/)
})

t.test('an unserved call says what its node knows', async (t) => {
  const { simulation, ada, hall, messageOf } = await start(t)
  const alone = simulation.createLyre({ beaconPort: 5_999 })
  await alone.start()
  serve(hall, defineService('fan'), { level() {} })
  const hints = [
    [simulation.createLyre(), 'lamp', '; this node is not started, so call start() first'],
    [hall, 'fan', '; this node serves fan itself, but calls go only to peers'],
    [alone, 'lamp', '; this node has no peers'],
    [ada, 'Lamp', '; did you mean lamp?'],
    [ada, 'heater', ''],
  ]
  for (const [caller, name, hint] of hints) {
    const service = defineService(name)
    const expected = `no peer serves ${name}.level${hint}`
    t.equal(await messageOf(use(caller, service).level()), expected)
    t.equal(await messageOf(collect(all(caller, service).level())), expected)
  }
})

t.test('a signal among the arguments points to use()', async (t) => {
  const { ada, messageOf } = await start(t)
  const { signal } = new AbortController()
  const checked = defineService('lamp', { level: { arguments: z.tuple([]) } })
  for (const service of [lamp, checked]) {
    for (const argument of [signal, { signal }])
      t.match(await messageOf(use(ada, service).level(argument)), /pass its signal to use\(\)/)
  }
  t.notMatch(await messageOf(use(ada, checked).level({ signal: -60 })), /use\(\)/)
})
