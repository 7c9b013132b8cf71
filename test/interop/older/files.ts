/** Files between this version and the first one that has them, in one process on loopback. */

import { chmodSync, readdirSync, readFileSync, readlinkSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { createLyre, type Lyre } from '../../../src/index.ts'
import {
  type FetchProgress,
  type Offer,
  offers,
  publish,
} from '../../../src/libraries/files/index.ts'
import { eventually } from '../../support/heard.ts'
import { freePort } from '../../support/nodes.ts'
import { load } from './load.ts'

const MIB = 1_048_576

const current = { createLyre, offers, publish }
const former: typeof current = {
  ...load('./dist/src/index.js'),
  ...load('./dist/src/services/files/index.js'),
}

/** @returns a function that starts a node of either version in one network. */
async function network(t: Test) {
  const options = { interface: '127.0.0.1', beaconPort: await freePort(), beaconIntervalMs: 100 }
  return async (version: typeof current, name: string) => {
    const lyre: Lyre = version.createLyre({ ...options, name })
    t.teardown(() => lyre.stop({ lingerMs: 0 }))
    const warnings: string[] = []
    lyre.on('warning', ({ text }) => warnings.push(text))
    await lyre.start()
    return {
      lyre,
      warnings,
      publish: (path: string) => version.publish(lyre, 'G', [path]),
      offer: (id?: string) =>
        new Promise<Offer>((found) => {
          version.offers(lyre, 'G', (offer) => (id ?? offer.id) === offer.id && found(offer))
        }),
    }
  }
}

/** An application with entries that the former version cannot have. */
function oddFolder(t: Test): string {
  const plain = { run: 'run', lib: { large: Buffer.alloc(2 * MIB + 1, 'abc') } }
  const folder = t.testdir({ app: { ...plain, '07:15': 'odd', Case: '1', case: '2', empty: {} } })
  chmodSync(join(folder, 'app/run'), 0o755)
  symlinkSync('run', join(folder, 'app/link'))
  return folder
}

function isSame(folder: string, name: string, to: string): boolean {
  return readFileSync(join(folder, name)).equals(readFileSync(join(folder, to, name)))
}

t.test('a former node gets what it accepts, and the publisher learns the rest', async (t) => {
  const folder = oddFolder(t)
  const start = await network(t)
  const ada = await start(current, 'ada')
  const old = await start(former, 'old')
  const share = await ada.publish(join(folder, 'app'))
  await (await old.offer()).fetch({ to: join(folder, 'old') })
  t.same(readdirSync(join(folder, 'old/app')).sort(), ['Case', 'lib', 'run'])
  t.ok(isSame(folder, 'app/lib/large', 'old'))
  await eventually('old has everything', () => share.holders[0]?.progress === 1)
  const lacks = ['app/07:15', 'app/case', 'app/link', 'app/empty', 'app/run']
  t.same(
    share.holders[0]?.lacks.map(({ name }) => name),
    lacks,
  )
  const warnings = ada.warnings.filter((text) => text.includes('lacks'))
  t.match(warnings, { length: 1, 0: /^app: old lacks app.07:15 .* update Lyre there$/ })
})

t.test('both versions pass on what a former node has published', async (t) => {
  const folder = t.testdir({ app: { a: 'text', lib: { large: Buffer.alloc(MIB + 1, 'abc') } } })
  const start = await network(t)
  const ada = await start(former, 'ada')
  const bob = await start(current, 'bob')
  await ada.publish(join(folder, 'app'))
  await (await bob.offer()).fetch({ to: join(folder, 'bob') })
  await ada.lyre.stop()
  await (await (await start(former, 'old')).offer()).fetch({ to: join(folder, 'old') })
  t.ok(isSame(folder, 'app/a', 'old') && isSame(folder, 'app/lib/large', 'old'))
})

t.test('a current holder serves both versions after the publisher has left', async (t) => {
  const folder = oddFolder(t)
  const start = await network(t)
  const ada = await start(current, 'ada')
  const bob = await start(current, 'bob')
  const { id } = await ada.publish(join(folder, 'app'))
  await (await bob.offer()).fetch({ to: join(folder, 'bob') })
  await ada.lyre.stop()
  await (await (await start(former, 'old')).offer()).fetch({ to: join(folder, 'old') })
  t.ok(isSame(folder, 'app/lib/large', 'old'))
  await (await (await start(current, 'new')).offer(id)).fetch({ to: join(folder, 'new') })
  t.ok(isSame(folder, 'app/07:15', 'new'))
  t.equal(readlinkSync(join(folder, 'new/app/link')), 'run')
})

t.test('a former holder serves the pieces of a whole version', async (t) => {
  const folder = t.testdir({ app: { large: Buffer.alloc(2 * MIB, 'abc'), empty: {} } })
  const start = await network(t)
  const ada = await start(current, 'ada')
  const old = await start(former, 'old')
  const { id } = await ada.publish(join(folder, 'app'))
  await (await old.offer()).fetch({ to: join(folder, 'old') })
  const offer = await (await start(current, 'bob')).offer(id)
  await offer.list()
  await ada.lyre.stop()
  await offer.fetch({ to: join(folder, 'bob') })
  t.ok(isSame(folder, 'app/large', 'bob'))
  t.same(readdirSync(join(folder, 'bob/app')).sort(), ['empty', 'large'])
})

t.test('a fetch goes on after both sides were updated in its middle', async (t) => {
  const folder = t.testdir({ app: { large: Buffer.alloc(32 * MIB, 'abc'), small: 'text' } })
  const to = join(folder, 'in')
  const start = await network(t)
  const oldAda = await start(former, 'ada')
  const oldBob = await start(former, 'bob')
  await oldAda.publish(join(folder, 'app'))
  const ending = new AbortController()
  const endEarly = ({ bytes }: FetchProgress) => bytes >= 4 * MIB && ending.abort()
  await t.rejects((await oldBob.offer()).fetch({ to, signal: ending.signal, onProgress: endEarly }))
  await Promise.all([oldAda.lyre.stop(), oldBob.lyre.stop()])
  const ada = await start(current, 'ada')
  const bob = await start(current, 'bob')
  await ada.publish(join(folder, 'app'))
  const steps: number[] = []
  const onProgress = ({ bytes, isChecking }: FetchProgress) => isChecking || steps.push(bytes)
  await (await bob.offer()).fetch({ to, onProgress })
  t.ok((steps[0] ?? 0) >= 4 * MIB, `it begins with ${steps[0]} bytes`)
  t.ok(isSame(folder, 'app/large', 'in'))
  t.same(readdirSync(join(to, 'app')).sort(), ['large', 'small'])
})
