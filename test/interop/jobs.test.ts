/** Queues beside those of the last release, in one process on loopback. */

import { join } from 'node:path'
import t, { type Test } from 'tap'
import { createLyre } from '../../src/index.ts'
import * as jobs from '../../src/libraries/jobs/index.ts'
import { freePort } from '../support/nodes.ts'
import { loadRelease, NEWEST_RELEASE } from './release.ts'

const current = { createLyre, ...jobs }
const ENTRIES = ['.', './jobs']
const VERSIONS = {
  current,
  former: loadRelease<typeof current>(NEWEST_RELEASE, ENTRIES),
}
const prints = jobs.defineQueue<string, string>('prints')

/** @returns a function that starts a node. Those with the same name share a state folder. */
async function openOffice(t: Test) {
  const network = { interface: '127.0.0.1', beaconPort: await freePort(), beaconIntervalMs: 100 }
  const folder = t.testdir()
  return async (version: keyof typeof VERSIONS, name: string) => {
    const lyre = VERSIONS[version].createLyre({ ...network, name, state: join(folder, name) })
    t.teardown(() => lyre.stop())
    await lyre.start()
    return { ...VERSIONS[version], lyre, queue: VERSIONS[version].useQueue(lyre, prints) }
  }
}

for (const [own, other] of [
  ['former', 'current'],
  ['current', 'former'],
] as const) {
  for (const attemptsMax of [1, 3]) {
    t.test(`the ${own} host with attemptsMax ${attemptsMax} serves ${other} nodes`, async (t) => {
      const start = await openOffice(t)
      const host = await start(own, 'host')
      await host.hostQueue(host.lyre, prints, { attemptsMax })
      const { lyre, work, queue } = await start(other, 'printer')
      let hasPaper = false
      const printed: string[] = []
      await work(lyre, prints, (page, { giveBack }) => {
        if (hasPaper) return `sheet ${printed.push(page)}`
        hasPaper = true
        return giveBack(0)
      })
      const ids = await Promise.all(['a', 'b'].map((page) => queue.add(page)))
      t.same(await Promise.all(ids.map((id) => queue.result(id))), ['sheet 1', 'sheet 2'])
      t.same(printed, ['a', 'b'])
    })
  }
}

t.test('a result in a file survives a rollback and the next upgrade', async (t) => {
  const start = await openOffice(t)
  const sheetOf = (page: string) => page.padEnd(100_000)
  const run = async (
    version: keyof typeof VERSIONS,
    act: (queue: jobs.QueueClient<string, string>) => Promise<unknown>,
  ) => {
    const { lyre, hostQueue, work, queue } = await start(version, 'host')
    await hostQueue(lyre, prints, { bytesMax: 50_000 })
    await work(lyre, prints, (page) => (page === 'large' ? sheetOf(page) : 'sheet'))
    await act(queue)
    await lyre.stop()
  }

  await run('current', async (queue) => {
    for (const id of ['large', 'small']) await queue.result(await queue.add(id, { id }))
  })
  await run('former', async (queue) => {
    t.equal(await queue.result('large'), sheetOf('large'))
    t.equal(await queue.result('small'), 'sheet')
    // These make it rewrite its journal.
    for (let count = 0; count < 12; count++) await queue.result(await queue.add('x'.repeat(40_000)))
  })
  await run('current', async (queue) => t.equal(await queue.result('large'), sheetOf('large')))
})
