/**
 * Measures the page in Chromium while 200 nodes talk and change their values:
 * `npm run bench -- web [PATH OF CHROMIUM]`.
 */

import { createLyre } from 'lyre'
import { serveWeb } from 'lyre/web'
import { chromium } from 'playwright-core'

const NODES = 200
const ROUNDS = 5
const GROUPS = ['A', 'B', 'C', 'D', 'E']
/** Each node changes each of these values once a second. */
const KEYS = ['temperature', 'humidity', 'light', 'moisture', 'voltage']
const TURNS_PER_SECOND = 50
const countFrames = (meanwhile: string): string => `new Promise((resolve) => {
  const endAt = performance.now() + 2000
  const count = (frames) => {
    ${meanwhile}
    performance.now() < endAt ? requestAnimationFrame(() => count(frames + 1)) : resolve(frames / 2)
  }
  count(0)
})`

// The page cannot tell whether its peers know each other, and a full mesh would take the processor
// from the browser.
const network = { interface: '127.0.0.1', beacon: false, searchMs: 0 }
const host = createLyre(network)
for (const group of GROUPS) host.join(group)
await host.start()
const { url } = await serveWeb(host, { port: 0 })
const browser = await chromium.launch({
  executablePath: process.argv[2] ?? '/usr/bin/chromium',
  args: ['--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1', '--no-proxy-server'],
})
const page = await browser.newPage({ viewport: { width: 1440, height: 900 } })
await page.goto(`${url}#view=map&open=nodes+events+chat`)
const nodes = Array.from({ length: NODES }, (_, index) =>
  createLyre({ ...network, name: `node-${index}`, want: [], seeds: host.endpoint }),
)
for (const [index, node] of nodes.entries()) {
  node.join(GROUPS[index % GROUPS.length]!)
  await node.start()
}
await host.waitForPeers(NODES, { timeoutMs: 60_000 })
const begunAt = performance.now()
let shouts = 0
let changes = 0
// A late timer catches up, so that a busy machine does not lower the load.
const talking = setInterval(() => {
  const seconds = (performance.now() - begunAt) / 1_000
  for (; shouts < seconds * TURNS_PER_SECOND; shouts++)
    nodes[shouts % NODES]!.shout(GROUPS[shouts % GROUPS.length]!, 'hello')
  for (; changes < seconds * NODES; changes++) {
    for (const key of KEYS) nodes[changes % NODES]!.set(key, (changes % NODES) / 10 + Math.random())
  }
}, 1_000 / TURNS_PER_SECOND)

async function measure(view: string, meanwhile = ''): Promise<void> {
  const rates: number[] = []
  for (let round = 0; round < ROUNDS; round++)
    rates.push(await page.evaluate(countFrames(meanwhile)))
  const median = rates.toSorted((a, b) => a - b)[ROUNDS >> 1]
  console.log(`${view}: ${median} frames a second (${rates.join(', ')})`)
}

await measure('map')
await page.getByRole('button', { name: 'Values', exact: true }).click()
await page.getByText(`${NODES * KEYS.length} values`).waitFor()
await page.getByRole('button', { name: 'Value', exact: true }).click()
await measure('table, sorted by value')
await measure('table, while it scrolls', "document.querySelector('.rows').scrollTop = 20 * frames")
await page
  .getByRole('button', { name: /^Plot / })
  .first()
  .dispatchEvent('click')
await page.getByRole('combobox').selectOption('1 minute')
await page.locator('.chart canvas').waitFor()
await measure(`table and a plot of ${NODES} lines`)
clearInterval(talking)
await browser.close()
await Promise.all([host, ...nodes].map((node) => node.stop()))
