/** What the Operate view offers of the things that a tab has no right to do. */

import t from 'tap'
import { z } from 'zod'
import { openMap } from '../../src/libraries/maps/index.ts'
import { defineService, serve } from '../../src/libraries/services/index.ts'
import { serveWeb } from '../../web/server/index.ts'
import { openBrowser, shows } from '../support/browser.ts'
import { realDevices } from '../support/devices.ts'
import { newFolder } from '../support/folders.ts'
import { freePort } from '../support/nodes.ts'

t.test('a call and a write that a right forbids are disabled', async (t) => {
  const network = await realDevices(newFolder(t))
  network.allow('tab', 'write', 'doors/days')
  const options = { interface: '127.0.0.1', beaconPort: await freePort(), searchMs: 0 }
  const host = network.node('laptop', { ...options, state: newFolder(t) })
  t.teardown(() => host.stop({ lingerMs: 0 }))
  await host.start()
  serve(host, defineService('safe'), { open() {} })
  const keys = { days: z.array(z.number()).default([1]), 'card/*': z.string() }
  const map = await openMap(host, 'doors', { keys, defaults: true, findMs: 0 })
  await map.set('card/17', 'Ada')
  const page = await (await openBrowser(t)).open((await serveWeb(host, { port: 0 })).url)
  const button = (name) => page.getByRole('button', { name, exact: true })

  await t.test('a link to Maps opens at its key', async (t) => {
    await button('days: edit in Maps').click()
    await page.locator('input[aria-label=Value]:focus').waitFor()
    t.equal(await page.getByRole('textbox', { name: 'Key' }).inputValue(), 'days')
    t.ok(await button('Save').isEnabled())
  })

  await page.getByRole('searchbox', { name: 'Find a key' }).fill('')
  await shows(page, 'Maps', /card\/17.*this page lacks the right to write it/)
  await shows(page, 'Services', 'This page lacks the right to call safe.open')
  for (const name of ['Change card/17', 'Delete card/17', 'Call'])
    t.ok(await button(name).isDisabled(), name)
})
