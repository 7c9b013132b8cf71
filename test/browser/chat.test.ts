/** The chat of the page, when its tab or its server goes away. */

import t from 'tap'
import { text } from '../../src/index.ts'
import { serveWeb } from '../../web/server/index.ts'
import { openSite, shows, type, unfolded } from '../support/browser.ts'

t.test('a tab stays in the chat if it is loaded again while it joins', async (t) => {
  const { server, open } = await openSite(t)
  const page = await open(unfolded(server.url))
  await type(page, 'Your name', 'bob')
  await shows(page, 'Chat', 'as bob')
  await page.route('**/lyre/post', (route) => route.abort())
  await page.reload()
  await page.goto(`${server.url}lyre.js`)
  await page.unrouteAll()
  await page.goto(unfolded(server.url))
  await t.resolves(shows(page, 'Chat', 'as bob'))
})

t.test('a tab that was away says so, and not that the others left', async (t) => {
  const { host, ada, server, open } = await openSite(t)
  ada.lyre.join('CHAT')
  const page = await open(unfolded(server.url))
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

t.test('a line to a node that has left is marked as not sent', async (t) => {
  const { ada, server, open } = await openSite(t)
  const page = await open(unfolded(server.url))
  await type(page, 'Your name', 'bob')
  await ada.next('enter', 'bob')
  await page.getByRole('button', { name: /^ada/ }).click()
  await page.getByRole('button', { name: 'Write to it' }).click()
  await ada.lyre.stop()
  await shows(page, 'Events', 'ada left')
  await type(page, 'Message', 'still there?')
  await t.resolves(shows(page, 'Chat', 'Not sent: ada is not here'))
})

t.test('private text never reaches the room, also after a reload', async (t) => {
  const { ada, server, open } = await openSite(t)
  ada.lyre.join('CHAT')
  const page = await open(unfolded(server.url))
  const next = async (kind) => text((await ada.next(kind, 'bob')).content)
  await type(page, 'Your name', 'bob')
  await type(page, 'Message', 'hello')
  t.equal(await next('shout'), 'hello')

  await type(page, 'Message', '/msg ada first')
  t.equal(await next('whisper'), 'first')
  await type(page, 'Message', '/query ada second')
  await shows(page, 'Chat', 'Not sent: this chat has only')
  t.equal(await page.getByRole('textbox', { name: 'Message' }).inputValue(), '/query ada second')

  await page.getByRole('button', { name: /^ada/ }).click()
  await page.getByRole('button', { name: 'Write to it' }).click()
  await page.reload()
  await type(page, 'Message', 'third')
  t.equal(await next('whisper'), 'third')
  t.equal(ada.story.filter((line) => line.startsWith('shout')).length, 1)
})

t.test('a page that takes no peers offers no chat', async (t) => {
  const { server, open } = await openSite(t, { peersMax: 0 })
  const page = await open(`${server.url}?chat`)
  await shows(page, 'Overview', 'ada')
  t.equal(await page.getByRole('textbox').count(), 0)
  await page.setViewportSize({ width: 390, height: 780 })
  await page.locator('.bar [aria-current=true]', { hasText: 'Overview' }).waitFor()
  t.same(await page.locator('nav button:visible').allTextContents(), [
    'Overview',
    'Values',
    'Operate',
    'More',
  ])
})

t.test('an action reads the same for its writer as for the others', async (t) => {
  const { server, open } = await openSite(t)
  const page = await open(unfolded(server.url))
  await type(page, 'Your name', 'bob')
  await type(page, 'Message', '/me waves')
  await t.resolves(shows(page, 'Chat', 'bob waves'))
})

t.test('the next person at a panel finds nothing of the one who has left', async (t) => {
  const { ada, server, open } = await openSite(t)
  const page = await open(unfolded(server.url))
  await type(page, 'Your name', 'carol')
  const { peer } = await ada.next('enter', 'carol')
  ada.lyre.whisper(peer.uuid, 'your pay rise is through')
  await shows(page, 'Conversation', 'pay rise')
  await page.getByRole('textbox', { name: 'Message' }).pressSequentially('/msg ada thank you')
  await page.getByRole('button', { name: 'Leave the chat' }).click()

  const name = page.getByRole('textbox', { name: 'Your name' })
  for (const keys of ['Control+z', 'Control+z', 'Control+Shift+z', 'Control+Shift+z']) {
    await name.press(keys)
    t.notMatch(await name.inputValue(), /\w/)
  }
  await type(page, 'Your name', 'frank')
  await shows(page, 'Chat', 'as frank')
  t.equal(await page.getByRole('log').textContent(), '')

  await t.test('the conversation goes at once, also without a connection', async (t) => {
    await server.close()
    await type(page, 'Message', 'anybody there?')
    await page.getByRole('button', { name: 'Leave the chat' }).click()
    await page.evaluate(() => new Promise(requestAnimationFrame))
    t.equal(await page.getByRole('log').count(), 0)
  })
})
