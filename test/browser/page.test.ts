/** The page in a real browser. */

import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import t from 'tap'
import { text } from '../../src/index.ts'
import { defineService, serve } from '../../src/libraries/services/index.ts'
import { barriersOf } from '../support/barriers.ts'
import { openBrowser, openSite, shows, type, unfolded } from '../support/browser.ts'
import { run, startCommand } from '../support/command.ts'
import { eventually } from '../support/heard.ts'
import { createNode } from '../support/nodes.ts'

const PHONE = { width: 320, height: 640 }

t.test('a node appears, stops answering, recovers and vanishes', async (t) => {
  const { server, flags, open } = await openSite(t)
  const page = await open(unfolded(server.url))
  const lamp = startCommand(t, ['pipe', '--name', 'lamp', '--group', 'HALL', ...flags])
  await shows(page, 'Nodes', 'lamp HALL')
  lamp.process.kill('SIGSTOP')
  await shows(page, 'Nodes', 'lamp not answering')
  lamp.process.kill('SIGCONT')
  await shows(page, 'Nodes', 'lamp HALL')
  lamp.end()
  await shows(page, 'Events', 'lamp left')
  await page.getByRole('button', { name: 'lamp' }).waitFor({ state: 'detached' })
  t.equal(await page.locator('h1').textContent(), '2 nodes on this network')
})

t.test('the heading begins with the name of the project', async (t) => {
  const { server, open } = await openSite(t, { projectName: 'greenhouse' })
  const page = await open(server.url)
  await t.resolves(page.getByRole('heading', { name: 'greenhouse · 2 nodes' }).waitFor())
})

t.test('a keyboard reaches the details of a node, and a group filters the list', async (t) => {
  const { ada, server, open } = await openSite(t)
  ada.lyre.join('HALL')
  ada.lyre.set('temperature', 21.5)
  serve(ada.lyre, defineService('lamp'), {})
  const page = await open(unfolded(server.url))
  await shows(page, 'Nodes', 'ada HALL')
  for (const key of [...Array(12).fill('Tab'), 'ArrowDown', 'ArrowUp', 'Enter'])
    await page.keyboard.press(key)
  await shows(page, 'Details', /temperature21.5.*lamp.*HALL.*tcp:.*Round trip.*Queueempty/)
  t.same(await barriersOf(page), [])
  await page.keyboard.press('Escape')
  t.equal(await page.locator('button:focus').textContent(), 'ada HALL')
  await page.getByRole('button', { name: 'HALL 1' }).click()
  await shows(page, 'Nodes', /^In HALLada HALL$/)
})

t.test('two tabs chat with a terminal, and a closed tab leaves', async (t) => {
  const { ada, server, flags, open } = await openSite(t)
  const terminal = startCommand(t, ['chat', '--name', 'carol', ...flags])
  const bob = await open(unfolded(server.url))
  const eve = await open(unfolded(server.url))
  for (const [name, page] of Object.entries({ bob, eve })) {
    await type(page, 'Your name', name)
    await terminal.next(`${name} joins CHAT`)
  }
  terminal.type('soup?')
  for (const page of [bob, eve]) await shows(page, 'Chat', /carol.*soup\?/)
  await type(bob, 'Message', 'yes, please')
  t.match(await terminal.next('yes, please'), 'bob')
  await bob.getByRole('button', { name: /^eve/ }).click()
  await bob.getByRole('button', { name: 'Write to it' }).click()
  await type(bob, 'Message', 'psst')
  await shows(eve, 'Chat', /only to you.*psst/)
  await eve.close({ runBeforeUnload: true })
  t.match(await ada.next('exit', 'eve'), { cause: 'goodbye' })
})

t.test('markup of a peer stays text, and each view is accessible', async (t) => {
  const { host, server, beaconPort, open } = await openSite(t)
  const markup = `<img src=x onerror=alert(1)></script>"'${'W'.repeat(150)}\u202e`
  host.lyre.join('CHAT')
  const page = await open(unfolded(server.url))
  await type(page, 'Your name', 'bob')

  const { lyre } = createNode(t, { beaconPort, name: markup, headers: { [markup]: markup } })
  lyre.join(markup)
  lyre.set(markup, markup)
  await lyre.start()
  await lyre.waitForPeers(2, { group: 'CHAT' })
  lyre.shout('CHAT', markup)

  await page.locator('.nodes button', { hasText: '<img' }).click()
  for (const region of ['Chat', 'Events', 'Details']) await shows(page, region, markup.slice(0, -1))
  t.equal(await page.locator('main img').count(), 0)
  t.notMatch(await page.locator('main').textContent(), '\u202e')

  await page.emulateMedia({ colorScheme: 'dark' })
  t.same(await barriersOf(page), [], 'dark')

  await page.emulateMedia({ colorScheme: 'light' })
  await page.setViewportSize(PHONE)
  for (const name of ['Graph', 'Nodes', 'Events', 'Chat']) {
    await page.getByRole('navigation').getByRole('button', { name: 'More' }).click()
    await page.getByRole('navigation').getByRole('button', { name }).click()
    await shows(page, name, '<img')
    t.same(await barriersOf(page), [], `${name} on a phone`)
  }
})

t.test(
  'a phone that scans the code is in the chat, and one without the token is not',
  async (t) => {
    // The server takes this spelling of loopback for an address in a LAN.
    const { ada, server, open } = await openSite(t, { host: '127.1' })
    const stranger = await open(server.url.replace(/#.*/, ''))
    await stranger.getByText('this link is incomplete').waitFor()
    const page = await open(unfolded(server.url))
    await page.getByRole('button', { name: 'Add a phone' }).click()
    const path = join(t.testdir(), 'code.png')
    await page.getByRole('img', { name: 'QR code' }).screenshot({ path })
    const scanned = execFileSync('zbarimg', ['--quiet', '--raw', '--nodbus', path], {
      encoding: 'utf8',
    })
    const phone = await (await openBrowser(t)).open(scanned.trim())
    await phone.setViewportSize(PHONE)
    await type(phone, 'Your name', 'bob')
    t.match(await ada.next('join', 'bob'), { group: 'CHAT' })
  },
)

t.test('the example page talks with a node', async (t) => {
  const { ada, server, open } = await openSite(t, { app: 'examples/page.html' })
  ada.lyre.join('CHAT')
  const page = await open(server.joinUrl)
  await page.getByText('ada is here').waitFor()
  await type(page, 'Message', 'hello')
  t.equal(text((await ada.next('shout', 'my page')).content), 'hello')
})

t.test('a failed run can be stepped through from its repro file', async (t) => {
  const plan = '--seed 3 --nodes 12 --minutes 2 --faults partition,crash,pause --calm 1ms --json'
  const { lines } = await run(t, 'sim', ...plan.split(' '), '--repro', t.testdir())
  const { repro, finding } = JSON.parse(lines.at(-1))
  const replay = startCommand(t, ['sim', 'replay', repro, '--web', '--listen', '0', '--json'])
  const page = await (await openBrowser(t)).open(JSON.parse(await replay.next('"web"')).url)
  t.match(JSON.parse(await replay.next('"verdict"')), { same: true })
  await page.getByRole('button', { name: 'Go to the failure' }).click()
  await shows(page, 'Events', `Only ${finding.node}`)
  await shows(page, 'Details', 'Its peers')
  await shows(page, 'Cause of the failure', finding.chain[0].text)
  const events = page.locator('.events li')
  const [last, before] = await events.allTextContents()
  await page.getByRole('button', { name: 'Previous event' }).click()
  await events.first().filter({ hasText: before }).waitFor()
  await page.getByRole('button', { name: 'Next event' }).click()
  await events.first().filter({ hasText: last }).waitFor()
  t.same(await barriersOf(page), [])
  replay.process.kill('SIGINT')
  t.equal(await replay.exited, 1)
})

/** Each node takes itself for alone as soon as it misses one peer. */
const SPLIT = `import { scenario } from 'lyre/sim'
export default scenario(({ program, always }) => {
  let isSplit = false
  const main = ({ lyre }) => void lyre.on('exit', () => { isSplit = true })
  program('store', main)
  program('till', main, { count: 4 })
  always('nobody is lost', () => !isSplit)
}, { faults: 'partition=halves' })`

/** How many colours of sides the map has. */
function sideColoursOf(canvas) {
  const { data } = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height)
  const counts = new Map()
  for (let at = 0; at < data.length; at += 4) {
    const colour = `#${((data[at] << 16) | (data[at + 1] << 8) | data[at + 2]).toString(16)}`
    counts.set(colour, (counts.get(colour) ?? 0) + 1)
  }
  const style = getComputedStyle(canvas)
  return [0, 1, 2].filter((side) => counts.get(style.getPropertyValue(`--side-${side}`)) > 500)
    .length
}

/** Opens the replay of a scenario at its failure. */
async function replayFailure(t, source) {
  const folder = t.testdir({ 'scenario.mjs': source })
  const file = join(folder, 'scenario.mjs')
  const { lines } = await run(t, 'sim', file, '--seeds', '1..4', '--json', '--repro', folder)
  const { repro } = lines.map((line) => JSON.parse(line)).find((line) => line.repro)
  const replay = startCommand(t, ['sim', 'replay', repro, '--web', '--listen', '0', '--json'])
  const page = await (await openBrowser(t)).open(JSON.parse(await replay.next('"web"')).url)
  await page.getByRole('button', { name: 'Go to the failure' }).click()
  return page
}

t.test('a failed scenario shows its check, its fault and the sides of a partition', async (t) => {
  const page = await replayFailure(t, SPLIT)
  await shows(page, 'Timeline', /Check “nobody is lost” failed at \d\d:\d\d.*a partition/)
  await shows(page, 'Events', 'The check “nobody is lost” fails')
  await shows(page, 'Nodes', 'till-4')
  const map = page.locator('canvas').first()
  await eventually('each side has a colour', async () => (await map.evaluate(sideColoursOf)) === 2)
  t.same(await barriersOf(page), [])
  await page.setViewportSize(PHONE)
  t.same(await barriersOf(page), [], 'on a phone')
})

const UPLOAD = `import { scenario } from 'lyre/sim'
export default scenario(({ program, always }) => {
  let hasFailed = false
  const upload = async () => { hasFailed = (await fetch('https://cloud.example')).status === 503 }
  const main = ({ lyre }) => lyre.every(1_000, () => upload().catch(() => {}))
  program('gateway', main, { fetch: { 'https://cloud.example': () => new Response() } })
  always('each upload works', () => !hasFailed)
}, { faults: 'fetch=503' })`

t.test('a replay shows a fault of HTTP while it lasts', async (t) => {
  const page = await replayFailure(t, UPLOAD)
  const faults = page.locator('.map .faults', { hasText: /servers answer gateway with status 503/ })
  await t.resolves(faults.waitFor())
})

const UNSYNCED = `import { scenario } from 'lyre/sim'
export default scenario(({ program, always }) => {
  program('till', async ({ lyre, disk }) => {
    JSON.parse(await disk.readFile('total.json', 'utf8').catch(() => '0'))
    void lyre.every(1_000, () => disk.writeFile('total.json', '{ "total": 17 }'))
  })
  always('nothing', () => true)
}, { faults: 'crash=power' })`

t.test('a replay shows the line that failed, the unsynced file, and the power cut', async (t) => {
  const page = await replayFailure(t, UNSYNCED)
  const cause = /scenario\.mjs:4:.*when till lost power.*total\.json .*not synced/s
  await shows(page, 'Cause of the failure', cause)
  await shows(page, 'Events', 'till loses power')
  t.notMatch(await page.locator('.events').textContent(), 'crashes')
  await page.setViewportSize(PHONE)
  t.same(await barriersOf(page), [])
})
