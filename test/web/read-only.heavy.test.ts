/** A wall display. The client runs in Node.js here, beside a real server. */

import { once } from 'node:events'
import t from 'tap'
import * as calls from '../../src/libraries/services/index.ts'
import { defineService, join, serve, use } from '../../web/client/index.ts'
import { wholeList } from '../support/list-patterns.ts'
import { pretendBrowser } from '../support/pretended-browser.ts'
import { start } from '../support/web-requests.ts'

const REFUSAL = { name: 'UsageError', message: /can only read.*--read-only/ }

t.test('a tab of a server with readOnly reads values and shouts, and cannot act', async (t) => {
  const { lyre, server } = await start(t, { readOnly: true })
  calls.serve(lyre, calls.defineService('pump'), { water: () => t.fail('the pump ran') })
  lyre.set('moisture', 40)
  pretendBrowser(t, server)
  const tab = await join({ name: 'wall', groups: ['HALL'] })
  try {
    t.match(await once(tab, 'value'), wholeList([{ key: 'moisture', value: 40 }]))
    await lyre.waitForPeers(1, { group: 'HALL' })
    lyre.shout('HALL', 'dry')
    t.match(await once(tab, 'shout'), wholeList([{ group: 'HALL' }]))
    t.ok(tab.isReadOnly)
    await t.rejects(tab.shout('HALL', 'water'), REFUSAL)
    await t.rejects(tab.whisper(lyre.uuid, 'water'), REFUSAL)
    await t.rejects(tab.set('moisture', 0), REFUSAL)
    await t.rejects(Promise.resolve(use(tab, defineService('pump')).water()), REFUSAL)
    t.throws(() => serve(tab, defineService('pump'), {}), REFUSAL)
  } finally {
    await tab.stop()
  }
})

t.test('a server that takes no peers names the option for a wall display', async (t) => {
  pretendBrowser(t, (await start(t, { peersMax: 0 })).server)
  await t.rejects(join(), /no tab can join.*--read-only/)
})
