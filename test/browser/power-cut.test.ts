/** What staff read when a machine with a device key loses its power. */

import { writeFileSync } from 'node:fs'
import t from 'tap'
import { serveWeb } from '../../web/server/index.ts'
import { barriersOf } from '../support/barriers.ts'
import { openBrowser, shows } from '../support/browser.ts'
import { startChild } from '../support/child.ts'
import { realDevices } from '../support/devices.ts'
import { newFolder } from '../support/folders.ts'
import { freePort } from '../support/nodes.ts'

const LAMP = `
  import { createRequire } from 'node:module'
  const [, , from, port, networkKey] = process.argv
  const require = createRequire(from)
  const options = { name: 'pi-2/lamp', interface: '127.0.0.1', beaconPort: Number(port), networkKey }
  const lyre = await require('lyre').startLyre({ ...options, searchMs: 0 })
  const { defineService, serve } = require('lyre/services')
  serve(lyre, defineService('lamp'), { turn: (isOn) => lyre.set('light', isOn) })
  lyre.set('homeassistant/light', { call: 'lamp.turn' })
  lyre.set('light', false)`

t.test('a machine that is off is named, with what to check', async (t) => {
  const folder = newFolder(t)
  const network = await realDevices(folder, { enforce: false })
  network.admit('pi-2')
  const beaconPort = await freePort()
  const host = network.node('laptop', { interface: '127.0.0.1', beaconPort, searchMs: 0 })
  t.teardown(() => host.stop({ lingerMs: 0 }))
  await host.start()
  const server = await serveWeb(host, { port: 0 })
  writeFileSync(`${folder}/lamp.mjs`, LAMP)
  const args = [import.meta.url, String(beaconPort), network.keyPathOf('pi-2')]
  const lamp = startChild(t, `${folder}/lamp.mjs`, args)
  const page = await (await openBrowser(t)).open(server.url)
  await page.setViewportSize({ width: 390, height: 700 })
  await page.locator('fieldset:enabled [role=switch]').waitFor()

  await t.test('a tap that was never sent has switched nothing', async (t) => {
    lamp.kill('SIGSTOP')
    await page.getByRole('switch').dispatchEvent('click')
    const failure = await page.locator('.control [role=alert]').textContent()
    t.equal(failure, 'pi-2 did not answer. Nothing was switched.')
  })

  await t.test('the list and the line at the top give the duration', async (t) => {
    lamp.kill('SIGKILL')
    await shows(page, 'What is wrong', /pi-2 is missing: check its power, its network.*for \d+ s/)
    t.match(await page.getByRole('banner').textContent(), /pi-2 is missing.* · for \d+ s/)
    t.same(await barriersOf(page), [])
  })

  await t.test('the outcome of the tap outlives the card, and then is no fault', async (t) => {
    await shows(page, 'Outcomes', /\d\d:\d\d:\d\d · pi-2: light.*Nothing was switched/)
    t.same(await barriersOf(page), [])

    startChild(t, `${folder}/lamp.mjs`, args)
    const outcome = page.locator('.control .outcome', { hasText: /answers now.*did not answer/ })
    await outcome.getByRole('status').waitFor()
    await outcome.getByRole('button', { name: 'Dismiss' }).click()
    await outcome.waitFor({ state: 'detached' })
  })
})
