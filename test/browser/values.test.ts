/** The view Values in a real browser. */

import { readFile } from 'node:fs/promises'
import t from 'tap'
import { barriersOf } from '../support/barriers.ts'
import { openSite, shows } from '../support/browser.ts'
import { eventually } from '../support/heard.ts'

const MARKUP = '<img src=x onerror=alert(1)>'

/** Whether the plot has the colour of its second line. */
function hasSecondLine() {
  const canvas = document.querySelector('.chart canvas')
  if (!canvas) return false
  const { data } = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height)
  return data.some((red, at) => at % 4 === 0 && red > 200 && data[at + 2] < 40 && data[at + 3] > 0)
}

t.test('a keyboard goes through a long table and plots a key, and a dead node stays', async (t) => {
  const { host, ada, server, open } = await openSite(t)
  for (let index = 0; index < 200; index++) ada.lyre.set(`bed ${index}`, index)
  ada.lyre.set(MARKUP, 1)
  host.lyre.set(MARKUP, 2, { ageMs: 60_000 })
  const page = await open(server.url)
  const scripts = []
  page.on(
    'request',
    (request) => request.resourceType() === 'script' && scripts.push(request.url()),
  )
  await page.getByRole('button', { name: 'Values', exact: true }).click()
  await shows(page, 'Values', '202 values')
  t.ok((await page.getByRole('row').count()) < 60, 'only rows in sight are in the document')
  t.same(scripts, [], 'the plots are not loaded yet')
  await page.getByRole('button', { name: 'Age', exact: true }).focus()
  for (const key of ['Tab', 'Tab', 'End']) await page.keyboard.press(key)
  await page.locator('[aria-rowindex="203"] :focus').waitFor()
  await page.keyboard.press('Enter')
  await page.waitForFunction(hasSecondLine)
  await shows(page, `Plot of ${MARKUP}`, /ada 1.*host 2/)
  await page.getByRole('button', { name: 'host 2' }).click()
  await eventually('the line is hidden', async () => !(await page.evaluate(hasSecondLine)))

  await page.getByRole('searchbox', { name: 'Filter' }).fill('bed 199')
  await ada.lyre.stop()
  await shows(page, 'All values', /ada gonebed 199199/)
  t.equal(await page.locator('header').getByRole('status').textContent(), 'ada is gone')
  t.equal(await page.locator('main img').count(), 0)
  t.same(await barriersOf(page), [])
  await page.emulateMedia({ colorScheme: 'dark' })
  await page.setViewportSize({ width: 320, height: 640 })
  t.same(await barriersOf(page), [], 'on a phone in the dark')
  await page.getByRole('button', { name: 'Dismiss all' }).click()
  await shows(page, 'Values', 'No value matches')
})

t.test('the CSV of a plot says that it was thinned, and where', async (t) => {
  const { host, server, open } = await openSite(t)
  for (let count = 0; count < 9_500; count++) host.lyre.set('level', count)
  const page = await open(`${server.url}#view=values&plot=level`)
  await shows(page, 'Plot of level', 'host 9499')
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    page.getByRole('button', { name: 'Save as CSV' }).click(),
  ])
  await shows(page, 'Plot of level', 'The file lacks some values')
  const csv = await readFile(await download.path(), 'utf8')
  t.match(csv, /unit,thinned\r\n.*,true\r\n/)
  t.match(csv, /,9499,"",false\r\n$/)
})

t.test('staff look at a thermometer', async (t) => {
  const { host, server, open } = await openSite(t)
  const hint = (unit) => ({ unit_of_measurement: unit, suggested_display_precision: 1 })
  host.lyre.set('homeassistant/warmth', hint('°F'))
  host.lyre.set('warmth', 68, { ageMs: 200_000 })
  const page = await open(`${server.url}#view=values&plot=warmth`)
  const button = (name) => page.getByRole('button', { name, exact: true })
  await shows(page, 'Plot of warmth', /^warmth°F.*host 68.0 °F/)

  await t.test('a new unit leaves the old points theirs, and zero has no minus', async (t) => {
    host.lyre.set('homeassistant/warmth', hint('°C'))
    await shows(page, 'All values', '°C')
    await shows(page, 'Plot of warmth', /^warmth°F.*host 68 °F/)
    for (const ageMs of [4_000, 3_000, 2_000]) host.lyre.set('warmth', -0.04, { ageMs })
    await shows(page, 'Plot of warmth', /^warmth1 node.*unit changes in this plot: °F, °C/)
    await shows(page, 'All values', 'warmth0.0 °C')
    await page.locator('.u-over').hover()
    await t.resolves(shows(page, 'Plot of warmth', 'host 68 °F'))
  })

  await t.test('the second zoom still has the latest readings, each in a row', async (t) => {
    await button('Zoom in').click()
    await button('Zoom in').click()
    const [download] = await Promise.all([
      page.waitForEvent('download'),
      button('Save as CSV').click(),
    ])
    const csv = await readFile(await download.path(), 'utf8')
    t.strictSame(csv.match(/[^,]+,"°."/g), ['68,"°F"', ...Array(3).fill('-0.04,"°C"')])
  })

  await t.test('a time without readings gets a message in place of a file', async (t) => {
    page.on('download', () => t.fail('there is a file'))
    for (let count = 0; count < 10; count++) await button('Earlier').click()
    await button('Save as CSV').click()
    await t.resolves(shows(page, 'Plot of warmth', 'Nothing was saved: the plot has no reading'))
  })
})
