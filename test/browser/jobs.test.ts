/** The failed jobs of a queue, on a phone. */

import t from 'tap'
import { defineQueue, hostQueue, useQueue, work } from '../../src/libraries/jobs/index.ts'
import { servers } from '../../src/libraries/services/index.ts'
import { barriersOf } from '../support/barriers.ts'
import { openSite, shows } from '../support/browser.ts'
import { newFolder } from '../support/folders.ts'
import { createNodes } from '../support/nodes.ts'

const MARKUP = '<img src=x onerror=alert(1)>'
const picks = defineQueue('picks')

/** The jobs have the ids 1 to `count`. */
async function openWarehouse(t, count, { failureCount = 1, ...options } = {}) {
  const { host, server, open, beaconPort } = await openSite(t, options)
  const [{ lyre }] = await createNodes(t, ['office'], { beaconPort, state: newFolder(t) })
  lyre.on('warning', () => {})
  await hostQueue(lyre, picks, { attemptsMax: 1 })
  await work(lyre, picks, ({ bin }, { attempt }) => {
    if (attempt <= failureCount)
      throw new Error(bin % 4 === 0 ? `${MARKUP} is locked` : `bin ${bin} is empty`)
    return { picked: bin }
  })

  const queue = useQueue(lyre, picks)
  const ids = Array.from({ length: count }, (_, index) => String(index + 1))
  // The data makes the host answer in several pages.
  const jobOf = (id) => ({ bin: Number(id), note: 'x'.repeat(10_000) })
  await Promise.all(ids.map((id) => queue.add(jobOf(id), { id })))
  await Promise.allSettled(ids.map((id) => queue.result(id)))

  const page = await open(server.url)
  await page.setViewportSize({ width: 360, height: 740 })
  const button = (name) => page.getByRole('button', { name, exact: true })
  return { host, lyre, queue, page, button }
}

t.test('staff handle 84 failed jobs', async (t) => {
  const { host, queue, page, button } = await openWarehouse(t, 84)
  const countOf = async (state) => (await queue.list({ state })).length

  await t.test("the host's card has no methods for workers", async (t) => {
    await button('picks.add').waitFor()
    const chips = await page.locator('.card .chips li').allTextContents()
    const count = chips.reduce((sum, text) => sum + (Number.parseInt(text, 10) || 1), 0)
    t.equal(count, servers(host.lyre)[0].methods.picks.length)
  })

  await t.test('the problem leads to a table of all of them, with their errors', async (t) => {
    await button('Failed jobs').click()
    await shows(page, 'Jobs', /84 failed.*1\{"bin":1,.*bin 1 is empty/)
    await button('Show more (74)').click()
    await shows(page, 'Jobs', `${MARKUP} is locked`)
    t.equal(await page.getByRole('row').count(), 84)
    t.equal(await page.locator('.operations img').count(), 0)
    t.same(await barriersOf(page), [])
  })

  await t.test('one is retried, and one is discarded after a question', async (t) => {
    await button('Retry 17').click()
    await shows(page, 'Jobs', /83 failed.*Retried 1 job\.The job 17 is done: .*picked.*17/s)
    await t.resolves(queue.result('17'))

    page.once('dialog', (dialog) => dialog.dismiss())
    await button('Discard 18').click()
    page.once('dialog', (dialog) => dialog.accept())
    await button('Discard 19').click()
    await shows(page, 'Jobs', /82 failed.*Discarded 1 job\./)
    t.strictSame(
      (await queue.list({ state: 'discarded' })).map(({ id }) => id),
      ['19'],
    )
  })

  await t.test('those with one error are discarded, and all others retried', async (t) => {
    await page.getByRole('searchbox', { name: 'Find a job' }).fill('locked')
    page.once('dialog', (dialog) => dialog.accept())
    await button('Discard these 21').click()
    await shows(page, 'Jobs', 'Discarded 21 jobs.')
    await page.getByRole('searchbox', { name: 'Find a job' }).fill('')
    await button('Retry all 61').click()
    await shows(page, 'Jobs', /No failed job.*Retried 61 jobs\./)
    t.strictSame([await countOf('failed'), await countOf('discarded')], [0, 22])
  })
})

t.test(
  'a job that fails again is back in the table, and its outcome outlives its host',
  async (t) => {
    const { lyre, page, button } = await openWarehouse(t, 1, { failureCount: 2 })
    await button('Failed jobs').click()
    await button('Retry 1').click()
    await shows(page, 'Jobs', 'attempt 2 on office')
    await lyre.stop()
    const outcome = /picks on office.*Retried 1 job.*The job 1 .* has failed: bin 1 is empty/
    await t.resolves(shows(page, 'Outcomes', outcome))
  },
)

t.test('a page that only shows has the problem, and no jobs', async (t) => {
  const { page, button } = await openWarehouse(t, 2, { readOnly: true })
  await button('Failed jobs').click()
  await shows(page, 'Jobs', /2 failed jobs.*This page only shows/)
  t.equal(await page.getByRole('row').count(), 0)
})
