/**
 * What a publisher knows about the machines that fetch, the metrics of files, and publishers that
 * are clones.
 */

import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { findingsOf } from '../../../../src/index.ts'
import { fleetOf } from '../../../../src/libraries/files/fleet-status-publisher.ts'
import { offers, publish } from '../../../../src/libraries/files/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'

const OTHER = 'b'.repeat(64)

/** Starts a node on a machine of its own. */
async function start(simulation, machine, options = {}) {
  const lyre = simulation.createLyre({ name: machine, want: [], ...options }, { machine })
  await lyre.start()
  return lyre
}

function share(simulation, lyre, content = 'one') {
  simulation.disk(lyre).writeFile('/app/main.js', content)
  return simulation.runUntil(publish(lyre, 'G', ['/app']))
}

function find(simulation, lyre) {
  return simulation.runUntil(new Promise((found) => offers(lyre, 'G', found)))
}

async function fetch(simulation, lyre) {
  const offer = await find(simulation, lyre)
  await simulation.runUntil(offer.fetch({ to: '/in' }))
}

/** ada offers a folder, and bob has not fetched it. */
async function createPair() {
  const simulation = new Simulation({ seed: 1 })
  const ada = await start(simulation, 'ada')
  const bob = await start(simulation, 'bob')
  const shared = await share(simulation, ada)
  const [{ key }] = ada.ownValues()
  const reach = (state) => simulation.runUntil(() => shared.fleet[0]?.state === state)
  return { simulation, ada, bob, shared, key, reach }
}

function keysOf(lyre) {
  return lyre.ownValues().map(({ key }) => key)
}

t.test('a machine that has left is remembered with its version', async (t) => {
  const { simulation, ada, bob, shared, reach } = await createPair()
  const { id } = shared
  await fetch(simulation, bob)
  await simulation.runUntil(bob.stop())
  await simulation.runUntil(() => ada.peers().length === 0)
  t.has(
    shared.fleet,
    wholeList([{ peer: { name: 'bob' }, isHere: false, state: 'done', progress: 1 }]),
  )
  await start(simulation, 'carol')
  simulation.disk(ada).writeFile('/app/main.js', 'second')
  await reach('behind')
  t.has(shared.fleet, wholeList([{ version: id, progress: 0 }]))
})

t.test('a publisher that starts later learns who failed, and at which file', async (t) => {
  const { simulation, ada, bob, shared } = await createPair()
  simulation.disk(bob).writeFile('/in/app/main.js', 'mine')
  await t.rejects(fetch(simulation, bob))
  shared.close()
  await simulation.runUntil(ada.stop())
  const again = simulation.restart(ada)
  await again.start()
  const later = await simulation.runUntil(publish(again, 'G', ['/app']))
  await simulation.runUntil(() => later.fleet.length > 0)
  t.match(
    later.fleet,
    wholeList([{ state: 'failed', failure: { reason: 'main.js', isFinal: false } }]),
  )
})

t.test('a machine loses its version when it writes a part of the next one', async (t) => {
  const { simulation, ada, bob, shared, reach } = await createPair()
  const { id } = shared
  await fetch(simulation, bob)
  simulation.disk(ada).writeFile('/app/main.js', 'second')
  await reach('behind')
  const offer = await find(simulation, bob)
  await t.rejects(simulation.runUntil(offer.fetch({ to: '/in', bytesMax: 1 })))
  await reach('failed')
  t.equal(shared.fleet[0].version, id, 'a fetch that was refused has written nothing')
  const ending = new AbortController()
  const onProgress = ({ isChecking }) => isChecking || ending.abort()
  await t.rejects(
    simulation.runUntil(offer.fetch({ to: '/in', signal: ending.signal, onProgress })),
  )
  await simulation.runUntil(bob.stop())
  await simulation.runUntil(() => ada.peers().length === 0)
  t.equal(shared.fleet[0].version, undefined)
})

t.test('a machine on trial is not done, although it has all pieces', async (t) => {
  const { simulation, bob, shared, key, reach } = await createPair()
  const { id } = shared
  await fetch(simulation, bob)
  fleetOf(bob).announce(key, { state: 'trying', id, has: OTHER })
  await reach('trying')
  fleetOf(bob).announce(key, { state: 'failed', id, reason: 'exit code 3', isFinal: true })
  await reach('failed')
  t.has(
    shared.fleet,
    wholeList([{ version: OTHER, failure: { reason: 'exit code 3', isFinal: true } }]),
  )
  fleetOf(bob).announce(key, { state: 'failed', id: OTHER, has: id })
  await reach('done')
})

t.test('a peer without a status is judged by its pieces', async (t) => {
  const { simulation, ada, bob, key, reach, shared } = await createPair()
  const offer = { ...ada.ownValues()[0].value, source: false }
  bob.join('G')
  bob.set(key, { ...offer, held: 0, whole: { ...offer.whole, held: 0 } })
  await reach('fetching')
  bob.set(key, offer)
  await reach('done')
  t.equal(shared.fleet[0].version, shared.id)
  await simulation.stop()
})

t.test('a machine that restarts counts once', async (t) => {
  const { simulation, bob, shared, reach } = await createPair()
  await fetch(simulation, bob)
  await reach('done')
  simulation.crash(bob)
  const again = simulation.restart(bob)
  await again.start()
  await fetch(simulation, again)
  await simulation.runUntil(() => shared.fleet.some(({ peer }) => peer.uuid === again.uuid))
  t.equal(shared.fleet.length, 1)
})

t.test('statuses leave room for the live values of the program', async (t) => {
  const lyre = new Simulation({ seed: 1 }).createLyre()
  const keyOf = (index) => `lyre/files/${String(index).padStart(32, '0')}/G`
  for (let index = 0; index < 300; index++)
    fleetOf(lyre).announce(keyOf(index), { state: 'done', id: OTHER })
  t.equal(lyre.ownValues().length, 64)
  const entries = Array(5).fill({ name: '語'.repeat(150), reason: '語'.repeat(150) })
  for (let index = 0; index < 20; index++)
    fleetOf(lyre).announce(keyOf(index), { state: 'failed', id: OTHER, entries })
  t.equal(lyre.ownValues().length, 3)
})

t.test('both sides have metrics', async (t) => {
  const { simulation, ada, bob, reach } = await createPair()
  await fetch(simulation, bob)
  await reach('done')
  const counted = (lyre, name) => lyre.metrics()[name].samples.filter(({ value }) => value > 0)
  const labels = { offer: 'app', group: 'G', state: 'done' }
  t.same(counted(ada, 'lyre_file_fleet'), [{ labels, value: 1 }])
  t.same(counted(ada, 'lyre_file_offers'), [{ labels: { role: 'publisher' }, value: 1 }])
  t.same(counted(bob, 'lyre_file_fetches_total'), [{ labels: { outcome: 'done' }, value: 1 }])
  const [{ value }] = counted(ada, 'lyre_file_bytes_total')
  t.same(counted(bob, 'lyre_file_bytes_total'), [{ labels: { direction: 'in' }, value }])
})

/** Two machines with copies of one state folder and one name, and a laptop. */
async function createClones() {
  const simulation = new Simulation({ seed: 1 })
  const options = { name: 'camera', state: '/state' }
  const north = await start(simulation, 'north', options)
  simulation.disk('south').restore(simulation.disk(north).snapshot())
  const south = simulation.createLyre({ ...options, want: [] }, { machine: 'south' })
  return { simulation, north, south, laptop: await start(simulation, 'laptop') }
}

t.test('clones warn of their state folder, and their peers find them', async (t) => {
  const { simulation, south, laptop } = await createClones()
  const warned = new Promise((resolve) => south.on('warning', resolve))
  await south.start()
  t.match(await simulation.runUntil(warned), {
    code: 'state-copied',
    text: /state folder \/state is also that of camera at tcp:/,
    causes: wholeList([{ remedy: 'delete lyre-identity.json in /state' }]),
  })
  const copiesAt = (lyre) =>
    findingsOf(lyre.diagnostics()).filter(({ code }) => code === 'state-copied')
  await simulation.runUntil(() => copiesAt(laptop).length > 0)
  t.match(
    copiesAt(laptop),
    wholeList([{ seen: /^camera at .*, camera at .* have the same identity/ }]),
  )
  t.match(copiesAt(south), wholeList([{ seen: 'state folder /state' }]))
})

t.test('the later clone moves to another series, for good', async (t) => {
  const { simulation, north, south, laptop } = await createClones()
  const first = await share(simulation, north, 'north')
  const usual = keysOf(north)
  await simulation.runUntil(laptop.waitForPeers(1))
  const second = await share(simulation, south, 'south')
  t.same(keysOf(south), usual)
  await south.start()
  await simulation.runUntil(() => keysOf(south)[0] !== usual[0])
  const moved = keysOf(south)
  const ids = new Set()
  offers(laptop, 'G', ({ id }) => ids.add(id))
  await simulation.runUntil(() => ids.has(first.id) && ids.has(second.id))
  await simulation.run(5_000)
  t.same(keysOf(north), usual)
  simulation.crash(south)
  const again = simulation.restart(south)
  await share(simulation, again, 'south')
  t.same(keysOf(again), moved)
})

t.test('a publisher gives way to a clone that does not move', async (t) => {
  const { simulation, north, south } = await createClones()
  await share(simulation, north)
  const [{ key, value }] = north.ownValues()
  const { whole: _, ...plain } = value
  south.set(key, { ...plain, id: OTHER, at: value.at + 1 })
  await south.start()
  await simulation.runUntil(() => keysOf(north)[0] !== key)
  t.equal(keysOf(north).length, 1)
})
