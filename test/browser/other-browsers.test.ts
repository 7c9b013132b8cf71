/**
 * The page and /lyre.js in Firefox and WebKit. The other files of this folder test the details, in
 * Chromium.
 */

import t from 'tap'
import { text } from '../../src/index.ts'
import { defineService, serve, use } from '../../src/libraries/services/index.ts'
import { serveWeb } from '../../web/server/index.ts'
import { serveOverWeakLink } from '../support/cut-reload.ts'
import { driveBrowser, ENTER } from '../support/driven-tab.ts'
import { createNodes } from '../support/nodes.ts'
import { OTHER_BROWSERS } from '../support/other-browsers.ts'

/** Firefox drops some kinds of request of a closing tab only now and then. */
const CLOSINGS = 4
const OWN_PAGE = `<!doctype html>
  <output></output>
  <script type="module">
    import { defineService, join, serve, use } from '/lyre.js'
    const lyre = await join({ name: 'own', groups: ['HALL'] })
    serve(lyre, defineService('bell'), { ring: () => 'ding' })
    document.querySelector('output').textContent = await use(lyre, defineService('lamp'), { findMs: 60_000 }).dim(3)
  </script>`
const app = t.testdir({ 'index.html': OWN_PAGE })

for (const [name, browser] of Object.entries(OTHER_BROWSERS)) {
  t.test(`in ${name}`, async (t) => {
    const open = await driveBrowser(t, browser)
    const [host, ada] = await createNodes(t, ['host', 'ada'])
    ada.lyre.join('CHAT')
    serve(ada.lyre, defineService('lamp'), { dim: (level) => `dimmed to ${level}` })
    const server = await serveWeb(host.lyre, { port: 0 })
    const page = await open(server.url)
    await page.resize(1280, 800)

    await t.test('the page shows the network', async (t) => {
      await t.resolves(page.find('h1', '2 nodes on this network'))
      await t.resolves(page.find('[aria-label=Cards] li', 'lamp.dim'))
      await page.click('nav button', 'Graph')
      for (const side of ['Nodes', 'Chat']) await page.click('.folds button', side)
      await t.resolves(page.find('[aria-label=Nodes]', 'ada CHAT'))
      await t.resolves(page.drawn('[aria-label=Graph] canvas'))
    })

    await t.test('the page has a table of values, and plots one', async (t) => {
      ada.lyre.set('temperature', 21.5)
      await page.click('nav button', 'Values')
      await t.resolves(page.find('[aria-label="All values"] tr', '21.5'))
      await page.click('[aria-label="Plot temperature"]')
      ada.lyre.set('temperature', 23)
      await t.resolves(page.find('[aria-label="All values"] tr', '23'))
      await t.resolves(page.find('[aria-label="Nodes in the plot"]', 'ada'))
      await t.resolves(page.drawn('[aria-label="Plot of temperature"] canvas'))
    })

    await t.test('the page calls a method', async (t) => {
      await page.click('nav button', 'Operate')
      await page.type('[aria-label="Argument 1"]', `7${ENTER}`)
      await t.resolves(page.find('[aria-label=Calls]', 'dimmed to 7'))
    })

    await t.test('the page chats', async (t) => {
      await page.type('[aria-label="Your name"]', `bob${ENTER}`)
      await ada.next('join', 'bob')
      await page.type('[aria-label=Message]', `soup?${ENTER}`)
      t.equal(text((await ada.next('shout', 'bob')).content), 'soup?')
      ada.lyre.shout('CHAT', '<b>yes</b>, Grüße')
      await t.resolves(page.find('[aria-label=Chat]', '<b>yes</b>, Grüße'))
      await page.close()
      t.match(await ada.next('exit', 'bob'), { cause: 'goodbye' })
    })

    await t.test('a closed tab exits at once', async (t) => {
      for (let count = 0; count < CLOSINGS; count++) {
        const tab = await open(`${server.url}?chat`)
        await tab.type('[aria-label="Your name"]', `tab${count}${ENTER}`)
        await ada.next('join', `tab${count}`)
        await tab.close()
        t.match(await ada.next('exit', `tab${count}`), { cause: 'goodbye' })
      }
    })

    await t.test(
      "a page of one's own calls and serves, also after a reload and a restart of the server",
      async (t) => {
        const options = { app, token: 'x'.repeat(16) }
        const first = await serveWeb(host.lyre, { ...options, port: 0 })
        const own = await open(first.joinUrl)
        const takesPart = async (when: string) => {
          t.match(await ada.next('join', 'own'), { group: 'HALL' }, when)
          await own.find('output', 'dimmed to 3')
          t.equal(
            await use(ada.lyre, defineService('bell'), { findMs: 60_000 }).ring(),
            'ding',
            when,
          )
        }
        await takesPart('at first')
        await own.reload()
        await takesPart('after a reload')
        await first.close()
        await serveWeb(host.lyre, { ...options, port: first.port })
        await takesPart('after a restart')
      },
    )

    await t.test('a page finishes a reload that is cut off', async (t) => {
      const { url, deployAndCut } = await serveOverWeakLink(t)
      const tablet = await open(url)
      await tablet.find('output', 'version 1')
      // WebKit has only private windows while a driver controls it.
      deployAndCut({ hasCache: name !== 'WebKit' })
      await t.resolves(tablet.find('output', 'version 2 at ?room=1 is styled'))
    })
  })
}
