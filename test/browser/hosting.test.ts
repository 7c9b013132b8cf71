/** The page and pages of the user in a real browser: behind a real nginx, and with HTTPS. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import t from 'tap'
import { text } from '../../src/index.ts'
import { serveWeb } from '../../web/server/index.ts'
import { LAN_NAME, openSite, shows, type } from '../support/browser.ts'
import { makeCertificate } from '../support/certificates.ts'
import { eventually } from '../support/heard.ts'

/** Debian keeps it outside the PATH of users. */
const NGINX = existsSync('/usr/sbin/nginx') ? '/usr/sbin/nginx' : 'nginx'

const folder = t.testdir({
  users: 'ada:{PLAIN}test\n',
  app: { 'index.html': readFileSync('examples/page.html'), 'empty.html': '' },
})
const app = join(folder, 'app')
const files = makeCertificate(folder, 'site', `DNS:${LAN_NAME}`)
const site = await openSite(t)
const { host, ada, open } = site
ada.lyre.join('CHAT')

async function freeTcpPort() {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address()
  await once(server.close(), 'close')
  return port
}

/** Runs nginx with one `server` until the test ends. */
async function startNginx(t, server) {
  const kinds = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']
  const temporary = kinds.map((kind) => `${kind}_temp_path ${kind};`).join('')
  const conf = `daemon off; master_process off; pid pid; events {}
    http { access_log off; ${temporary} server { ${server} } }`
  writeFileSync(join(folder, 'conf'), conf)
  const nginx = spawn(NGINX, ['-p', folder, '-e', 'log', '-c', 'conf'], { stdio: 'inherit' })
  t.teardown(() => nginx.kill() && once(nginx, 'exit'))
  await eventually('nginx listens', () => existsSync(join(folder, 'pid')))
}

/** Opens a tab for one test. */
async function visit(t, url) {
  const page = await open(url)
  t.teardown(() => page.close())
  return page
}

t.test('behind nginx', async (t) => {
  const port = await freeTcpPort()
  const origin = `http://${LAN_NAME}:${port}`
  const one = await serveWeb(host.lyre, { port: 0, app, aliases: [`${origin}/one/`] })
  const two = await serveWeb(host.lyre, { port: 0, app, aliases: [LAN_NAME] })
  const to = ({ port }) => `proxy_pass http://127.0.0.1:${port}/;`
  await startNginx(
    t,
    `listen 127.0.0.1:${port};
    location /one/ { ${to(one)} }
    location /two { ${to(two)} proxy_set_header Host $host; auth_basic lyre; auth_basic_user_file users; }
    location /open/ { ${to(site.server)} }`,
  )

  t.test('the link of a server leads to its page, which has the same link', async (t) => {
    const page = await visit(t, one.url)
    await shows(page, 'Overview', 'ada')
    await page.getByRole('button', { name: 'Add a phone' }).click()
    t.equal(await page.locator('dialog code').textContent(), one.joinUrl)
  })

  t.test('a password and a path without its last slash do no harm', async (t) => {
    const url = `${origin}/two?chat${new URL(two.url).hash}`
    const page = await site.context.newPage()
    t.teardown(() => page.close())
    await page.goto(url.replace('//', '//ada:test@'), { waitUntil: 'commit' })
    await type(page, 'Your name', 'bob')
    await ada.next('join', 'bob')
    await page.getByRole('button', { name: 'Add a phone' }).click()
    t.match(await page.locator('dialog').textContent(), `--alias ${origin}/two/`)
    await page.close({ runBeforeUnload: true })
    t.match(await ada.next('exit', 'bob'), { cause: 'goodbye' })
  })

  t.test('the example works below a path, with the token of its own server', async (t) => {
    const page = await visit(t, `${origin}/one/app`)
    await page.getByText('ada is here').waitFor()
    await type(page, 'Message', 'hello')
    t.equal(text((await ada.next('shout', 'my page')).content), 'hello')
  })

  t.test('a message that is too large for the proxy fails alone', async (t) => {
    const page = await visit(t, `${origin}/one/app/empty.html`)
    const results = await page.evaluate(`import('../lyre.js').then(async ({ join }) => {
      const lyre = await join({ name: 'large' })
      await lyre.waitForPeers(1, { group: 'CHAT' })
      const sent = ['a', new Uint8Array(1e6), 'b'].map((content) => lyre.whisper('ada', content))
      return Promise.all(sent.map((promise) => promise.catch(String)))
    })`)
    t.match(results, [1, /^UsageError: .*client_max_body_size/, 1])
    for (const sent of 'ab') t.equal(text((await ada.next('whisper', 'large')).content), sent)
  })

  t.test('a server without a token stays closed, and its page says what to do', async (t) => {
    const page = await visit(t, `${origin}/open/`)
    await t.resolves(page.getByRole('alert').filter({ hasText: '--alias URL' }).waitFor())
  })
})

t.test('error pages and login pages of a proxy only interrupt a tab', async (t) => {
  const server = await serveWeb(host.lyre, { port: 0, app })
  const page = await visit(t, `${server.url}app/empty.html`)
  await page.addInitScript('delete globalThis.SharedWorker')
  await page.reload()
  for (const [path, statuses] of Object.entries({ events: [403], post: [404, 200] })) {
    await page.route(`**/lyre/${path}`, (route) => {
      const status = statuses.shift()
      return status ? route.fulfill({ status, body: '<html>' }) : route.continue()
    })
  }
  const name = page.evaluate(
    `import('/lyre.js').then(async ({ join }) => (await join({ name: 'eve' })).name)`,
  )
  t.equal(await name, 'eve')
})

t.test('a closed tab exits if only its beacon or only its fetch arrives', async (t) => {
  const server = await serveWeb(host.lyre, { port: 0, app })
  for (const lost of ['navigator.sendBeacon', 'window.fetch']) {
    const page = await open(`${server.url}app/empty.html`)
    await page.evaluate(
      `import('/lyre.js').then(({ join }) => join({ name: '${lost}' })).then(() => {})`,
    )
    await ada.next('enter', lost)
    await page.evaluate(`void (${lost} = async () => {})`)
    await page.close({ runBeforeUnload: true })
    t.match(await ada.next('exit', lost), { cause: 'goodbye' }, lost)
  }
})

t.test('a new link works in an open tab, and other fragments load nothing', async (t) => {
  const first = await serveWeb(host.lyre, { port: 0, app, token: 'a'.repeat(16) })
  const page = await visit(t, first.joinUrl)
  await page.getByText('ada is here').waitFor()
  await page.evaluate(`location.hash = '#part'`)
  await first.close()
  await ada.next('exit', 'my page')
  t.equal(await page.evaluate(`performance.getEntriesByType('navigation')[0].type`), 'navigate')
  const second = await serveWeb(host.lyre, { port: first.port, app, token: 'b'.repeat(16) })
  await page.goto(second.joinUrl)
  const isBack = () => ada.lyre.peersByName('my page').length === 1
  await eventually('the tab is a peer again', isBack)
})

t.test('a page of the user runs WebAssembly, styles and workers, but no markup', async (t) => {
  const server = await serveWeb(host.lyre, { port: 0, app })
  writeFileSync(join(app, 'empty.wasm'), Uint8Array.of(0, 97, 115, 109, 1, 0, 0, 0))
  writeFileSync(
    join(app, 'library.html'),
    `<body><script type="module">
      const blocked = new Set()
      addEventListener('securitypolicyviolation', (event) => blocked.add(event.effectiveDirective))
      const next = (target, type) => new Promise((resolve) => target.addEventListener(type, resolve))
      await WebAssembly.instantiateStreaming(fetch('empty.wasm'))
      await next(new Worker(URL.createObjectURL(new Blob(['postMessage(1)']))), 'message')
      await next(new Audio(URL.createObjectURL(new Blob(['no sound']))), 'error')
      document.body.innerHTML = '<style>body { display: flex }</style><img src="x" onerror="hacked = 1">'
      await next(window, 'securitypolicyviolation')
      document.body.textContent = [getComputedStyle(document.body).display, ...blocked, window.hacked]
    </script>`,
  )
  // open() would take a blob for another server.
  const page = await site.context.newPage()
  await page.goto(`${server.url}app/library.html`)
  t.equal(await page.getByText(',').textContent(), 'flex,script-src-attr,')
})

t.test('a browser that begins with http:// joins by HTTPS', async (t) => {
  const server = await serveWeb(host.lyre, { port: 0, ...files })
  const page = await site.context.browser().newPage({ ignoreHTTPSErrors: true })
  t.teardown(() => page.close())
  await page.goto(server.joinUrl.replace('https:', 'http:'))
  await type(page, 'Your name', 'phone')
  await ada.next('join', 'phone')
  t.equal(page.url(), server.joinUrl)
})
