/** What the calls of a tab send, and how they fail. Its node is a bare bridge. */

import t from 'tap'
import * as z from 'zod'
import { CallError, defineService } from '../../src/libraries/services/index.ts'
import { TabCalls } from '../../web/client/tab-calls.ts'
import { servicesOf } from '../../web/client/tab-services.ts'
import { BridgeAnswers } from '../../web/shared/bridge-answers.ts'
import { CallBridge } from '../../web/shared/call-bridge.ts'
import { errorToData } from '../../web/shared/json-encoding.ts'

const Named = z.object({ name: z.string() })
const DOOR = defineService('door', {
  admit: { arguments: z.tuple([Named]) },
  last: { result: Named },
})
const ADA = { name: 'Ada', pin: 4711 }
const peer = { uuid: 'A', name: 'hall' }

/** @param run answers the calls of the tab. */
function start(run, handlers = {}) {
  const send = (step) => tab.bridge.handleStep(step)
  const node = new CallBridge(send)
  node.answers = new BridgeAnswers({ send, run })
  const tab = new TabCalls(
    async ({ call }) => call && node.handleStep(call),
    async () => 0,
  )
  servicesOf(tab).serve({
    service: DOOR,
    handlers,
    contexts: { run: (_, act) => act() },
    onError() {},
  })
  const callTab = (method) =>
    node.call(() => ({ service: 'door', method, args: [], options: { peer } }), {})
  return { callTab, one: tab.remote(DOOR, {}, false), all: tab.remote(DOOR, {}, true) }
}

t.test('stripped fields stay in the tab, in arguments and in results', async (t) => {
  const { one, callTab } = start(({ args }) => args, { last: () => ADA })
  t.strictSame(await one.admit(ADA), [{ name: 'Ada' }])
  t.strictSame(await callTab('last'), { name: 'Ada' })
})

t.test('what a handler of the tab throws is the cause at its node', async (t) => {
  const { callTab } = start(() => {}, { last: () => Promise.reject({ status: 422 }) })
  t.strictSame(await callTab('last').catch(({ cause }) => cause), { status: 422 })
})

t.test('an awaited all() gives the replies, and rejects for a failure or a stream', async (t) => {
  const replies = {
    off: { peer, value: 1 },
    jam: { peer, error: errorToData(new CallError('jammed', 'stuck', peer)) },
    watch: { peer, value: 1, isStream: true },
  }
  const { all } = start(async function* ({ method }) {
    yield replies[method]
  })
  t.strictSame(await all.off(), [replies.off])
  await t.rejects(all.jam(), { code: 'jammed', replies: [{ peer }] })
  await t.rejects(all.watch(), /for await/)
})
