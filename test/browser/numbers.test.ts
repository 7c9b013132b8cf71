/** The numbers that staff type into a browser with decimal commas. */

import t from 'tap'
import { z } from 'zod'
import { typedValues } from '../../src/index.ts'
import { openMap } from '../../src/libraries/maps/index.ts'
import { defineService, serve } from '../../src/libraries/services/index.ts'
import { openSite, shows, type } from '../support/browser.ts'
import { newFolder } from '../support/folders.ts'
import { eventually } from '../support/heard.ts'
import { createNodes } from '../support/nodes.ts'

const QUESTION = 'Do you mean 1500 or 1,5?'

t.test('a comma is a decimal sign, and a point before three digits gets a question', async (t) => {
  const { server, open, beaconPort } = await openSite(t, {}, 'de-DE')
  const [{ lyre }] = await createNodes(t, ['pump'], { beaconPort, state: newFolder(t) })
  const doses = []
  const dose = (ml) => void doses.push(ml)
  const Pump = defineService('pump', { dose: { arguments: z.tuple([z.number()]) }, free: {} })
  serve(lyre, Pump, { dose, free: dose })
  typedValues(lyre, { dose: z.number().meta({ call: 'pump.dose' }) }).set('dose', 1)
  const map = await openMap(lyre, 'plan', { findMs: 0 })
  await map.set('gravity', 1.025)

  const page = await open(server.url)
  const button = (name) => page.getByRole('button', { name })
  const takeDoses = async () => {
    await eventually('the pump doses', () => doses.length > 0)
    return doses.splice(0)
  }

  await t.test('in a control', async (t) => {
    await page.locator('fieldset:enabled input').waitFor()
    await type(page, 'dose', '1.500')
    const field = page.getByRole('textbox', { name: 'dose' })
    t.match(await field.evaluate((input) => input.validationMessage), QUESTION)
    await type(page, 'dose', '2,500')
    t.strictSame(await takeDoses(), [2.5])
  })

  for (const [method, place] of [
    ['dose', 'the form of a call'],
    ['free', 'a call without validators'],
  ]) {
    await t.test(`in ${place}`, async (t) => {
      await button('Operate').click()
      await page.getByLabel('Method').selectOption(method)
      await page.locator(method === 'dose' ? '.form-field' : 'fieldset.arguments').waitFor()
      await type(page, 'Argument 1', '1.500')
      await shows(page, 'Services', QUESTION)
      await type(page, 'Argument 1', '2,500')
      t.strictSame(await takeDoses(), [2.5])
    })
  }

  await t.test('in the value and the expiry of a key without a validator', async (t) => {
    await button(/^Maps/).click()
    await page.locator('summary', { hasText: 'plan on' }).click()
    await button('Change gravity').click()
    t.equal(await page.getByRole('textbox', { name: 'Value' }).inputValue(), '1,025')
    await type(page, 'Expires', '3.600s')
    await shows(page, 'Maps', 'Do you mean 3600 or 3,6?')
    await page.getByRole('textbox', { name: 'Expires' }).fill('1,5h')
    await type(page, 'Value', '1.500')
    await shows(page, 'Maps', QUESTION)
    await type(page, 'Value', '2,500')
    await shows(page, 'Maps', 'gravity is saved')
    t.equal(map.get('gravity'), 2.5)
  })
})

t.test('a slider has a field, which takes the digits and the minus of Persian', async (t) => {
  const { ada, server, open } = await openSite(t, {}, 'fa-IR')
  const aims = []
  serve(ada.lyre, defineService('heater'), { aim: (celsius) => void aims.push(celsius) })
  const target = z.number().min(-20).max(30).meta({ call: 'heater.aim' })
  typedValues(ada.lyre, { target }).set('target', 18)
  const page = await open(server.url)
  await page.locator('fieldset:enabled [type=range]').waitFor()

  for (const [index, celsius] of [21.5, -4, 21.55].entries()) {
    await type(page, 'target', celsius.toLocaleString('fa-IR'))
    await eventually('the heater has it', () => aims.length > index)
  }
  t.strictSame(aims, [21.5, -4, 21.55])

  await type(page, 'target', '۳۱')
  const field = page.getByRole('textbox', { name: 'target' })
  t.equal(await field.evaluate((input) => input.validationMessage), 'Enter -20 to 30.')
})
