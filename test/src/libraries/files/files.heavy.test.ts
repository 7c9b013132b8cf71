/** Files between real nodes on loopback, in temporary folders. */

import { readdirSync, readFileSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import type { Lyre } from '../../../../src/index.ts'
import {
  type FetchProgress,
  type Offer,
  offers,
  publish,
} from '../../../../src/libraries/files/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { createNodes } from '../../../support/nodes.ts'
import { NEEDS_LINKS } from '../../../support/platform.ts'

const MIB = 1_048_576

/** The next offer that a node sees in a group. */
function nextOffer(lyre: Lyre, group: string): Promise<Offer> {
  return new Promise((resolve) => {
    const watching = offers(lyre, group, (offer) => {
      resolve(offer)
      setImmediate(() => watching.close())
    })
  })
}

/** The names in a folder, except the record. */
function namesIn(folder: string): string[] {
  return readdirSync(folder)
    .filter((name) => !name.endsWith('.files'))
    .sort()
}

/** Bytes that differ from piece to piece. */
function bytes(count: number, seed = 1): Buffer {
  const content = Buffer.alloc(count)
  for (let at = 0, value = seed; at + 4 <= count; at += 4) {
    value = (Math.imul(value, 1_103_515_245) + 12_345) >>> 0
    content.writeUInt32LE(value, at)
  }
  return content
}

t.test('a group gets files and folders as they are', async (t) => {
  const large = bytes(5_000_003)
  const photos = { empty: '', 'ä.txt': 'one', in: { b: 'two' } }
  const folder = t.testdir({ 'large.bin': large, photos, to: {} })
  const [{ lyre: ada }, { lyre: bob }] = await createNodes(t, ['ada', 'bob'])
  const paths = [join(folder, 'large.bin'), join(folder, 'photos')]
  const share = await publish(ada, 'UPDATES', paths)
  const offer = await nextOffer(bob, 'UPDATES')
  t.match(offer, { name: 'large.bin, photos', files: 4, bytes: 5_000_009, id: share.id })
  const steps: number[] = []
  const to = join(folder, 'to')
  const fetched = await offer.fetch({ to, onProgress: ({ bytes }) => steps.push(bytes) })
  t.match(fetched.at(-1), { path: join(to, 'photos/ä.txt'), bytes: 3 })
  t.same(readFileSync(join(to, 'large.bin')), large)
  t.equal(readFileSync(join(to, 'photos/in/b'), 'utf8'), 'two')
  t.same(namesIn(to), ['large.bin', 'photos'])
  t.same(readdirSync(join(to, 'photos')).sort(), ['empty', 'in', 'ä.txt'])
  t.equal(steps.at(-1), 5_000_009)
  t.match(share.holders, wholeList([{ peer: { name: 'bob' } }]))
  t.same(await offer.fetch({ to }), fetched, 'a second fetch finds everything')
})

t.test('the publisher may leave once others have the files', async (t) => {
  const content = bytes(3 * MIB)
  const folder = t.testdir({ a: content })
  const nodes = await createNodes(t, ['ada', 'b1', 'b2', 'b3', 'b4', 'b5', 'b6', 'late'])
  const [ada, ...others] = nodes.map(({ lyre }) => lyre) as [Lyre, ...Lyre[]]
  const late = others.pop() as Lyre
  await publish(ada, 'G', [join(folder, 'a')])
  const fetch = async (lyre: Lyre) => {
    const offer = await nextOffer(lyre, 'G')
    await offer.fetch({ to: join(folder, lyre.name) })
    t.same(readFileSync(join(folder, lyre.name, 'a')), content, lyre.name)
  }
  await Promise.all(others.map(fetch))
  await ada.stop()
  await fetch(late)
})

t.test('nothing is written if a file is in the way or the offer is too large', async (t) => {
  const to = { photos: { a: 'mine' }, same: 'same' }
  const folder = t.testdir({ photos: { a: 'their', b: 'new' }, same: 'same', to, outside: {} })
  const [{ lyre: ada }, { lyre: bob }] = await createNodes(t, ['ada', 'bob'])
  await publish(ada, 'G', [join(folder, 'photos'), join(folder, 'same')])
  const offer = await nextOffer(bob, 'G')
  t.has(
    await offer.list(),
    wholeList([
      { name: 'photos/a', bytes: 5 },
      { name: 'photos/b', bytes: 3 },
      { name: 'same', bytes: 4 },
    ]),
  )

  await t.rejects(offer.fetch({ to: join(folder, 'to') }), /other files .*: photos\/a\. /)
  await t.rejects(
    offer.fetch({ to: join(folder, 'new'), bytesMax: 11 }),
    /12 bytes, .* limit is 11/,
  )

  await t.test('a link does not count as a folder', NEEDS_LINKS, async (t) => {
    symlinkSync(join(folder, 'outside'), join(folder, 'outside', 'photos'))
    await t.rejects(offer.fetch({ to: join(folder, 'outside') }), /these names: photos\./)
  })

  t.same(readdirSync(folder).sort(), ['outside', 'photos', 'same', 'to'])
  t.same(readdirSync(join(folder, 'to/photos')), ['a'])

  await offer.fetch({ to: join(folder, 'to'), overwrite: true })
  t.equal(readFileSync(join(folder, 'to/photos/a'), 'utf8'), 'their')
})

t.test('a fetch goes on where it was aborted', async (t) => {
  const content = bytes(24 * MIB)
  const folder = t.testdir({ a: content })
  const [{ lyre: ada }, { lyre: bob }] = await createNodes(t, ['ada', 'bob'])
  await publish(ada, 'G', [join(folder, 'a')])
  const offer = await nextOffer(bob, 'G')
  const to = join(folder, 'to')
  const aborting = new AbortController()
  const reason = new Error('enough')
  const onProgress = ({ bytes }: FetchProgress) => bytes >= 10 * MIB && aborting.abort(reason)
  await t.rejects(offer.fetch({ to, signal: aborting.signal, onProgress }), reason)
  t.ok(readdirSync(to).some((name) => /^a\.[0-9a-f]{8}\.part$/.test(name)))
  const steps: number[] = []
  await offer.fetch({
    to,
    onProgress: ({ bytes, isChecking }) => isChecking || steps.push(bytes),
  })
  t.ok((steps[0] ?? 0) >= 10 * MIB, `begins with ${steps[0]} bytes`)
  t.same(readFileSync(join(to, 'a')), content)
  t.same(namesIn(to), ['a'])
})
