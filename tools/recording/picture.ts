/**
 * Takes the picture of the README: `npm run picture` writes docs/page.png. It runs the greenhouse
 * for a minute, and opens its real page in Chromium. Arguments go to `lyre dev`.
 * `LYRE_CHROMIUM` names a browser other than Debian's. It also needs `pngquant`.
 */

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { homedir, hostname, tmpdir } from 'node:os'
import { createInterface } from 'node:readline'
import type { Readable, Writable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { chromium, type Page } from 'playwright-core'

const LYRE = fileURLToPath(new URL('../../dist/src/cli/main.js', import.meta.url))
const GREENHOUSE = fileURLToPath(new URL('../../examples/greenhouse', import.meta.url))
const FILE = fileURLToPath(new URL('../../docs/page.png', import.meta.url))
const VIEWPORT = { width: 1_360, height: 820 }
/** The time that the lines on the cards show. */
const SPAN_MS = 60_000
/** The dashboard may open long before the programs are built and started. */
const TIMEOUT_MS = 300_000
/** A further node reports it, because the greenhouse has no alarm of its own. */
const ALARM = {
  report: 'bed-flooded',
  text: 'stands in water',
  subject: 'pi-2',
  severity: 'warning',
}

async function readUrl(output: Readable): Promise<string> {
  for await (const line of createInterface({ input: output })) {
    const [url] = /http:\S+/.exec(line) ?? []
    if (url !== undefined) return url
  }
  throw new Error('the greenhouse ended before it named its page')
}

async function showOverview(page: Page): Promise<void> {
  await page.getByRole('button', { name: 'Events' }).click()
  // A click on the background takes the focus and the pointer away.
  await page.mouse.click(0, 0)
  await page.getByText('leads gardener').waitFor()
  await page.getByRole('slider', { name: 'Flow' }).waitFor()
  await page.waitForTimeout(SPAN_MS)
  await page.getByText(ALARM.text).first().waitFor()
}

/** The node ends with its input. */
function raiseAlarm(): Writable {
  const { stdin } = spawn(process.execPath, [LYRE, 'pipe', '--dev', '--name', 'float-switch'], {
    cwd: GREENHOUSE,
    stdio: ['pipe', 'ignore', 'inherit'],
  })
  stdin.write(`${JSON.stringify(ALARM)}\n`)
  return stdin
}

/** @throws Error if the page shows the name or a folder of this machine. */
async function checkAnonymous(page: Page): Promise<void> {
  const text = await page.locator('body').innerText()
  const found = [homedir(), tmpdir()].find((path) => text.includes(path))
  const isNamed = text.split(/[^\w.-]/).includes(hostname())
  if (found !== undefined || isNamed) throw new Error(`the page shows ${found ?? hostname()}`)
}

const { LYRE_CHROMIUM = '/usr/bin/chromium' } = process.env
const browser = await chromium.launch({
  executablePath: LYRE_CHROMIUM,
  args: [
    '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
    '--no-proxy-server',
    '--disable-lcd-text',
  ],
})
const demo = spawn(process.execPath, [LYRE, 'dev', '--fresh', ...process.argv.slice(2)], {
  cwd: GREENHOUSE,
  stdio: ['pipe', 'pipe', 'inherit'],
})
const exited = once(demo, 'exit')
let alarm: Writable | undefined
try {
  const url = await readUrl(demo.stdout)
  demo.stdout.resume()
  const page = await browser.newPage({ viewport: VIEWPORT, locale: 'en-GB', timezoneId: 'UTC' })
  page.setDefaultTimeout(TIMEOUT_MS)
  await page.goto(url)
  alarm = raiseAlarm()
  await showOverview(page)
  await checkAnonymous(page)
  // The picture is part of the package, whose size has a limit.
  const png = execFileSync('pngquant', ['-'], { input: await page.screenshot() })
  writeFileSync(FILE, png)
  console.log(`docs/page.png: ${png.length} bytes`)
} finally {
  alarm?.end()
  demo.kill()
  await Promise.all([exited, browser.close()])
}
