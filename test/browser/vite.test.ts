/** The first page of docs/guide/own-pages.md, with the packed package and a real Vite. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import type { Page } from 'playwright-core'
import t from 'tap'
import { defineService, serve } from '../../src/libraries/services/index.ts'
import { serveWeb } from '../../web/server/index.ts'
import { createProject, ROOT, succeed, write } from '../package/project.ts'
import { openSite } from '../support/browser.ts'
import { eventually } from '../support/heard.ts'
import { TOKEN } from '../support/web-requests.ts'

const VITE = 'node_modules/vite/bin/vite.js'
const APP = 'page/src/App.tsx'

const guide = readFileSync('docs/guide/own-pages.md', 'utf8')
const blocks = [...guide.matchAll(/^\/\/ (page\/\S+)\n(.*?)^```/gms)]
const files = Object.fromEntries(blocks.map(([, path, text]) => [path, text]))
const project = await createProject(t, 'module', {
  ...files,
  'lyre.jsonc': readFileSync('examples/starter/lyre.jsonc', 'utf8'),
  'src/shared.ts': readFileSync('examples/starter/src/shared.ts', 'utf8'),
  'page/index.html': '<div id="root"></div><script type="module" src="/src/main.tsx"></script>',
  'page/src/main.tsx': `import { StrictMode } from 'react'
    import { createRoot } from 'react-dom/client'
    import App from './App.tsx'
    createRoot(document.getElementById('root')).render(<StrictMode><App /></StrictMode>)`,
})
const folder = join(project, 'page')
symlinkSync(join(ROOT, 'node_modules/zod'), join(project, 'node_modules/zod'))
symlinkSync(join(ROOT, 'test/browser/vite/node_modules'), join(folder, 'node_modules'))

const { host, ada, server, open } = await openSite(t, { token: TOKEN })
serve(ada.lyre, defineService('heater'), { enable: (isOn) => void ada.lyre.set('enabled', isOn) })
const tabs = () => ada.lyre.peers().filter(({ name }) => name.startsWith('panel'))

async function operate(page: Page): Promise<void> {
  ada.lyre.set('enabled', true)
  for (const celsius of [21.5, 22]) {
    ada.lyre.set('temperature', celsius)
    await page.getByText(`${celsius} °C`).waitFor()
  }
  await page.getByRole('checkbox', { checked: true }).click()
  await page.getByRole('checkbox', { checked: false }).waitFor()
}

t.test('the built page shows the reading and switches the heater', async (t) => {
  await succeed(folder, process.execPath, [VITE, 'build'])
  const built = await serveWeb(host.lyre, {
    port: 0,
    token: TOKEN,
    app: join(project, 'dist/page'),
  })
  const page = await open(built.joinUrl.replace('#', 'rooms/1#'))
  await operate(page)
  t.equal(tabs().length, 1)

  await page.close()
  await eventually('the tab has left', () => tabs().length === 0)

  const refused = await page.context().browser().newPage()
  t.teardown(() => refused.close())
  await refused.goto(built.joinUrl.replace(/#.*/, ''))
  await refused.getByText('open the whole link').waitFor()
})

t.test('it works under the development server, and hot updates leave one node', async (t) => {
  write(project, { '.lyre/dev-lyre/link': server.url })
  const args = [VITE, '--host', '127.0.0.1', '--force']
  const vite = spawn(process.execPath, args, { cwd: folder, stdio: ['pipe', 'pipe', 'inherit'] })
  t.teardown(() => vite.kill() && once(vite, 'exit'))
  let output = ''
  vite.stdout.on('data', (bytes) => {
    output += stripVTControlCharacters(String(bytes))
  })
  await eventually('Vite prints a link with the token', () => output.includes(TOKEN), 120_000)

  const page = await open(/http:\S+/.exec(output)[0])
  t.teardown(() => page.close())
  await operate(page)
  const { uuid } = tabs()[0]
  write(project, { [APP]: files[APP].replace('Heater', 'Stove') })
  await page.getByText('Stove').waitFor()
  t.same(
    tabs().map((tab) => tab.uuid),
    [uuid],
    'an edited component keeps the node',
  )

  write(project, { 'page/src/lyre.ts': files['page/src/lyre.ts'].replace('panel', 'panel-2') })
  await page.waitForEvent('load')
  await operate(page)
  await eventually('one node remains', () => tabs().length === 1)
  t.equal(tabs()[0].name, 'panel-2')
})
