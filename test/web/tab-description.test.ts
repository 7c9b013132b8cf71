/** The validators of a tab in the description of its node. */

import t from 'tap'
import { z } from 'zod'
import { checkCommand } from '../../src/json-lines/command-schemas.ts'
import { inferService, watchDescriptions } from '../../src/libraries/services/index.ts'
import { TabCalls } from '../../web/client/tab-calls.ts'
import { servicesOf } from '../../web/client/tab-services.ts'
import { TAB_COMMANDS } from '../../web/server/tabs/tab-commands.ts'
import { TabNodeCalls } from '../../web/server/tabs/tab-node-calls.ts'
import { wholeList } from '../support/list-patterns.ts'
import { startNodes } from '../support/simulation.ts'

t.test('a tab describes its methods and values, also after it has rejoined', async (t) => {
  const { simulation, nodes } = await startNodes(t, {}, {})
  const [first, second] = nodes
  let server = new TabNodeCalls(first, first.clock, () => {})
  const tab = new TabCalls(async (line) => server.run(checkCommand(line, TAB_COMMANDS).fields))
  const service = inferService('screen', {
    huge: { arguments: z.tuple([]).describe('a'.repeat(300_000)) },
    show: { arguments: z.tuple([z.boolean()]) },
  })
  const serving = servicesOf(tab).serve({ service, handlers: { huge() {}, show() {} } })
  servicesOf(tab).describeValue('on', z.boolean().meta({ call: 'screen.show' }))

  server = new TabNodeCalls(second, second.clock, () => {})
  tab.services.announceAll()
  const watch = watchDescriptions(first)
  await simulation.run(500)
  t.has(watch.get(second.uuid), {
    methods: wholeList([
      { method: 'show', schema: { prefixItems: wholeList([{ type: 'boolean' }]) } },
    ]),
    values: wholeList([{ key: 'on', schema: { call: 'screen.show' } }]),
  })

  serving.close()
  await simulation.run(500)
  t.same(watch.get(second.uuid).methods, [])
})
