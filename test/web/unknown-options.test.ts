/**
 * Each function of /lyre.js that takes options gets a misspelt one. The client runs in Node.js
 * here, beside a real server.
 */

import t from 'tap'
import { all, defineService, join, serve, use } from '../../web/client/index.ts'
import { pretendBrowser } from '../support/pretended-browser.ts'
import { start } from '../support/web-requests.ts'

const LAMP = defineService('lamp')

t.test('a tab or its server refuses a misspelt option', async (t) => {
  const { server } = await start(t)
  pretendBrowser(t, server)
  await t.rejects(join({ name: 'tab', typo: 1 }), /there is no option typo of join\(\)/)
  const tab = await join({ name: 'tab' })
  try {
    const calls = {
      'events()': () => tab.events({ typo: 1 }),
      'use()': () => use(tab, LAMP, { typo: 1 }),
      'all()': () => all(tab, LAMP, { typo: 1 }),
      'serve()': () => serve(tab, LAMP, {}, { typo: 1 }),
    }
    for (const [name, call] of Object.entries(calls))
      t.throws(call, { name: 'UsageError', message: `there is no option typo of ${name};` })

    const refusal = { name: 'UsageError', message: /the keys of this command are/ }
    await t.rejects(tab.set('key', 1, { typo: 1 }), refusal)
    await t.rejects(tab.waitForPeers(0, { typo: 1 }), refusal)
  } finally {
    await tab.stop()
  }
})
