/** The chat of the page, when its tab or its server goes away. */

import t from 'tap'
import { serveWeb } from '../../src/web/index.ts'
import { openSite, shows, type } from '../support/browser.ts'

t.test('a tab stays in the chat if it is loaded again while it joins', async (t) => {
  const { server, open } = await openSite(t)
  const page = await open(server.url)
  await type(page, 'Your name', 'bob')
  await shows(page, 'Chat', 'as bob')
  await page.route('**/lyre/post', (route) => route.abort())
  await page.reload()
  await page.goto(`${server.url}lyre.js`)
  await page.unrouteAll()
  await page.goto(server.url)
  await t.resolves(shows(page, 'Chat', 'as bob'))
})

t.test('a tab that was away says so, and not that the others left', async (t) => {
  const { host, ada, server, open } = await openSite(t)
  ada.lyre.join('CHAT')
  const page = await open(server.url)
  await type(page, 'Your name', 'bob')
  await ada.next('join', 'bob')
  await page.clock.setSystemTime(Date.now() + 60_000)
  await server.close()
  await serveWeb(host.lyre, { port: server.port })
  await ada.next('join', 'bob')
  ada.lyre.shout('CHAT', 'welcome back')
  await shows(page, 'Chat', 'welcome back')
  const notices = await page.locator('.notice').allTextContents()
  t.match(notices.at(-1), 'You may have missed messages')
  t.notMatch(notices.join(), 'left')
})
