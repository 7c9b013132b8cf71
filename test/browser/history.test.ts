/** The History view, on a phone. */

import { readFileSync, writeFileSync } from 'node:fs'
import t from 'tap'
import * as z from 'zod'
import { openFeed, saveFeed } from '../../src/libraries/feeds/index.ts'
import { barriersOf } from '../support/barriers.ts'
import { openSite, shows } from '../support/browser.ts'
import { newFolder } from '../support/folders.ts'
import { eventually } from '../support/heard.ts'
import { createNodes } from '../support/nodes.ts'
import { sheetsOf } from '../support/workbooks.ts'

/** Two rooms in June, of which the store is silent from the 11th to the 20th. */
function linesOfJune() {
  const days = Array.from({ length: 30 }, (_, index) => index + 1)
  const linesOf = (writer, digit, own) =>
    own.map((day, index) => {
      const writtenAt = new Date(2026, 5, day, 12).getTime()
      const id = `${digit.repeat(16)}-${index + 1}`
      return `${JSON.stringify({ id, writer, writtenAt, value: { humidity: 40 + day, isOpen: day > 1 || null } })}\n`
    })
  const someDays = days.filter((day) => day < 11 || day > 20)
  return [...linesOf('hall', 'a', days), ...linesOf('store', 'b', someDays)].join('')
}

t.test('staff see a month of an archive, and download it', async (t) => {
  const { server, open, beaconPort } = await openSite(t)
  const [{ lyre }] = await createNodes(t, ['logger'], { beaconPort, state: newFolder(t) })
  const page = await open(server.url)
  const button = (name) => page.getByRole('button', { name })
  await button('Overview').waitFor()
  t.equal(await button('History').count(), 0, 'the view needs a logger')

  const to = newFolder(t)
  writeFileSync(`${to}/00000001.ndjson`, linesOfJune())
  const schema = z.looseObject({ isOpen: z.unknown().meta({ title: 'Door' }) })
  void saveFeed(lyre, await openFeed(lyre, 'rooms', { schema }), { to, serve: true })
  await button('History').click()
  await page.getByLabel('First day').fill('2026-06-01')
  await page.getByLabel('Last day').fill('2026-06-30')

  await t.test('each number has a plot, in which a writer can be hidden', async (t) => {
    await shows(page, 'Plot of humidity', /by hours.*hall 41 to 70.*store/s)
    await shows(
      page,
      'What the archive has',
      /store: 20 entries from Jun 01.*, 12:00:00.*silence 11 days/,
    )
    await button(/^store/)
      .first()
      .click()
    await page
      .getByRole('button', { name: /^store/, pressed: false })
      .first()
      .waitFor()
    t.same(await barriersOf(page), [])
  })

  await t.test('a plot has its title, and the pointer takes the nearest reading', async () => {
    await page.getByRole('region', { name: 'Plot of Door' }).locator('.u-over').click()
    await shows(page, 'Plot of Door', /% of entries.*12:00.*hall 1 of 1 entry/s)
    await shows(page, 'What the archive has', 'only 29 with a number in Door')
  })

  await t.test('a plot follows a change to dark mode', async () => {
    const picture = () =>
      page
        .locator('.chart canvas')
        .first()
        .evaluate((it) => it.toDataURL())
    const light = await picture()
    await page.emulateMedia({ colorScheme: 'dark' })
    await eventually('it is drawn again', async () => (await picture()) !== light)
  })

  await t.test('a download says what it has', async (t) => {
    const save = async (name) => {
      const [download] = await Promise.all([page.waitForEvent('download'), button(name).click()])
      return readFileSync(await download.path())
    }
    const { Days } = sheetsOf(await save('Download workbook'))
    t.same([Days.length, Days[0].at(-1)], [1 + 2 * 30, 'Door, share of entries'])
    await shows(page, 'Download rooms', /Downloaded.*store: 20 entries.*silence 11 days/s)
    t.match(String(await save('Download CSV')), /writer,humidity,isOpen\n.*"hall",41/)
  })

  await t.test('a year is drawn by days, also from a URL that names no logger', async () => {
    await button('Year').click()
    await page.waitForURL(/view=history&archive=rooms&days=2026-01-01\.\.2026-12-31$/)
    await page.reload()
    await shows(page, 'Plot of humidity', 'by days')
  })

  await t.test('the URL keeps its feed beside a new one, and names a chosen logger', async () => {
    const other = await openFeed(lyre, 'alarms')
    void saveFeed(lyre, other, { to: newFolder(t), serve: true })
    await page.getByLabel('Archive', { exact: true }).waitFor()
    await page.reload()
    await shows(page, 'Plot of humidity', 'by days')

    await page.getByLabel('Archive', { exact: true }).selectOption('rooms on logger')
    await page.waitForURL(/archive=rooms&logger=logger/)
  })

  await t.test('without a connection, a download fails at once', async () => {
    await server.close()
    await button('Download CSV').click()
    await shows(
      page,
      'Download rooms',
      /Nothing was downloaded.*connection to the server is gone/is,
    )
  })
})

t.test('a typed first day moves no last day, and an impossible range gets a message', async (t) => {
  const { server, open, beaconPort } = await openSite(t)
  const [{ lyre }] = await createNodes(t, ['logger'], { beaconPort, state: newFolder(t) })
  void saveFeed(lyre, await openFeed(lyre, 'rooms'), { to: newFolder(t), serve: true })
  const page = await open(`${server.url}#view=history&days=2026-06-01..2026-06-30`)
  const first = page.getByLabel('First day')
  await first.pressSequentially('07152026')
  await shows(page, 'History', 'The first day is after the last day')
  t.equal(await first.inputValue(), '2026-07-15')
  await first.fill('1969-06-01')
  await shows(page, 'History', 'between 1970 and')
  await first.fill('2026-06-01')
  t.equal(await page.getByLabel('Last day').inputValue(), '2026-06-30')

  await t.test('days without an entry get a message in place of a file', async (t) => {
    page.on('download', () => t.fail('there is a file'))
    await page.getByRole('button', { name: 'Download CSV' }).click()
    await t.resolves(shows(page, 'Download rooms', /Nothing was downloaded.*has no entry/s))
  })

  await t.test('31 November is an impossible date, typed or in a link', async (t) => {
    await page.getByLabel('Last day').pressSequentially('11312026')
    await shows(page, 'History', 'The last day is an impossible date')
    t.equal(await page.getByRole('button', { name: 'Download CSV' }).count(), 0)

    const linked = await open(`${server.url}#view=history&days=2025-11-31..2025-12-05`)
    await shows(linked, 'History', 'The first day is an impossible date')
    await linked.getByRole('button', { name: 'Month' }).click()
    await linked.waitForURL(/days=2025-12-01\.\.2025-12-31/)
  })
})
