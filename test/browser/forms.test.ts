/** The forms that the dashboard makes from validators, on a phone. */

import t from 'tap'
import { z } from 'zod'
import { openFeed } from '../../src/libraries/feeds/index.ts'
import { openMap } from '../../src/libraries/maps/index.ts'
import { defineService, serve } from '../../src/libraries/services/index.ts'
import { barriersOf } from '../support/barriers.ts'
import { openSite, shows } from '../support/browser.ts'
import { newFolder } from '../support/folders.ts'
import { createNodes } from '../support/nodes.ts'

const keys = {
  minutes: z.int().min(1).max(120).default(60).meta({ title: 'Playing time', unit: 'min' }),
  welcome: z
    .string()
    .regex(/^Hello/)
    .default('Hello\nteam'),
  hints: z.boolean(),
  'team/*': z.object({ name: z.string(), level: z.enum(['easy', 'hard']) }),
}
const sound = z.enum(['bell', 'thunder']).meta({ title: 'Sound' })
const Speaker = defineService('speaker', {
  play: {
    arguments: z.tuple([sound, z.object({ volume: z.int().min(0).max(10), loop: z.boolean() })]),
  },
})

t.test('staff operate a room without typing JSON', async (t) => {
  const { server, open, beaconPort, ada } = await openSite(t)
  const [{ lyre }] = await createNodes(t, ['room'], { beaconPort, state: newFolder(t) })
  const map = await openMap(lyre, 'game', { keys, defaults: true, findMs: 0 })
  const calls = []
  serve(lyre, Speaker, { play: (...args) => void calls.push(args) })
  await (await openFeed(lyre, 'games')).append('The Owls have escaped')
  const page = await open(server.url)
  await page.setViewportSize({ width: 360, height: 740 })
  const button = (name) => page.getByRole('button', { name })
  const field = (name) => page.getByLabel(name, { exact: true })
  await button('Operate').click()

  await t.test('a method is called once its arguments are valid', async (t) => {
    await field('Sound').selectOption('thunder')
    await field('loop').check()
    await field('volume').fill('11')
    await button(/^Call$/).click()
    await shows(page, 'Services', 'Enter 0 to 10.')
    t.same(await barriersOf(page), [])
    await field('volume').fill('7')
    await page.keyboard.press('Enter')
    await shows(page, 'Services', 'returned nothing')
    t.strictSame(calls, [['thunder', { volume: 7, loop: true }]])
  })

  await t.test('a value that the holder refuses is not saved', async (t) => {
    await button(/^Maps/).click()
    await page.locator('summary', { hasText: 'game on' }).click()
    await shows(page, 'Maps', /Playing time 60 min.*default applies/)
    await button('Change minutes').click()
    await field('Playing time').fill('45')
    await page.keyboard.press('Enter')
    await shows(page, 'Maps', 'Playing time is saved on room.')
    await field('Playing time').fill('450')
    await page.keyboard.press('Enter')
    await shows(page, 'Maps', /Enter 1 to 120 min.*refused by room/)
    t.same(await barriersOf(page), [])
    t.equal(await button('Save anyway').count(), 0)
    t.equal(map.get('minutes'), 45)
    await button(/^Close$/).click()
  })

  await t.test('a value that only its holder can refuse is marked in the list', async (t) => {
    await button('Change welcome').click()
    await field('Value').fill('Bye')
    t.equal(await page.locator('.entry-form textarea').count(), 1, 'it still takes line breaks')
    await button('Save').click()
    await shows(page, 'Maps', /the right format.*refused by room/)
    await (await openMap(ada.lyre, 'game', { memory: true })).set('welcome', 'Bye')
    await shows(page, 'Maps', /Bye\s*A program does not allow this value/)
    t.notMatch(await page.locator('summary', { hasText: 'game on' }).innerText(), 'page')
    await button(/^Close$/).click()
  })

  await t.test('a new key gets a suggestion, or the form of its pattern', async (t) => {
    await field('Key').fill('minuts')
    await field('Value').fill('30')
    await button('Save').click()
    await shows(page, 'Maps', 'did you mean minutes?')
    await field('Key').fill('team/1')
    await field('name').fill('007')
    await field('level').selectOption('hard')
    await button('Save').click()
    await shows(page, 'Maps', 'team/1 is saved')
    t.strictSame(map.get('team/1'), { name: '007', level: 'hard' })
  })

  await t.test('a feed shows its latest entries', async (t) => {
    await button(/^Feeds/).click()
    await page.getByText('Latest entries').click()
    await shows(page, 'Feeds', 'The Owls have escaped')
    t.same(await barriersOf(page), [])
  })
})
