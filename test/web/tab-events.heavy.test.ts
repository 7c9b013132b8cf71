/** The loop over events() in a tab. The client runs in Node.js here, beside a real server. */

import { once } from 'node:events'
import t from 'tap'
import { join } from '../../web/client/index.ts'
import { pretendBrowser } from '../support/pretended-browser.ts'
import { start } from '../support/web-requests.ts'

t.test('a tab warns once if a loop over events() misses events', async (t) => {
  const { server, lyre } = await start(t)
  pretendBrowser(t, server)
  const tab = await join({ name: 'tab' })
  try {
    await lyre.waitForPeers(1)
    const codes = []
    tab.on('warning', ({ code }) => codes.push(code))
    tab.events()
    tab.events()

    const warned = once(tab, 'warning')
    for (let count = 0; count < 10_001; count++) lyre.whisper('tab', '')
    await warned
    await tab.waitForPeers(1)
    t.same(codes, ['events-missed'])
  } finally {
    await tab.stop()
  }
})
