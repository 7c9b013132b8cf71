/** The libraries beside those of the last release, in one process on loopback. */

import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { createLyre, createNetworkKey, type Lyre } from '../../src/index.ts'
import { openFeed } from '../../src/libraries/feeds/index.ts'
import { deploy, type Offer, offers, publish, updates } from '../../src/libraries/files/index.ts'
import { vote, whileLeader } from '../../src/libraries/leaders/index.ts'
import { defineService, serve, use } from '../../src/libraries/services/index.ts'
import { eventually } from '../support/heard.ts'
import { freePort } from '../support/nodes.ts'
import { loadRelease, NEWEST_RELEASE } from './release.ts'

const current = {
  ...{ createLyre, defineService, serve, use },
  ...{ offers, publish, updates, openFeed, vote, whileLeader },
}
const ENTRIES = ['.', './services', './files', './feeds', './leaders']
const VERSIONS = {
  current,
  former: loadRelease<typeof current>(NEWEST_RELEASE, ENTRIES),
}
type Version = keyof typeof VERSIONS

interface Box {
  echo(data: unknown): unknown
}

/** Starts a node of each version, with its functions and a state folder. */
async function startBoth(t: Test, first: Version, second: Version, networkKey?: string) {
  const network = {
    networkKey,
    interface: '127.0.0.1',
    beaconPort: await freePort(),
    beaconIntervalMs: 100,
  }
  const folder = mkdtempSync(join(tmpdir(), 'lyre-libraries-'))
  const nodes: Lyre[] = []
  t.teardown(async () => {
    await Promise.all(nodes.map((lyre) => lyre.stop()))
    rmSync(folder, { recursive: true })
  })
  const start = async (name: Version) => {
    const lyre = VERSIONS[name].createLyre({ ...network, name, state: join(folder, name) })
    nodes.push(lyre)
    await lyre.start()
    return { ...VERSIONS[name], lyre }
  }
  return { one: await start(first), other: await start(second), folder }
}

for (const [first, second] of [
  ['former', 'current'],
  ['current', 'former'],
] as const) {
  t.test(`the ${second} node sees the ${first} one join, talk and leave`, async (t) => {
    const { one, other } = await startBoth(t, first, second)
    const story: string[] = []
    other.lyre.on('join', ({ group }) => group === 'ALL' && story.push('join'))
    other.lyre.on('whisper', ({ content }) => story.push(`whisper ${Buffer.concat(content)}`))
    other.lyre.on('shout', ({ content }) => story.push(`shout ${Buffer.concat(content)}`))
    other.lyre.on('leave', ({ group }) => group === 'ALL' && story.push('leave'))
    other.lyre.on('exit', ({ cause }) => story.push(`exit ${cause}`))
    other.lyre.join('ALL')
    await eventually('the member', () => one.lyre.peersInGroup('ALL').length === 1)

    one.lyre.join('ALL')
    one.lyre.whisper(other.lyre.uuid, 'hello')
    one.lyre.shout('ALL', 'news')
    one.lyre.leave('ALL')
    await one.lyre.stop()
    await eventually('the exit', () => story.some((line) => line.startsWith('exit')))
    t.same(story, ['join', 'whisper hello', 'shout news', 'leave', 'exit goodbye'])
  })

  t.test(`the ${second} node gets the values and answers of the ${first} one`, async (t) => {
    const { one, other } = await startBoth(t, first, second)
    one.lyre.set('door', 'open')
    await eventually('the value', () => other.lyre.values('door')[0]?.value === 'open')
    one.serve(one.lyre, one.defineService<Box>('box'), { echo: (data) => data })
    const box = other.use(other.lyre, other.defineService<Box>('box'), { findMs: 30_000 })
    const data = [new Date(7), undefined, Uint8Array.of(1)]
    t.strictSame(await box.echo(data), data)
  })

  t.test(`the ${second} node fetches the files of the ${first} one`, async (t) => {
    const { one, other, folder } = await startBoth(t, first, second)
    writeFileSync(join(folder, 'app'), 'text')
    const share = await one.publish(one.lyre, 'G', [join(folder, 'app')])
    const offer = await new Promise<Offer>((found) => other.offers(other.lyre, 'G', found))
    await offer.fetch({ to: join(folder, 'in') })
    t.equal(readFileSync(join(folder, 'in/app'), 'utf8'), 'text')
    await eventually('the publisher knows it', () => share.fleet[0]?.state === 'done')
  })

  t.test(`the ${second} node reads and confirms the feed of the ${first} one`, async (t) => {
    const { one, other } = await startBoth(t, first, second)
    const writer = await one.openFeed(one.lyre, 'farm')
    const id = await writer.append({ celsius: 21.5 })
    const reader = await other.openFeed(other.lyre, 'farm')
    const values: unknown[] = []
    void reader.read(({ value }) => void values.push(value))
    await writer.delivered(id, { timeoutMs: 30_000 })
    t.same(values, [{ celsius: 21.5 }])
  })

  t.test(`the ${first} node leads with the vote of the ${second} one`, async (t) => {
    const { one, other } = await startBoth(t, first, second)
    const options = { voters: [first, second], leaseMs: 1_000 }
    void other.vote(other.lyre, 'pump', options)
    t.equal(await one.whileLeader(one.lyre, 'pump', ({ term }) => typeof term, options), 'number')
  })
}

t.test('the former node passes the barrier, so a list has its values', async (t) => {
  const { one, other } = await startBoth(t, 'former', 'current')
  one.lyre.set('door', 'open')
  await other.lyre.waitForPeers(1)
  const found = await other.lyre.findValues('door')
  t.match(found, { items: [{ value: 'open' }], isComplete: true })
})

t.test('the former node extends a feed that a crash has left with padding', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'lyre-libraries-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  const appended: string[] = []
  const warnings: unknown[] = []
  for (const [life, name] of (['current', 'former', 'current', 'former'] as const).entries()) {
    const version = VERSIONS[name]
    const state = join(folder, `${life}`)
    const lyre = version.createLyre({
      interface: '127.0.0.1',
      beacon: false,
      name: 'pi',
      state,
    })
    lyre.on('warning', (warning) => warning.code.startsWith('feed') && warnings.push(warning))
    try {
      const feed = await version.openFeed(lyre, 'farm')
      for (const value of ['a', 'b', 'c']) appended.push(await feed.append(value))
      // A copy of an open feed is what a crash leaves.
      cpSync(join(state, 'feeds'), join(folder, `${life + 1}`, 'feeds'), { recursive: true })

      const read: string[] = []
      void feed.read(({ id }) => void read.push(id))
      await eventually('the last entry', () => read.at(-1) === appended.at(-1))
      t.same([read, warnings], [appended, []])
    } finally {
      await lyre.stop()
    }
  }
})

t.test('a deploy reaches the former machine', async (t) => {
  const key = (await createNetworkKey()).format()
  const { one: old, other: laptop, folder } = await startBoth(t, 'former', 'current', key)
  const pi = laptop.lyre.createSibling({ name: 'pi' })
  t.teardown(() => pi.stop())
  for (const { lyre, updates } of [old, { ...current, lyre: pi }]) {
    const running = updates(lyre, 'G', { to: join(folder, `${lyre.name}-apps`) })
    t.teardown(() => running.close())
  }
  await pi.start()
  mkdirSync(join(folder, 'app'))
  writeFileSync(join(folder, 'app/main'), 'one')
  const { machines } = await deploy(laptop.lyre, 'G', join(folder, 'app'))
  t.match(machines, [{ isStaged: true, state: 'done' }, { isStaged: true }])
})
