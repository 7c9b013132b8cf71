/** The controls on the cards, in a real browser. */

import t from 'tap'
import * as z from 'zod'
import { typedValues } from '../../src/index.ts'
import { defineService, serve } from '../../src/libraries/services/index.ts'
import { barriersOf } from '../support/barriers.ts'
import { openSite, shows } from '../support/browser.ts'

t.test('a person runs a room on a small screen, with a keyboard', async (t) => {
  const { ada, server, open } = await openSite(t)
  const live = typedValues(ada.lyre, {
    locked: z.boolean().meta({ title: 'Door locked', call: 'room.lock' }),
    light: z.int().min(0).max(100).meta({ title: 'Light', unit: '%', call: 'room.dim' }),
    sound: z.enum(['silence', 'rain', 'thunder']).meta({ title: 'Sound', call: 'room.play' }),
    heat: z.number().meta({ title: 'Heat', call: 'room.heat' }),
    clue: z.string().meta({ title: 'Clue', call: 'room.tell' }),
  })
  live.set('locked', true)
  live.set('light', 40)
  live.set('sound', 'silence')
  ada.lyre.set('homeassistant/fog', { platform: 'button', name: 'Fog', call: 'room.fog' })

  serve(ada.lyre, defineService('room'), {
    lock(isLocked) {
      if (isLocked) throw new Error('the door is open')
      live.set('locked', false)
    },
    dim: (percent) => live.set('light', Math.min(percent, 80)),
    play: (sound) => live.set('sound', sound),
    tell: (clue) => live.set('clue', clue),
    heat: (degrees) => live.set('heat', degrees),
    fog: () => new Promise(() => {}),
  })

  const page = await open(server.url)
  await page.setViewportSize({ width: 360, height: 800 })
  const lock = (state) => page.getByRole('switch', { name: 'Door locked', ...state })

  await t.test('a switch keeps the real state if its call fails, and says why', async (t) => {
    await lock({ checked: true }).press('Space')
    await lock({ checked: false }).press('Space')
    await shows(page, 'Overview', 'Failed: the door is open')
    t.equal(await lock({}).isChecked(), false)
  })

  await t.test('the failure stays when the value changes, until the next tap', async (t) => {
    const failure = page.getByText('Failed: the door is open')
    live.set('locked', true)
    await lock({ checked: true }).waitFor()
    t.ok(await failure.isVisible())
    await lock({}).press('Space')
    await failure.waitFor({ state: 'detached' })
  })

  await t.test('the text null is a text, and no missing value', async (t) => {
    live.set('clue', 'null')
    await shows(page, 'Overview', 'Clue null')
    t.equal(await page.getByRole('textbox', { name: 'Clue' }).inputValue(), 'null')
  })

  await t.test('a slider returns to what the device has made of it', async (t) => {
    await page.getByRole('slider', { name: 'Light' }).press('End')
    await shows(page, 'Overview', 'Light 80 %')
    await t.resolves(page.locator('[aria-valuetext="80 %"]').waitFor())
  })

  await t.test('a choice and a string need no JSON', async (t) => {
    await page.getByRole('button', { name: 'rain' }).press('Enter')
    await page.getByRole('textbox', { name: 'Clue' }).fill('42')
    await page.keyboard.press('Enter')
    await t.resolves(shows(page, 'Overview', /Sound rain.*Clue 42/))
  })

  await t.test('a number may have a decimal comma', async (t) => {
    await page.getByRole('textbox', { name: 'Heat' }).pressSequentially('21,5')
    await page.keyboard.press('Enter')
    await t.resolves(shows(page, 'Overview', 'Heat 21.5'))
  })

  await t.test('a call without an answer can be cancelled', async (t) => {
    await page.getByRole('button', { name: 'Fog' }).press('Enter')
    await shows(page, 'Overview', 'No answer yet')
    t.same(await barriersOf(page), [])
    await page.getByRole('button', { name: 'Cancel' }).press('Enter')
    await shows(page, 'Overview', 'It may have acted or not')
  })

  await t.test('the controls of a node that is away are disabled', async (t) => {
    await page.emulateMedia({ colorScheme: 'dark' })
    await ada.lyre.stop()
    await shows(page, 'Overview', 'The device is away')
    t.ok(await lock({}).isDisabled())
    t.same(await barriersOf(page), [])
  })
})
