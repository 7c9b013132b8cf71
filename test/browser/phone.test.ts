/** The page on a small phone, which has a button for Back and discards its tabs. */

import type { Locator } from 'playwright-core'
import t from 'tap'
import { defineService, serve } from '../../src/libraries/services/index.ts'
import { openSite, shows } from '../support/browser.ts'

const KEY = '<b>&token=a #%'

/** Waits until no part of an element is cut off or scrolled away. */
function inSight(locator: Locator): Promise<void> {
  return locator.evaluate(
    (element) =>
      new Promise<void>((resolve) => {
        const take = (entries) => entries.at(-1).intersectionRatio > 0.98 && resolve()
        new IntersectionObserver(take, { threshold: 0.99 }).observe(element)
      }),
  )
}

t.test('a person uses the page on a phone', async (t) => {
  const { ada, server, open } = await openSite(t, { token: 'a-token-of-16-letters' })
  ada.lyre.set(KEY, 1)
  ada.lyre.set('bed', 832_734_666.522_974)
  ada.lyre.join('HALL')
  serve(ada.lyre, defineService('pump'), { water: () => 'watered' })
  const page = await open(server.url)
  await page.setViewportSize({ width: 320, height: 700 })
  const button = (name) => page.getByRole('button', { name, exact: true })
  const plot = (key) => page.getByRole('region', { name: `Plot of ${key}` })
  const filter = page.getByRole('searchbox', { name: 'Filter' })

  await t.test('two plots are in sight together, and long fractions are rounded', async (t) => {
    await button('Values').click()
    for (const key of [KEY, 'bed']) await button(`Plot ${key}`).click()
    for (const key of [KEY, 'bed']) await inSight(plot(key))
    t.match(await plot('bed').textContent(), /832734666\.523$/)
  })

  await t.test('a reload keeps the view, the plots, the filter and the order', async (t) => {
    await page.getByLabel('Time that the plots show').selectOption('1 hour')
    await filter.fill('ad')
    await button('Node').click()
    await page.locator('[aria-sort=descending]').waitFor()
    await page.reload()
    await shows(page, `Plot of ${KEY}`, 'ada 1')
    t.same(await page.locator('.plot h3').allTextContents(), ['bed', KEY])
    t.equal(await page.getByLabel('Time that the plots show').inputValue(), '3600000')
    t.equal(await filter.inputValue(), 'ad')
    t.equal(await page.locator('[aria-sort=descending]').textContent(), 'Node')
  })

  await t.test('Back leaves the details of a node, and opens no closed plot', async (t) => {
    await button('ada').first().click()
    await shows(page, 'Details', 'HALL')
    await page.reload()
    await shows(page, 'Details', 'HALL')
    await button('Values').click()
    await button('Close the plot').first().click()
    await plot('bed').waitFor({ state: 'detached' })
    await page.goBack()
    await shows(page, 'Details', 'HALL')
    await page.goBack()
    await plot(KEY).waitFor()
    t.equal(await plot('bed').count(), 0)
  })

  await t.test('the events and the nodes of one group lead back to all', async (t) => {
    for (const [pane, all] of Object.entries({ Events: 'What happens', Nodes: 'Who is here' })) {
      await button('More').click()
      await button('Graph').click()
      await button('HALL 1').click()
      await button('More').click()
      await button(pane).click()
      await button(`Show all ${pane.toLowerCase()}`).click()
      await t.resolves(shows(page, pane, all))
    }
  })

  await t.test('the result of a call comes into sight, and a reload keeps the topic', async (t) => {
    await page.setViewportSize({ width: 320, height: 480 })
    await button('Operate').click()
    await button('Call').click()
    await inSight(page.locator('.result'))
    await button(/^Feeds/).click()
    await shows(page, 'Feeds', 'No node')
    await page.waitForURL(/feeds/)
    await page.reload()
    await t.resolves(shows(page, 'Feeds', 'No node'))
  })
})

t.test('an address with nonsense opens the page, whose head has room for a warning', async (t) => {
  const { server, open } = await openSite(t)
  const page = await open(`${server.url}#view=x&open=x&topic=x&span=-1&sort=x&node=x&plot=a&plot=a`)
  await shows(page, 'Overview', 'ada')
  t.equal(page.url(), `${server.url}#plot=a`)
  await page.setViewportSize({ width: 320, height: 700 })
  await server.close()
  const status = page.getByRole('status').filter({ hasText: 'No connection' })
  t.ok(await status.evaluate(({ scrollWidth, clientWidth }) => scrollWidth <= clientWidth))
})
