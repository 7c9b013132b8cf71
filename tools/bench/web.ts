/** Measures the page in Chromium while 200 nodes enter and talk: `npm run bench -- web [PATH OF CHROMIUM]`. */

import { createLyre } from 'lyre'
import { serveWeb } from 'lyre/web'
import { chromium } from 'playwright-core'

const NODES = 200
const ROUNDS = 5
const GROUPS = ['A', 'B', 'C', 'D', 'E']
const COUNT_FRAMES = `new Promise((resolve) => {
  const endAt = performance.now() + 2000
  const count = (frames) => performance.now() < endAt ? requestAnimationFrame(() => count(frames + 1)) : resolve(frames / 2)
  count(0)
})`

// The page cannot tell whether its peers know each other, and a full mesh would take the processor from the browser.
const network = { interface: '127.0.0.1', beacon: false }
const host = createLyre(network)
for (const group of GROUPS) host.join(group)
await host.start()
const { url } = await serveWeb(host, { port: 0 })
const browser = await chromium.launch({ executablePath: process.argv[2] ?? '/usr/bin/chromium' })
const page = await browser.newPage({ viewport: { width: 1440, height: 900 } })
await page.goto(url)
const nodes = Array.from({ length: NODES }, () => createLyre({ ...network, seeds: host.endpoint }))
for (const [index, node] of nodes.entries()) {
  node.join(GROUPS[index % GROUPS.length]!)
  await node.start()
}
await host.waitForPeers(NODES, { timeoutMs: 60_000 })
let count = 0
const talking = setInterval(
  () => nodes[count % NODES]!.shout(GROUPS[count++ % GROUPS.length]!, 'hello'),
  20,
)
const rates: number[] = []
for (let round = 0; round < ROUNDS; round++) rates.push(await page.evaluate(COUNT_FRAMES))
console.log(
  `frames a second: ${rates.toSorted((a, b) => a - b)[ROUNDS >> 1]} (${rates.join(', ')})`,
)
clearInterval(talking)
await browser.close()
await Promise.all([host, ...nodes].map((node) => node.stop()))
