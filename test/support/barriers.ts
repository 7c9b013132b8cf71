/** Checks the accessibility of a page in Chromium. */

import axe from 'axe-core'
import type { Page } from 'playwright-core'

/** What axe finds, and whether the page is wider than its window. */
export async function barriersOf(page: Page): Promise<string[]> {
  await page.evaluate(axe.source)
  const { violations } = await page.evaluate<axe.AxeResults>('axe.run({ preload: false })')
  const isTooWide = await page.evaluate('document.documentElement.scrollWidth > innerWidth')
  return [
    ...violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`),
    ...(isTooWide ? ['too wide'] : []),
  ]
}
