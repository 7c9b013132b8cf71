/** A machine neither takes a part of a version for all of it, nor loses files between versions. */

import t from 'tap'
import { offers } from '../../../../src/libraries/files/index.ts'
import { createFleet } from '../../../support/updates.ts'

/** A machine that has the version `one`, which Ada offers from `/1`. */
async function withFirst(files = {}) {
  const fleet = await createFleet()
  await fleet.start()
  await fleet.update({ 'app/main': 'one', ...files })
  const { simulation, ada } = fleet
  /** Calls `write` twice a second. */
  const writeFor = async (ms, write) => {
    for (let done = 0; done < ms; done += 500) {
      await simulation.runUntil(write(ada.disk, done))
      await simulation.run(500)
    }
  }
  return { fleet, writeFor, change: (text) => simulation.disk(ada).writeFile('/1/app/main', text) }
}

t.test('a version waits for a file that is being copied into it', async (t) => {
  const { fleet, writeFor, change } = await withFirst()
  change('two')
  await writeFor(12_000, (disk) => disk.appendFile('/1/app/model', new Uint8Array(20_000)))
  t.same(fleet.tried, ['one'])
  t.match(fleet.steps.at(-1), { state: 'waiting', error: { message: /app\/model/ } })
  await fleet.next('done')
  t.same([fleet.tried, fleet.read('app/model').length], [['one', 'two'], 480_000])
})

t.test('a version waits for a copy of many files that takes more than a minute', async (t) => {
  const { fleet, writeFor, change } = await withFirst()
  change('two')
  await writeFor(65_000, (disk, ms) => disk.writeFile(`/1/app/${ms}`, ''))
  t.same(fleet.tried, ['one'])
  await fleet.next('done')
  t.equal((await fleet.list('/opt/app')).length, 131)
})

t.test('a log holds up no update, and is replaced when it has rested', async (t) => {
  const { fleet, writeFor, change } = await withFirst({ 'app/log': 'first' })
  change('broken')
  await writeFor(12_000, (disk) => disk.appendFile('/1/app/log', '.'))
  t.same([fleet.tried, fleet.read('app/log')], [['one', 'broken', 'back to one'], 'first'])
  change('two')
  await writeFor(4_000, (disk) => disk.appendFile('/1/app/log', '.'))
  t.same(['app/main', 'app/log'].map(fleet.read), ['two', 'first'])
  t.has(await fleet.next('done', 'failed'), { state: 'done' })
  t.equal(fleet.read('app/log'), `first${'.'.repeat(32)}`)
})

t.test('files that a program writes into the previous version are not removed', async (t) => {
  const { fleet } = await withFirst({ 'app/uploads/.keep': '' })
  const former = await fleet.simulation.runUntil(fleet.bob.disk.realpath('/opt/app'))
  await fleet.update({ 'app/main': 'two', 'app/uploads/.keep': '' })
  fleet.disk.writeFile(`${former}/uploads/photo`, 'photo')
  await fleet.update({ 'app/main': 'three', 'app/uploads/.keep': '' })
  t.equal(fleet.read('app/uploads/photo'), 'photo')
})

t.test('only its publisher brings an earlier version back into a plain folder', async (t) => {
  const fleet = await createFleet()
  const { simulation, networkKey, ada } = fleet

  const fetch = async (options = {}) => {
    const lyre = simulation.createLyre({ networkKey }, { machine: 'shelf' })
    await lyre.start()
    await simulation.run(2_000)
    const offer = await simulation.runUntil(new Promise((found) => offers(lyre, 'G', found)))
    const fetching = offer.fetch({ to: '/opt', delete: true, ...options })
    await simulation.runUntil(fetching).finally(() => simulation.runUntil(lyre.stop()))
    return lyre
  }

  await fleet.offer({ 'app/main': 'one' })
  const stale = await fetch({ to: '/other' })
  await fleet.offer({ 'app/main': 'two', 'app/new': 'new' })
  await fetch()

  await simulation.runUntil(ada.stop())
  await stale.start()
  await t.rejects(fetch(), /\/opt has a later version/)
  t.same(['app/main', 'app/new'].map(fleet.read), ['two', 'new'])

  await fleet.offer('/1')
  await ada.start()
  await fetch()
  t.same(['app/main', 'app/new'].map(fleet.read), ['one', undefined])
})

t.test('an offer that is fetched after its successor has ended', async (t) => {
  const fleet = await createFleet()
  const { simulation, bob } = fleet
  const seen = []
  offers(bob, 'G', (offer) => seen.push(offer))
  await bob.start()
  for (const [index, text] of ['one', 'two'].entries()) {
    await fleet.offer({ 'app/main': text })
    await simulation.runUntil(() => seen.length > index)
    await simulation.runUntil(seen[index].list())
  }
  await simulation.runUntil(seen[1].fetch({ to: '/opt' }))
  await t.rejects(simulation.runUntil(seen[0].fetch({ to: '/opt' })), { name: 'OfferEndedError' })
  t.equal(fleet.read('app/main'), 'two')
})
