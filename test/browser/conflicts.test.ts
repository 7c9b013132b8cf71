/** Forms that are open while somebody else changes their key, and changes that have lost. */

import t from 'tap'
import { z } from 'zod'
import { openMap } from '../../src/libraries/maps/index.ts'
import { openSite, shows, type } from '../support/browser.ts'
import { newFolder } from '../support/folders.ts'
import { eventually } from '../support/heard.ts'
import { createNodes } from '../support/nodes.ts'

const keys = {
  greeting: z.string().default('Hello'),
  'card/*': z.object({ name: z.string(), room: z.string() }),
}
const ADA = { name: 'Ada', room: 'lab' }

t.test('a form does not undo what somebody else did', async (t) => {
  const { server, open, beaconPort } = await openSite(t)
  const [{ lyre }] = await createNodes(t, ['door'], { beaconPort, state: newFolder(t) })
  const map = await openMap(lyre, 'settings', { keys, defaults: true, findMs: 0 })
  const page = await open(server.url)
  const button = (name) => page.getByRole('button', { name, exact: true })
  const field = (name) => page.getByRole('textbox', { name, exact: true })
  const openCard = async (key) => {
    await map.set(key, ADA)
    await button(`Change ${key}`).click()
  }

  await t.test('a setting that changes during typing is replaced only on purpose', async (t) => {
    await field('greeting').fill('Welcome')
    await map.set('greeting', 'Closed')
    await shows(page, 'Settings', 'greeting Closed')
    await button('Set').click()
    const message = await field('greeting').evaluate((input) => input.validationMessage)
    t.match(message, 'changed meanwhile to Closed')
    await type(page, 'greeting', 'Open')
    await eventually('it is saved', () => map.get('greeting') === 'Open')
  })

  await button('Operate').click()
  await page.getByRole('button', { name: /^Maps/ }).click()
  await page.locator('summary', { hasText: 'settings on' }).click()

  await t.test('a deleted key stays deleted, until it is added as a new one', async (t) => {
    await openCard('card/17')
    await map.delete('card/17')
    await button('Change card/17').waitFor({ state: 'detached' })
    await type(page, 'room', 'hall')
    await shows(page, 'Maps', 'this has changed meanwhile: it was deleted')
    t.equal(map.get('card/17'), undefined)

    await button('Close').click()
    await field('Key').fill('card/17')
    await field('name').fill('Bob')
    await type(page, 'room', 'hall')
    await shows(page, 'Maps', 'card/17 is saved')
  })

  await t.test('a new key does not replace one that exists', async (t) => {
    await field('Key').fill('card/17')
    await type(page, 'name', 'Eve')
    await shows(page, 'Maps', 'this key exists already')
    t.equal(map.get('card/17').name, 'Bob')
  })

  await t.test('a changed key is saved only from its new value, and then again', async (t) => {
    await openCard('card/18')
    await field('room').fill('hall')
    await map.set('card/18', { ...ADA, room: 'vault' })
    await shows(page, 'Maps', 'room: vault')
    await button('Save').click()
    await shows(page, 'Maps', 'this has changed meanwhile')
    t.equal(map.get('card/18').room, 'vault')

    await button('Change card/18').click()
    for (const room of ['hall', 'yard']) {
      await type(page, 'room', room)
      await shows(page, 'Maps', new RegExp(`room: ${room}.*card/18 is saved`))
    }
  })

  await t.test('an expired key stays expired', async (t) => {
    await map.set('card/19', ADA, { expiresMs: 5_000 })
    await button('Change card/19').click()
    await button('Change card/19').waitFor({ state: 'detached' })
    await button('Save').click()
    await shows(page, 'Maps', 'has expired')
    t.equal(map.get('card/19'), undefined)
  })
})

t.test('a key keeps the moment at which it expires, unless that is edited', async (t) => {
  const { server, open, beaconPort } = await openSite(t)
  const [{ lyre }] = await createNodes(t, ['door'], { beaconPort, state: newFolder(t) })
  const map = await openMap(lyre, 'cards', { keys: { 'card/*': keys['card/*'] }, findMs: 0 })
  const page = await open(`${server.url}#view=operate`)
  const expires = page.getByRole('textbox', { name: 'Expires' })
  const expiresAt = () => performance.now() + map.entries('card/20')[0].expiresInMs
  const save = async (room) => {
    await type(page, 'room', room)
    await shows(page, 'Maps', new RegExp(`room: ${room}.*card/20 is saved`))
  }
  await map.set('card/20', ADA, { expiresMs: 100_000 })
  const first = expiresAt()
  await page.locator('summary', { hasText: 'cards on' }).click()
  await page.getByRole('button', { name: 'Change card/20' }).click()
  const takenSeconds = Number.parseInt(await expires.inputValue(), 10)
  await eventually(
    'the field is outdated',
    () => first - performance.now() < 1_000 * takenSeconds - 5_000,
  )
  await save('attic')
  t.ok(Math.abs(expiresAt() - first) < 3_000)

  await expires.fill('1h')
  await save('cellar')
  t.ok(expiresAt() - first > 3_000_000)
})

t.test('a value that has lost a conflict is shown, and can be settled either way', async (t) => {
  const { server, open, beaconPort } = await openSite(t)
  const options = {
    keys: { pin: z.string().meta({ format: 'password' }), 'bib/*': z.string() },
    findMs: 0,
  }
  const desks = []
  for (const name of ['jury', 'finish']) {
    const [{ lyre }] = await createNodes(t, [name], { beaconPort, state: newFolder(t) })
    const map = await openMap(lyre, 'race', options)
    await map.set('bib/7', `${'x'.repeat(300)} says ${name}`)
    await map.set('pin', `secret of ${name}`)
    await map.set('bib/8', `valid by ${name}`)
    await map.set('bib/9', `valid by ${name}`)
    if (name === 'finish') await Promise.all([map.delete('bib/8'), map.delete('bib/9')])
    await map.close()
    desks.push(lyre)
  }
  const [map] = await Promise.all(desks.map((lyre) => openMap(lyre, 'race', options)))
  await eventually('they have met', async () => (await map.conflicts()).length === 4)

  const page = await open(server.url)
  const button = (name) => page.getByRole('button', { name, exact: true })
  await button('Conflicts').first().click()
  await shows(page, 'Maps', /lost 4 changes.*lyre map get race --conflicts.*says jury.*lost · jury/)
  await shows(page, 'Maps', /bib\/8 deletedhas won · finish/)
  t.notMatch(await page.getByRole('list', { name: 'Conflicts' }).innerText(), 'secret of')

  await map.set('bib/7', 'disqualified')
  await shows(page, 'Maps', 'lost 3 changes.')
  await button('Keep the change of bib/8 by finish').click()
  await shows(page, 'Maps', /bib\/8 is deleted.*lost 2 changes/)
  await button('Take the change of bib/9 by jury').click()
  await shows(page, 'Maps', /bib\/9 is saved.*lost 1 change\./)
  t.strictSame([map.get('bib/8'), map.get('bib/9')], [undefined, 'valid by jury'])
})
