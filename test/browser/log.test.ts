/** The view Log, on a page that only shows. */

import t from 'tap'
import { openSite, shows, unfolded } from '../support/browser.ts'

t.test('a person finds out from the log why a node has failed', async (t) => {
  const { ada, server, open } = await openSite(t, { readOnly: true })
  const page = await open(unfolded(server.url))
  const button = (name) => page.getByRole('button', { name })
  await button(/^ada/).click()
  await button('Its log').click()
  await shows(page, 'Log', /No node logs.*--log-level info/)

  ada.lyre.logLevel = 'info'
  const error = new Error('<b>jam</b>', { cause: new Error('no water') })
  ada.lyre.log('error', 'the pump has failed', { error, bed: 'north' })
  for (let count = 1; count <= 300; count++) ada.lyre.log('info', `round ${count}`)
  await shows(page, 'Log', 'round 300')

  await page.locator('.logs .scroll').evaluate((list) => list.scrollTo(0, 0))
  await button('Follow').waitFor()
  ada.lyre.log('info', 'the last round')
  await button('Follow new records').waitFor()
  await button('Show earlier records').click()
  await shows(page, 'Log', 'the pump has failed')
  t.equal(await page.getByText('the last round').count(), 0, 'a scrolled list stands still')
  await button('Follow new records').click()
  await shows(page, 'Log', 'the last round')

  await page.getByRole('searchbox', { name: 'Search the log' }).fill('bed=north')
  await button(/^Errors/).click()
  await page.waitForURL(/level=error&from=ada&search=bed%3Dnorth/)
  await page.setViewportSize({ width: 320, height: 700 })
  await page.reload()
  await page.locator('.logs mark', { hasText: 'bed=north' }).waitFor()
  await button(/^Debug/).focus()
  await page.keyboard.press('Tab')
  await page.keyboard.press('Enter')
  await shows(page, 'Log', /Error: <b>jam<\/b>.*log\.test\.ts.*Caused by Error: no water/)
  t.equal(await page.locator('.logs').evaluate((log) => log.scrollWidth), 320)
})
