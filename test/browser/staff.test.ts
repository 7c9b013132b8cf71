/** The first screen of a phone, and pages that stay open. */

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { z } from 'zod'
import { typedValues } from '../../src/index.ts'
import { openMap } from '../../src/libraries/maps/index.ts'
import { defineService, serve } from '../../src/libraries/services/index.ts'
import { barriersOf } from '../support/barriers.ts'
import { openBrowser, openSite, shows, type } from '../support/browser.ts'
import { serveOverWeakLink } from '../support/cut-reload.ts'
import { newFolder } from '../support/folders.ts'
import { eventually } from '../support/heard.ts'
import { createNodes } from '../support/nodes.ts'

const keys = {
  code: z
    .string()
    .regex(/^\d{4}$/, 'enter four digits')
    .default('8351'),
  days: z.array(z.enum(['Mon', 'Tue'])).default(['Mon', 'Mon']),
  fan: z
    .object({ speed: z.number().min(1).max(2_500), isOn: z.boolean() })
    .default({ speed: 5, isOn: true }),
  'card/*': z.string(),
}

t.test('a setting that is null reads None, as it does in Maps', async (t) => {
  const { server, open, beaconPort } = await openSite(t)
  const [{ lyre }] = await createNodes(t, ['door'], { beaconPort, state: newFolder(t) })
  const limit = z.number().nullable().default(null)
  await openMap(lyre, 'settings', { keys: { limit }, defaults: true, findMs: 0 })
  const page = await open(server.url)
  await t.resolves(shows(page, 'Settings', 'limit None'))
  await type(page, 'limit', '5')
  await t.resolves(shows(page, 'Settings', 'Was None'))
})

t.test('staff change settings on the overview', async (t) => {
  const { server, open, beaconPort } = await openSite(t)
  const [{ lyre }] = await createNodes(t, ['door'], { beaconPort, state: newFolder(t) })
  const map = await openMap(lyre, 'settings', { keys, defaults: true, findMs: 0 })
  const stored = (key) =>
    new Promise((resolve) => map.watch(key, ({ value, isDefault }) => isDefault || resolve(value)))
  const page = await open(server.url)
  await page.setViewportSize({ width: 390, height: 700 })

  await t.test('a phone folds more than two settings into one row', async (t) => {
    const fold = page.getByRole('button', { name: '4 settings', expanded: false })
    await fold.waitFor()
    t.equal(await page.getByRole('slider').count(), 0)
    await fold.press('Enter')
  })

  await t.test('a refused value stays in its field, and the setting as it was', async (t) => {
    await type(page, 'code', '835')
    await shows(page, 'Settings', /code 8351.*Not saved: enter four digits/)
    await page.keyboard.type('2\n')
    t.equal(await stored('code'), '8352')
  })

  await t.test('a list has checkboxes, and a slider reaches its maximum', async (t) => {
    await page.getByRole('checkbox', { name: 'Tue' }).click()
    t.same(await stored('days'), ['Mon', 'Mon', 'Tue'])
    await page.getByRole('slider').press('End')
    t.same(await stored('fan'), { speed: 2_500, isOn: true })
    t.same(await barriersOf(page), [])
  })

  await t.test('Undo returns to the value before the last changes', async (t) => {
    await page.getByRole('slider').press('ArrowLeft')
    await shows(page, 'Settings', /Was 5Undo/)
    const undo = page.getByRole('button', { name: 'Undo fan: speed' })
    await undo.click()
    await eventually('it is undone', () => map.get('fan').speed === 5)
    await t.resolves(undo.waitFor({ state: 'detached' }))
  })

  await t.test('a text control starts with all of its text', async (t) => {
    const text = 'Open until six. '.repeat(20)
    typedValues(lyre, { sign: z.string().meta({ 'x-call': 'sign.show' }) }).set('sign', text)
    serve(lyre, defineService('sign'), { show: () => Promise.reject(new Error('jammed')) })
    t.equal(await page.getByRole('textbox', { name: 'sign' }).inputValue(), text)
  })

  await t.test('a problem moves nothing, and its line opens the list', async (t) => {
    lyre.on('warning', () => {})
    const banner = page.getByRole('banner')
    const before = await banner.boundingBox()
    await type(page, 'sign', 'Closed')
    await banner.getByRole('button', { name: /1 problem.*jammed/ }).click()
    await page.locator('.verdict:focus').waitFor()
    t.same(await banner.boundingBox(), before)
    t.equal(await page.locator('.bar button').count(), 5)
  })
})

t.test('a page that only shows has the settings disabled, with the reason', async (t) => {
  const { server, open, beaconPort } = await openSite(t, { readOnly: true })
  const [{ lyre }] = await createNodes(t, ['door'], { beaconPort, state: newFolder(t) })
  await openMap(lyre, 'settings', { keys, defaults: true, findMs: 0 })
  const page = await open(server.url)
  await shows(page, 'Settings', /code 8351SetThis page only shows/)
  t.ok(await page.getByRole('textbox', { name: 'code' }).isDisabled())
})

t.test('a tablet waits for a free place, and loads each new version', async (t) => {
  const app = newFolder(t)
  const deploy = (version) =>
    writeFileSync(
      join(app, 'index.html'),
      `<body><script type="module">import { join } from '../lyre.js'
        window.tab = await join({ reload: true }); document.body.append('version ${version}')</script>`,
    )
  deploy(1)
  const { server, open } = await openSite(t, { app, peersMax: 1 })
  const visitor = await open(server.joinUrl)
  await visitor.getByText('version 1').waitFor()
  const tablet = await open(server.joinUrl)
  await tablet.waitForResponse(/app-version/)
  t.notOk(await tablet.evaluate('window.tab'))

  await visitor.evaluate('tab.stop()')
  await tablet.getByText('version 1').waitFor()
  deploy(2)
  await t.resolves(tablet.getByText('version 2').waitFor())
})

t.test('a tablet finishes a reload that is cut off', async (t) => {
  const { url, deployAndCut } = await serveOverWeakLink(t)
  const tablet = await (await openBrowser(t)).open(url)
  await tablet.getByText('version 1').waitFor()
  deployAndCut()
  await t.resolves(tablet.getByText('version 2 at ?room=1 is styled').waitFor())
})

t.test('a page with decimal commas stays open over a deploy', async (t) => {
  const { server, open, beaconPort } = await openSite(t, {}, 'de-DE')
  const state = newFolder(t)
  const startTank = async (max: number) => {
    const [{ lyre }] = await createNodes(t, ['tank'], { beaconPort, state })
    const gravity = z.number().refine((value) => value <= max)
    const keys = { gravity: gravity.default(1.025) }
    return { lyre, map: await openMap(lyre, 'settings', { keys, defaults: true, findMs: 0 }) }
  }
  const { lyre, map } = await startTank(2)
  const page = await open(server.url)
  const field = page.getByRole('textbox', { name: 'gravity' })

  await t.test('a value without a reading shows a dash', async (t) => {
    lyre.set('celsius', null)
    await t.resolves(page.locator('.reading', { hasText: /celsius –/ }).waitFor())
  })

  await t.test('a field takes its own text, and asks what another one means', async (t) => {
    await shows(page, 'Settings', /gravity 1,025/)
    t.equal(await field.inputValue(), '1,025')
    const mistakeOf = async (text: string) => {
      await type(page, 'gravity', text)
      return await field.evaluate((input) => input.validationMessage)
    }
    await page.locator('fieldset:enabled', { has: field }).waitFor()
    t.equal(await mistakeOf('1,025'), '')
    t.equal(await mistakeOf('1.030'), 'Do you mean 1030 or 1,03? Enter one of these.')
    t.equal(await mistakeOf('1,5'), '')
    await eventually('it is saved', () => map.get('gravity') === 1.5)
  })

  await t.test('a setting says that a later version ignores it', async (t) => {
    await shows(page, 'Settings', /gravity 1,5/)
    await lyre.stop()
    await startTank(1.1)
    await t.resolves(shows(page, 'Settings', /ignores it/))
  })
})
