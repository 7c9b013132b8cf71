/** The view Operate on a phone, in a network whose names are full of markup. */

import { readFile, rm } from 'node:fs/promises'
import t from 'tap'
import { openFeed } from '../../src/libraries/feeds/index.ts'
import { publish } from '../../src/libraries/files/index.ts'
import { whileLeader } from '../../src/libraries/leaders/index.ts'
import { defineService, serve } from '../../src/libraries/services/index.ts'
import { serveWeb } from '../../web/server/index.ts'
import { barriersOf } from '../support/barriers.ts'
import { openSite, shows } from '../support/browser.ts'
import { startHolder } from '../support/holders.ts'

const MARKUP = '<img src=x onerror=alert(1)>'

t.test('a person operates the network', async (t) => {
  const { host, ada, server, open } = await openSite(t)
  const calls = []
  let began = () => {}
  serve(ada.lyre, defineService(MARKUP), {
    echo: (value) => calls.push(value) && MARKUP,
    hang() {
      began()
      return new Promise(() => {})
    },
  })
  host.lyre.join('G')
  const shared = t.testdir({ 'grün.html': MARKUP, 'lost.txt': 'It is deleted later.' })
  await publish(ada.lyre, 'G', [shared], { name: MARKUP })
  await (await openFeed(ada.lyre, MARKUP, { memory: true })).append(1)
  const work = ({ signal }) => new Promise((resolve) => signal.addEventListener('abort', resolve))
  void whileLeader(ada.lyre, MARKUP, work, { voters: 'none', leaseMs: 1_000 })
  const page = await open(server.url)
  await page.setViewportSize({ width: 320, height: 640 })
  await page.emulateMedia({ colorScheme: 'dark' })
  const button = (name) => page.getByRole('button', { name })

  await t.test('the details of a node lead to a call, which a double tap makes once', async (t) => {
    await button(/^More$/).click()
    await button('Nodes').click()
    await button(/^ada/).click()
    await button(`Call ${MARKUP}`).click()
    await page.getByRole('textbox', { name: 'Argument 1' }).fill('{“on”:true}')
    await button(/^Call$/).evaluate((call: HTMLElement) => [call.click(), call.click()])
    await page.locator('.result', { hasText: MARKUP }).waitFor()
    await page.getByRole('combobox', { name: 'Method' }).selectOption('hang')
    await button(/^Call$/).click()
    await button('Cancel').click()
    await shows(page, 'Services', /cancelled.*may have run/)
    t.same(calls, [{ on: true }])
  })

  await t.test('leaders and feeds are listed, and a file is downloaded', async (t) => {
    await button(/^Leaders/).click()
    await shows(page, 'Leaders', `${MARKUP}ada leads`)
    await button(/^Feeds/).click()
    await shows(page, 'Feeds', `${MARKUP} on ada`)
    await button(/^Files/).click()
    await page.locator('summary', { hasText: MARKUP }).click()
    const [download] = await Promise.all([page.waitForEvent('download'), button(/grün/).click()])
    t.equal(download.suggestedFilename(), 'grün.html')
    t.equal(await readFile(await download.path(), 'utf8'), MARKUP)
  })

  await t.test('a download that fails gets a message', async (t) => {
    await rm(`${shared}/lost.txt`)
    await button(/lost\.txt/).click()
    await t.resolves(shows(page, 'Files', /lost\.txt has failed: the download has stopped/))
  })

  await t.test('all topics pass axe, and show markup as text', async (t) => {
    await page.setViewportSize({ width: 1_280, height: 1_400 })
    await shows(page, 'Feeds', MARKUP)
    t.same(await barriersOf(page), [])
    t.equal(await page.locator('.operations img').count(), 0)
  })

  await t.test('a call that a restart of the server ends may have run', async (t) => {
    const begun = new Promise<void>((resolve) => {
      began = resolve
    })
    await button(/^Call$/).click()
    await begun
    await server.close()
    await serveWeb(host.lyre, { port: server.port })
    await t.resolves(shows(page, 'Services', 'The method may have run or not'))
  })
})

t.test(
  'a person changes a setting, after a question about its type, and deletes one',
  async (t) => {
    const { server, open, beaconPort } = await openSite(t)
    const map = await startHolder(t, beaconPort, MARKUP)
    await map.set(MARKUP, 20)

    const page = await open(server.url)
    await page.setViewportSize({ width: 320, height: 640 })
    const button = (name) => page.getByRole('button', { name })
    await button('Operate').click()
    const field = (name) => page.getByRole('textbox', { name, exact: true })
    await button(/^Maps/).click()
    await page.locator('summary', { hasText: 'on door' }).click()

    await button(`Change ${MARKUP}`).click()
    await field('Value').fill(MARKUP)
    await button('Save').click()
    await shows(page, 'Maps', 'changes its type from number to string')
    t.equal(map.get(MARKUP), 20)

    await button('Save anyway').click()
    await shows(page, 'Maps', 'is saved on door.')
    t.equal(map.get(MARKUP), MARKUP)

    await map.set('pad ', { base64: 'aGk=' })
    await button('Change pad').click()
    await field('Value').fill('{"base64":"aG8="}')
    await button('Save').click()
    await shows(page, 'Maps', /pad.* is saved on door/)
    t.strictSame([map.get('pad '), map.get('pad')], [{ base64: 'aG8=' }, undefined])

    await map.set('limit', 1, { expiresMs: 86_400_000 })
    await button('Change limit').click()
    await field('Expires').fill('')
    await field('Value').fill('2')
    await button('Save').click()
    await shows(page, 'Maps', 'would never expire')

    page.once('dialog', (dialog) => dialog.accept())
    await button('Delete limit').click()
    await shows(page, 'Maps', 'limit is deleted on door.')
    t.equal(map.get('limit'), undefined)

    t.same(await barriersOf(page), [])
    t.equal(await page.locator('.operations img').count(), 0)
  },
)
