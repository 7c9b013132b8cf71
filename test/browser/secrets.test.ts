/** Secrets on a panel that several people share. */

import t from 'tap'
import { z } from 'zod'
import { typedValues } from '../../src/index.ts'
import { openMap } from '../../src/libraries/maps/index.ts'
import { defineService, serve } from '../../src/libraries/services/index.ts'
import { barriersOf } from '../support/barriers.ts'
import { openSite, shows } from '../support/browser.ts'
import { newFolder } from '../support/folders.ts'
import { eventually } from '../support/heard.ts'
import { createNodes } from '../support/nodes.ts'

/** They have letters, so that no time or id can look like one. */
const SECRET = /pin-\w+/
const pin = z.string().meta({ title: 'Door PIN', format: 'password' })
const keys = {
  pin: pin.default('pin-default'),
  'card/*': z.object({ name: z.string(), code: z.string().meta({ writeOnly: true }) }),
}

async function openDoor(t, options) {
  const { server, open, beaconPort } = await openSite(t, options)
  const [{ lyre }] = await createNodes(t, ['door'], { beaconPort, state: newFolder(t) })
  const map = await openMap(lyre, 'settings', { keys, defaults: true, findMs: 0 })
  await map.set('card/17', { name: 'Ada', code: 'pin-card' })
  const page = await open(server.url)
  const button = (name) => page.getByRole('button', { name, exact: true })
  /** The markup of the page, and the texts of its fields. */
  const everything = () =>
    page.evaluate(() => {
      const texts = Array.from(document.querySelectorAll('input'), ({ value }) => value)
      return [document.body.outerHTML, ...texts].join()
    })
  const openMaps = async () => {
    await button('Operate').click()
    await page.locator('summary', { hasText: 'settings on' }).click()
    await shows(page, 'Maps', /Door PIN ••••.*name: Ada, code: ••••/)
  }
  return { lyre, map, page, button, everything, openMaps }
}

t.test('a page that only shows masks secrets and defaults, and cannot show them', async (t) => {
  const { lyre, page, button, everything, openMaps } = await openDoor(t, { readOnly: true })
  typedValues(lyre, { code: z.string().meta({ writeOnly: true }) }).set('code', 'pin-live')
  const showButtons = page.getByRole('button', { name: /^Show (pin|Door|card)/ })
  await shows(page, 'Overview', /code ••••.*Door PIN ••••/)
  await button('door').click()
  await shows(page, 'Details', 'code••••')
  t.notMatch(await everything(), SECRET)
  t.equal(await showButtons.count(), 0)

  await openMaps()
  t.notMatch(await everything(), SECRET)
  t.equal(await showButtons.count(), 0)
})

t.test('a page that may change a secret shows it only on request', async (t) => {
  const { lyre, map, page, button, everything, openMaps } = await openDoor(t, {})
  const password = page.locator('input[type=password]:enabled')

  await t.test('a setting changes without being shown, and so does its former value', async (t) => {
    await password.fill('pin-new')
    await password.press('Enter')
    await shows(page, 'Settings', 'Was ••••')
    await eventually('it is saved', () => map.get('pin') === 'pin-new')
    t.notMatch(await everything(), SECRET)
    t.same(await barriersOf(page), [])
  })

  await t.test('a character that is typed and deleted does not empty it', async (t) => {
    for (const key of ['x', 'Backspace', 'Enter']) await password.press(key)
    await page.evaluate(() => new Promise(requestAnimationFrame))
    t.notMatch(await page.getByRole('region', { name: 'Settings' }).innerText(), 'Saving')
    t.equal(map.get('pin'), 'pin-new')
  })

  await t.test('Show lifts the mask for half a minute', async (t) => {
    await page.clock.install()
    await button('Show Door PIN').click()
    await shows(page, 'Settings', 'Door PIN pin-new')
    await eventually('it is masked again', async () => {
      await page.clock.fastForward(2_000)
      return await button('Show Door PIN').isVisible()
    })
    t.notMatch(await everything(), SECRET)
  })

  await t.test('a form keeps a secret that it does not show', async (t) => {
    await openMaps()
    await button('Change card/17').click()
    await page.getByLabel('name', { exact: true }).fill('Bob')
    t.notMatch(await everything(), SECRET)
    await button('Save').click()
    await shows(page, 'Maps', 'card/17 is saved')
    t.strictSame(map.get('card/17'), { name: 'Bob', code: 'pin-card' })

    await button('Show card/17').click()
    await shows(page, 'Maps', 'code: pin-card')
    await button('Hide card/17').click()
    await button('Close').click()
  })

  await t.test('the list of calls masks a secret argument', async (t) => {
    const tried = []
    const Lock = defineService('lock', { open: { arguments: z.tuple([pin]) } })
    serve(lyre, Lock, { open: (word) => void tried.push(word) })
    await password.fill('pin-typed')
    await password.press('Enter')
    await shows(page, 'Services', /lock\.open\(••••\)done/)
    t.strictSame(tried, ['pin-typed'])
  })
})
