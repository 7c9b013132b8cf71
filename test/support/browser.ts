/**
 * A real Chromium, and a node that serves pages to it. `LYRE_CHROMIUM` names a browser that is not
 * on the PATH.
 */

import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { chromium, type Page } from 'playwright-core'
import type { Test } from 'tap'
import { serveWeb, type WebOptions } from '../../web/server/index.ts'
import { createNodes, freePort } from './nodes.ts'

/** A name of loopback that browsers treat like an address in a LAN: it is no secure context. */
export const LAN_NAME = 'lyre.test'

/**
 * Starts a browser for one test. Errors of its pages, and requests to other servers, fail the test.
 */
export async function openBrowser(t: Test, locale = 'en-US') {
  const { PATH = '', LYRE_CHROMIUM } = process.env
  const executablePath =
    LYRE_CHROMIUM ??
    PATH.split(delimiter)
      .map((folder) => join(folder, 'chromium'))
      .find(existsSync)
  if (executablePath === undefined)
    throw new Error('these tests need chromium: apt-get install chromium')

  const rules = `MAP ${LAN_NAME} 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1`
  const browser = await chromium.launch({
    executablePath,
    args: [`--host-resolver-rules=${rules}`, '--no-proxy-server'],
  })
  t.teardown(() => browser.close())

  const context = await browser.newContext({ viewport: { width: 1280, height: 800 }, locale })
  context.setDefaultTimeout(60_000)
  // tsx wraps the functions that tests pass to a page in this call.
  await context.addInitScript('globalThis.__name = (named) => named')

  const open = async (url: string): Promise<Page> => {
    const page = await context.newPage()
    page.on('pageerror', (error) => t.error(error))
    page.on(
      'request',
      (request) => request.url().startsWith(new URL(url).origin) || t.fail(request.url()),
    )
    await page.goto(url)
    return page
  }

  return { context, open }
}

/** The nodes `host` and `ada`, the server of `host`, and a browser. */
export async function openSite(t: Test, options: WebOptions = {}, locale?: string) {
  const beaconPort = await freePort()
  const [host, ada] = await createNodes(t, ['host', 'ada'], { beaconPort })
  const server = await serveWeb(host.lyre, { port: 0, ...options })
  const flags = ['--interface', '127.0.0.1', '--port', String(beaconPort)]
  return { host, ada, server, beaconPort, flags, ...(await openBrowser(t, locale)) }
}

/** The link to the map with all side panes unfolded. */
export function unfolded(url: string): string {
  return `${url}${url.includes('#') ? '&' : '#'}view=map&open=nodes+events+chat`
}

/** Waits until a region of the page shows a text. */
export function shows(page: Page, name: string, text: string | RegExp): Promise<void> {
  return page.getByRole('region', { name, exact: true }).filter({ hasText: text }).waitFor()
}

/** Types a line into a field. */
export async function type(page: Page, name: string, line: string): Promise<void> {
  await page.getByRole('textbox', { name }).fill(line)
  await page.keyboard.press('Enter')
}
