/** The events on the page, when a person chooses a node. */

import t from 'tap'
import { openSite, shows, unfolded } from '../support/browser.ts'

t.test(
  'a held list follows the choice of a node, and only a chosen node has its values there',
  async (t) => {
    const { host, ada, server, open } = await openSite(t)
    const page = await open(unfolded(server.url))
    ada.lyre.set('light', 1)
    await host.next('value', 'ada')
    ada.lyre.join('HALL')
    await shows(page, 'Events', 'ada joined HALL')
    t.notMatch(await page.locator('.events').textContent(), 'light')
    await page.getByRole('button', { name: /^ada/ }).click()
    await shows(page, 'Events', 'ada set light to 1')
    await page.getByRole('button', { name: 'Show all events' }).click()
    await page.getByRole('button', { name: 'Hold the list' }).click()
    await page.getByRole('button', { name: /^host/ }).click()
    await t.resolves(shows(page, 'Events', /Only host.*Nothing has happened/))
  },
)

t.test('the map does not show an old message again when a choice ends', async (t) => {
  const { host, ada, server, open } = await openSite(t)
  host.lyre.join('HALL')
  await ada.next('join', 'host')
  ada.lyre.whisper(host.lyre.uuid, 'older')
  ada.lyre.shout('HALL', 'old')
  await host.next('shout', 'ada')
  const page = await open(unfolded(server.url))
  await page.locator('.events q').waitFor()
  await page.evaluate(
    'drawn = new Set(); void (CanvasRenderingContext2D.prototype.fillText = (text) => drawn.add(text))',
  )
  await page.getByRole('button', { name: /^host/ }).click()
  await page.locator('.events q').waitFor({ state: 'detached' })
  await page.evaluate(() => new Promise((resolve) => setTimeout(resolve, 300)))
  await page.keyboard.press('Escape')
  await page.locator('.events q').waitFor()
  ada.lyre.shout('HALL', 'new')
  await page.waitForFunction(() => drawn.has('new'))
  t.notOk(await page.evaluate(() => drawn.has('old')))
})
