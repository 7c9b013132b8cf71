/** What the page shows of a node that has lost its power, and without its server. */

import { writeFileSync } from 'node:fs'
import t from 'tap'
import { POST_PATH } from '../../web/shared/tab-protocol.ts'
import { barriersOf } from '../support/barriers.ts'
import { openSite, shows, type } from '../support/browser.ts'
import { startChild } from '../support/child.ts'
import { newFolder } from '../support/folders.ts'
import { eventually } from '../support/heard.ts'

const SENSOR = `
  import { createRequire } from 'node:module'
  const [, , from, port, state] = process.argv
  const require = createRequire(from)
  const z = require('zod')
  const options = { name: 'sensor', interface: '127.0.0.1', beaconPort: Number(port), state }
  const lyre = await require('lyre').startLyre({ ...options, searchMs: 0, networkKey: false })
  const keys = { limit: z.number().default(60) }
  const map = await require('lyre/maps').openMap(lyre, 'settings', { keys, findMs: 0 })
  await map.set('limit', 50)
  const { defineService, serve } = require('lyre/services')
  serve(lyre, defineService('fan'), { clean() {}, run: (isOn) => lyre.set('fan', isOn) })
  lyre.set('homeassistant/fan', { call: 'fan.run' })
  lyre.set('fan', false)
  lyre.set('humidity', 71)`

t.test('a reading of a node that does not answer never looks live', async (t) => {
  const { host, server, open, beaconPort } = await openSite(t)
  const script = `${newFolder(t)}/sensor.mjs`
  writeFileSync(script, SENSOR)
  const sensor = startChild(t, script, [import.meta.url, String(beaconPort), newFolder(t)])
  const page = await open(server.url)
  await page.setViewportSize({ width: 360, height: 700 })
  const card = page.locator('.card', { hasText: 'humidity' })
  const colour = () => card.locator('.reading b').evaluate((it) => getComputedStyle(it).color)
  const setting = (state) => page.locator(`fieldset[aria-label=limit]:${state}`)
  await setting('enabled').waitFor()
  host.lyre.report('too-humid', 'is too humid', { subject: 'sensor' })
  await card.filter({ hasText: 'is too humid' }).waitFor()
  const liveColour = await colour()

  await t.test('a save before the node is evasive names that node', async (t) => {
    sensor.kill('SIGSTOP')
    await type(page, 'limit', '55')
    await t.resolves(shows(page, 'Settings', /Not saved: (no answer from )?sensor/))
  })

  await t.test('its reading is grey with its age, and its setting is disabled', async (t) => {
    await card.filter({ hasText: /is too humid.*not answering.*humidity\d+ ?s ago/ }).waitFor()
    t.not(await colour(), liveColour)
    await setting('disabled').waitFor()
    await shows(page, 'Settings', 'sensor does not answer')
    t.same(await barriersOf(page), [])
  })

  await t.test('the button of its method is disabled', async (t) => {
    t.ok(await page.getByRole('button', { name: 'fan.clean' }).isDisabled())
  })

  await t.test('all is live again when the node answers', async (t) => {
    sensor.kill('SIGCONT')
    await setting('enabled').waitFor()
    t.equal(await colour(), liveColour)
  })

  await t.test('a tap names the node that did not answer, until that is back', async (t) => {
    sensor.kill('SIGSTOP')
    await page.getByRole('switch').dispatchEvent('click')
    const failure = card.getByRole('alert')
    t.equal(await failure.textContent(), 'sensor did not answer. It may have acted or not.')
    await page.getByRole('button', { name: 'Operate' }).click()
    await shows(page, 'Services', 'No answer from sensor')
    t.ok(await page.getByRole('button', { name: 'Call', exact: true }).isDisabled())

    await page.getByRole('button', { name: 'Overview' }).click()
    await failure.waitFor()
    sensor.kill('SIGCONT')
    await t.resolves(failure.waitFor({ state: 'detached' }))
  })

  await t.test('if requests hang while events arrive, the server is blamed', async (t) => {
    await setting('enabled').waitFor()
    await page.route(
      (url) => url.pathname === POST_PATH,
      () => {},
    )
    await type(page, 'limit', '56')
    await shows(page, 'Settings', 'The server does not answer. Nothing was saved.')
    await shows(page, 'What is wrong', 'No connection')
    t.not(await colour(), liveColour)

    await page.unrouteAll({ behavior: 'ignoreErrors' })
    await setting('enabled').waitFor()
  })

  await t.test('no reading looks live without the server', async (t) => {
    await server.close()
    await shows(page, 'What is wrong', 'No connection')
    t.not(await colour(), liveColour)
    t.match(await card.innerText(), 'ago')
  })

  await t.test('ages go on counting without the server', async (t) => {
    const age = page.locator('.verdict li', { hasText: 'too humid' }).locator('small')
    const seconds = async () => Number(/\d+/.exec(await age.textContent())[0])
    const before = await seconds()
    await t.resolves(eventually('3 s have passed', async () => (await seconds()) >= before + 3))
  })
})
