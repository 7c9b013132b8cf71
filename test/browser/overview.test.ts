/** The overview, the side panes, and the zoom and the CSV of a plot, in a real browser. */

import { readFile } from 'node:fs/promises'
import t from 'tap'
import { whileLeader } from '../../src/libraries/leaders/index.ts'
import { defineService, serve } from '../../src/libraries/services/index.ts'
import { barriersOf } from '../support/barriers.ts'
import { openSite, shows } from '../support/browser.ts'
import { startCommand } from '../support/command.ts'

const MARKUP = '<img src=x onerror=alert(1)>'

t.test('a person looks after a network', async (t) => {
  const { ada, server, open } = await openSite(t)
  ada.lyre.set('moisture', 41.5, { ageMs: 200_000 })
  ada.lyre.set('homeassistant/moisture', { unit_of_measurement: '%' })
  ada.lyre.set(MARKUP, MARKUP)
  serve(ada.lyre, defineService('pump'), { drain() {}, water: () => 'watered' })
  const work = ({ signal }) => new Promise((resolve) => signal.addEventListener('abort', resolve))
  void whileLeader(ada.lyre, 'gardener', work, { voters: 'none', leaseMs: 1_000 })
  const page = await open(server.url)
  const button = (name) => page.getByRole('button', { name, exact: true })
  const region = (name) => page.getByRole('region', { name, exact: true })

  await t.test('the page opens on cards, and its side panes are folded', async (t) => {
    await shows(
      page,
      'Overview',
      /Nothing is wrong.*ada.*moisture.*41\.5 %.*leads gardener.*pump\.water/,
    )
    for (const side of ['Nodes', 'Events', 'Chat']) t.equal(await region(side).count(), 0, side)
    t.same(await barriersOf(page), [])
  })

  await t.test('a side pane stays unfolded after a reload, and details fold again', async (t) => {
    await button('Events').click()
    await page.waitForURL(/open=events/)
    await page.reload()
    await shows(page, 'Events', 'ada was elected to lead gardener')
    await button('Events').click()
    await page.locator('.card').getByRole('button', { name: 'ada', exact: true }).click()
    await shows(page, 'Details', 'moisture')
    await page.keyboard.press('Escape')
    for (const side of ['Nodes', 'Events'])
      await t.resolves(region(side).waitFor({ state: 'hidden' }))
  })

  await t.test('a method on a card leads to its call', async (t) => {
    await button('pump.water').click()
    await button('Call').click()
    await t.resolves(shows(page, 'Services', 'watered'))
  })

  await t.test('a reading leads to its plot, which can be zoomed and saved', async (t) => {
    await button('Overview').click()
    await button(/^Plot moisture/).click()
    await shows(page, 'Plot of moisture', /Data since \d\d:\d\d/)
    const { x, y, width } = await page.locator('.u-over').boundingBox()
    await page.mouse.move(x + 0.5 * width, y + 20)
    await page.mouse.down()
    await page.mouse.move(x + 0.7 * width, y + 20, { steps: 3 })
    await page.mouse.up()
    await button('Zoom out').waitFor()
    t.same(await barriersOf(page), [])
    const [download] = await Promise.all([
      page.waitForEvent('download'),
      button('Save as CSV').click(),
    ])
    t.match(
      await readFile(await download.path(), 'utf8'),
      /unit\r\n\S+[-+]\d\d:\d\d,"ada","moisture","",41\.5,"%"\r\n$/,
    )
    await button('Now').click()
    await button('Zoom out').waitFor({ state: 'detached' })
  })
})

t.test('a phone shows what is wrong, until the person dismisses it', async (t) => {
  const { ada, server, open } = await openSite(t)
  ada.lyre.set(MARKUP, 1)
  const page = await open(server.url)
  await page.setViewportSize({ width: 320, height: 640 })
  await page.emulateMedia({ colorScheme: 'dark' })
  await shows(page, 'Overview', MARKUP)
  ada.lyre.report('probe-unplugged', MARKUP)
  await shows(page, 'What is wrong', `Problemada: ${MARKUP}`)
  t.equal(await page.locator('main img').count(), 0)
  await ada.lyre.stop()
  await shows(page, 'What is wrong', 'ada has stopped')
  t.same(await barriersOf(page), [])
  await page.getByRole('button', { name: 'Dismiss ada' }).click()
  await shows(page, 'What is wrong', 'No other node')
  await server.close()
  await shows(page, 'What is wrong', 'No connection')
})

t.test('an alarm leads the line at the top, and a tap there goes to its card', async (t) => {
  const { host, ada, server, open } = await openSite(t)
  ada.lyre.set('humidity', 71.0312)
  const page = await open(server.url)
  await page.setViewportSize({ width: 390, height: 700 })
  const card = page.locator('.card', { hasText: '71.03' })
  const depthOfReading = () =>
    card.evaluate((it) => it.querySelector('.readings').offsetTop - it.offsetTop)
  const depth = await depthOfReading()
  host.lyre.report('probe-unplugged', 'check the cable')
  host.lyre.report('too-humid', 'is too humid', { subject: 'ada', severity: 'warning' })

  await page.getByRole('button', { name: 'Values' }).click()
  await page.getByRole('button', { name: 'ada: is too humid · 1 more' }).click()
  await page.locator('.card.is-bad:focus', { hasText: /is too humid.*71\.03(?!\d)/ }).waitFor()
  t.equal(await depthOfReading(), depth, 'nothing moves under a finger')
  t.same(await barriersOf(page), [])
})

t.test('all tabs count a dismissed problem, and a person can bring it back', async (t) => {
  const { server, open, flags } = await openSite(t)
  const probe = startCommand(t, ['set', 'level', '7', '--name', 'probe', ...flags])
  const page = await open(server.url)
  await shows(page, 'Overview', 'level 7')
  probe.process.kill('SIGKILL')
  await page.getByRole('button', { name: 'Dismiss probe' }).click()

  const other = await open(server.url)
  await other.getByRole('banner').getByRole('button', { name: '1 problem dismissed' }).click()
  await shows(other, 'What is wrong', /No new problem.*1 problem dismissed: probe/)
  t.equal(await other.locator('.reading').count(), 0)
  t.same(await barriersOf(other), [])

  await other.getByRole('button', { name: 'Bring back' }).click()
  await t.resolves(shows(other, 'Overview', /probe is gone.*level.*7/))
})

t.test('a phone counts further alarms, and a tap shows their whole texts', async (t) => {
  const { host, ada, server, open } = await openSite(t)
  ada.lyre.set('humidity', 71)
  for (const what of ['humid', 'warm', 'dark']) {
    const text = `has been too ${what} for an hour, so call the gardener and open the north door`
    host.lyre.report(`too-${what}`, text, { subject: 'ada' })
  }
  const page = await open(server.url)
  await page.setViewportSize({ width: 320, height: 640 })
  const isWhole = (locator) =>
    locator.evaluate((it) => {
      const inner = it.getBoundingClientRect()
      const outer = it.closest('button').getBoundingClientRect()
      const isCut = it.scrollWidth > it.clientWidth || it.scrollHeight > it.clientHeight + 2
      return !isCut && inner.right <= Math.min(outer.right + 1, innerWidth)
    })

  const more = page.getByRole('banner').getByText('2 more')
  t.ok(await isWhole(more))
  await more.click()
  await page.locator('.verdict:focus').waitFor()

  const texts = page.locator('.alarm .texts')
  t.same([await isWhole(page.getByText('+2')), await isWhole(texts)], [true, false])
  await texts.click()
  await page.locator('.alarm[aria-expanded=true]').waitFor()
  t.ok(await isWhole(texts))
  t.same(await barriersOf(page), [])
})

t.test('a card keeps each number on one line with its unit, beside other readings', async (t) => {
  const { ada, server, open } = await openSite(t)
  const readings = { flow: [61.3, '°C'], gas: [48_211.375, 'm³'], heat: [126_360_812.5, 'kWh'] }
  for (const [key, [number, unit]] of Object.entries(readings)) {
    ada.lyre.set(key, number)
    ada.lyre.set(`homeassistant/${key}`, { unit_of_measurement: unit })
  }
  const page = await open(server.url)
  await shows(page, 'Overview', /°C.*m³.*kWh/s)

  for (const width of [390, 1_280]) {
    await page.setViewportSize({ width, height: 800 })
    const fits = await page.locator('.reading bdi:has(.unit)').evaluateAll((all) =>
      all.map((value) => {
        const { right, height } = value.getBoundingClientRect()
        const isOneLine = height < 2 * Number.parseFloat(getComputedStyle(value).fontSize)
        return isOneLine && right <= value.closest('.card').getBoundingClientRect().right
      }),
    )
    t.same(fits, [true, true, true], `at ${width} pixels`)
  }
})

t.test('an alarm outlasts the death of its node, and its dismissal', async (t) => {
  const { host, ada, server, open } = await openSite(t)
  ada.lyre.set('humidity', 71)
  ada.lyre.report('too-humid', 'is too humid', { subject: 'ada' })
  const page = await open(server.url)
  const redCard = (text) => page.locator('.card.is-bad', { hasText: text }).waitFor()
  await redCard('is too humid')
  await ada.lyre.stop()
  await redCard(/^ada.*is too humid \(last report\).*gone.*71/)

  await page.getByRole('button', { name: 'Dismiss ada' }).click()
  await shows(page, 'What is wrong', 'No other node')
  host.lyre.report('mute', 'sends no reading', { subject: 'ada', severity: 'warning' })
  await redCard(/^ada.*sends no reading/)
  await shows(page, 'What is wrong', 'Alarmada: sends no reading')
  t.same(await barriersOf(page), [])
})
