/**
 * Each function of /lyre.js that takes options gets a misspelt one. The client runs in Node.js
 * here, beside a real server.
 */

import { once } from 'node:events'
import t from 'tap'
import { all, defineService, join, serve, use } from '../../web/client/index.ts'
import { wholeList } from '../support/list-patterns.ts'
import { pretendBrowser } from '../support/pretended-browser.ts'
import { start } from '../support/web-requests.ts'

const LAMP = defineService('lamp')

t.test('a tab warns of a misspelt option, or its server refuses it', async (t) => {
  const { server } = await start(t)
  pretendBrowser(t, server)
  const tab = await join({ name: 'tab', typo: 1 })
  try {
    const warning = {
      'join()': () => {},
      'events()': () => tab.events({ typo: 1 }),
      'use()': () => use(tab, LAMP, { typo: 1 }),
      'all()': () => all(tab, LAMP, { typo: 1 }),
      'serve()': () => serve(tab, LAMP, {}, { typo: 1 }),
    }
    for (const [name, call] of Object.entries(warning)) {
      call()
      t.match(
        await once(tab, 'warning'),
        wholeList([{ code: 'option-unknown', text: `${name} ignores the unknown option typo;` }]),
      )
    }

    const refusal = { name: 'UsageError', message: /the keys of this command are/ }
    await t.rejects(tab.set('key', 1, { typo: 1 }), refusal)
    await t.rejects(tab.waitForPeers(0, { typo: 1 }), refusal)
  } finally {
    await tab.stop()
  }
})
