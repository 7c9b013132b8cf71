/** The problem `disk-volatile`, on a disk that says which of its folders are in memory. */

import t from 'tap'
import type { Disk } from '../../../../src/host/host.ts'
import { createNetworkKey } from '../../../../src/index.ts'
import { updates } from '../../../../src/libraries/files/index.ts'
import type { LyreOptions } from '../../../../src/node/options/options.ts'
import { instantNode } from '../../../support/instant-node.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { World } from '../../../support/world.ts'

/** Paths that contain `ram` are in memory, unless `whyVolatile` is replaced. */
function setUp(options: LyreOptions, members: Partial<Disk> = {}) {
  const world = new World()
  const host = world.host()
  const asked: string[] = []
  const warnings: string[] = []
  const whyVolatile = async (path: string) => {
    asked.push(path)
    return path.includes('ram') ? `${path} is in memory` : undefined
  }
  const lyre = instantNode(options, {
    ...host,
    disk: { ...host.disk, whyVolatile, ...members } as Disk,
  })
  lyre.on('warning', ({ code, text }) => code === 'disk-volatile' && warnings.push(text))
  const settle = async (work?: Promise<unknown>) => {
    await Promise.all([work, world.advance(100)])
    return lyre.problems().map(({ code, subject }) => `${code} ${subject}`)
  }
  return { lyre, asked, warnings, settle }
}

t.test('a state folder in memory is one problem and one warning for each start', async (t) => {
  const { lyre, warnings, settle } = setUp({ state: '/ram' })
  await settle(lyre.start())
  t.strictSame(await settle(lyre.stateFolder('feeds')), ['disk-volatile /ram'])
  t.match(
    lyre.problems(),
    wholeList([{ severity: 'problem', text: /^\/ram is in memory: .*allowVolatile/ }]),
  )
  t.strictSame(await settle(lyre.stop()), [])
  t.strictSame(await settle(lyre.start()), ['disk-volatile /ram'])
  t.equal(warnings.length, 2)
})

t.test('the folder of a library can be in memory while the state folder is not', async (t) => {
  const { lyre, asked, settle } = setUp({ state: '/card' })
  t.strictSame(await settle(lyre.start()), [])
  await settle(lyre.stateFolder('ram'))
  t.strictSame(await settle(lyre.stateFolder('ram')), ['disk-volatile /card/ram'])
  t.strictSame(asked, ['/card', '/card/ram'], 'each folder is checked once')
})

t.test('updates in memory are a problem until they end', async (t) => {
  const { lyre, settle } = setUp({ networkKey: await createNetworkKey() })
  const running = updates(lyre, 'G', { to: '/ram/opt' })
  t.strictSame(await settle(lyre.start()), ['disk-volatile /ram/opt'])
  t.strictSame(await settle(running.close()), [])
})

t.test('a node that saves nothing, or has allowVolatile, does not look', async (t) => {
  const plain = setUp({})
  await plain.settle(plain.lyre.start())
  const { lyre, asked, settle } = setUp({ state: '/ram', allowVolatile: true })
  lyre.reportVolatile('/ram/logs')
  await settle(lyre.start())
  t.strictSame(await settle(lyre.stateFolder('feeds')), [])
  t.strictSame([...plain.asked, ...asked], [])
})

t.test('a disk that cannot tell, or fails, is no problem', async (t) => {
  for (const whyVolatile of [undefined, () => Promise.reject(new Error('EIO'))]) {
    const { lyre, settle } = setUp({ state: '/ram' }, { whyVolatile } as Partial<Disk>)
    lyre.reportVolatile('/ram/logs')
    await settle(lyre.start())
    t.strictSame(await settle(lyre.stateFolder('feeds')), [])
    t.throws(() => lyre.reportVolatile(7 as never), /takes a path/)
  }
})
