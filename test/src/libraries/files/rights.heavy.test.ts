/** Files and updates in a network with a key for each device. */

import t from 'tap'
import { seriesOf } from '../../../../protocol/files/files.ts'
import { machineKey } from '../../../../protocol/files/machine-status.ts'
import { sha256 } from '../../../../src/host/system/hash.ts'
import { createStore } from '../../../../src/libraries/files/file-store.ts'
import { listOffers, offers, publish, signVersion } from '../../../../src/libraries/files/index.ts'
import { installFolder } from '../../../../src/libraries/updates/machine/local-version.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { APP, createSignedFleet } from '../../../support/signed-updates.ts'

async function setUp(t, options = {}) {
  const fleet = await createSignedFleet(options)
  t.teardown(() => fleet.simulation.stop())
  return fleet
}

const problemOf = (lyre, code) =>
  lyre
    .problems()
    .flatMap((problem) => (problem.code === code ? problem.text : []))
    .join('\n')

t.test('a publisher without the right learns the rule, and offers once it has it', async (t) => {
  const fleet = await setUp(t)
  const laptop = await fleet.start('laptop')
  const pi1 = await fleet.follow('pi1')
  const pi2 = await fleet.start('pi2')
  await t.rejects(fleet.share(pi2, 'one'), /pi2 may not share shop\/app.*lyre allow pi share/)
  await t.rejects(fleet.wait(fleet.deploy(pi2, 'one')), /lyre allow pi update shop\/app/)
  const early = fleet.network.node('pi2', { name: 'early' })
  await fleet.share(early, 'one')
  await early.start()
  await fleet.simulation.run(70_000)
  t.match(problemOf(early, 'forbidden'), /shop\/app cannot be offered/)
  await fleet.change(laptop, (list) => list.allow('pi', 'share', APP))
  t.equal(problemOf(early, 'forbidden'), '')
  await fleet.simulation.run(70_000)
  t.match(problemOf(pi1, 'forbidden'), /lyre allow pi update/, 'the machine says why it waits')
  t.same(fleet.tried, [])
  await fleet.change(laptop, (list) => list.allow('pi', 'update', APP))
  await fleet.until('pi1', 'one')
  t.equal(problemOf(pi1, 'forbidden'), '')
  t.equal(listOffers(pi1)[0]?.from, 'pi2/early')
})

t.test('a machine without rights passes a release on, and nobody can change it', async (t) => {
  const fleet = await setUp(t)
  const builder = await fleet.start('builder')
  const pi1 = await fleet.follow('pi1')
  const { seen, say } = await fleet.record()
  await fleet.wait(fleet.deploy(builder, 'one'))
  await fleet.wait(pi1.stop())
  const pi2 = await fleet.follow('pi2')

  const { key, value } = seen.findLast(({ value }) => value.release)
  const staged = seen.find(({ value }) => value.hidden).value.hidden
  const forgeries = [
    { ...value, signed: undefined },
    { ...value, release: { ...value.release, data: ['app/main'] } },
    { ...value, release: { ...value.release, probationMs: 1 } },
    { ...value, release: undefined },
    { ...value, whole: { ...value.whole, id: 'a'.repeat(64) } },
    { ...value, signed: { ...value.signed, at: value.at + 1 } },
    { ...value, name: 'other' },
    { ...staged, release: value.release, source: true, turn: [pi2.uuid] },
  ]

  await fleet.simulation.run(2_000)
  for (const [index, forgery] of forgeries.entries()) {
    say(key, JSON.parse(JSON.stringify(forgery)))
    await fleet.simulation.run(500)
    t.same(listOffers(pi2), [], `forgery ${index}`)
  }
  t.match(fleet.warnings.join('\n'), /pi2 forbidden shop\/app of builder .* no device has signed/)

  say(`lyre/files/${'0'.repeat(32)}/G`, value)
  await fleet.simulation.run(500)
  t.same(listOffers(pi2), [], 'another series')

  await fleet.follow('pi1')
  await fleet.until('pi2', 'one')
})

for (const [title, aheadMs] of [
  ['a high', 1e15],
  ['an unreachable', 6e15],
] as const) {
  t.test(`${title} number of a thief blocks no update, and allows no replay`, async (t) => {
    const fleet = await setUp(t)
    const { simulation } = fleet
    const laptop = await fleet.start('laptop')
    const pi1 = await fleet.follow('pi1')
    const thief = await fleet.start('thief')
    const { seen, say } = await fleet.record()
    await fleet.wait(fleet.deploy(laptop, 'one'))
    const { key, value } = seen.findLast(({ value }) => value.release)

    simulation.setWallClock(thief, aheadMs)
    await fleet.wait(fleet.deploy(thief, 'stolen'))
    const isTaken = await fleet.wait(fleet.deploy(laptop, 'two', { waitMs: 5_000 })).catch(() => {})
    if (!isTaken) t.match(fleet.warnings.join('\n'), /too high to exceed.*revoke thief/)
    else await fleet.wait(fleet.deploy(thief, 'stolen again'))

    await fleet.change(laptop, (list) => list.revoke('thief'))
    const { length } = fleet.tried
    say(key, { ...value, source: true })
    await fleet.follow('pi2')
    await simulation.run(15_000)
    t.same(fleet.tried.slice(length), [], 'it stays, and does not spread')
    t.match(problemOf(pi1, 'update-unfinished'), /lost the right update. Publish shop\/app again/)

    const builder = await fleet.start('builder')
    simulation.setWallClock(builder, isTaken ? 0 : -1e9)
    await fleet.wait(fleet.deploy(builder, 'three'))
    t.same([fleet.read('pi1'), fleet.read('pi2')], ['three', 'three'])
    t.equal(problemOf(pi1, 'update-unfinished'), '')
  })
}

t.test('the same files spread again when another device signs them', async (t) => {
  const fleet = await setUp(t)
  const laptop = await fleet.start('laptop')
  const thief = await fleet.start('thief')
  const pi1 = await fleet.follow('pi1')
  fleet.simulation.setWallClock(thief, 1e15)
  const { id } = await fleet.share(thief, 'one')
  await fleet.until('pi1', 'one')
  const fetching = new Promise((resolve) =>
    offers(laptop, 'G', (one) => resolve(one.fetch({ to: '/copy' }))),
  )
  await fleet.wait(fetching)
  await fleet.change(laptop, (list) => list.revoke('thief'))
  const share = await fleet.wait(publish(laptop, 'G', ['/copy/app'], { name: APP }))
  t.equal(share.id, id)
  await fleet.simulation.run(3_000)
  share.close()
  t.equal(problemOf(pi1, 'update-unfinished'), '')
  await fleet.follow('pi2')
  await fleet.until('pi2', 'one')
})

t.test('a device that may only share neither installs nor hides an update', async (t) => {
  const fleet = await setUp(t)
  const builder = await fleet.start('builder')
  const reader = await fleet.start('reader')
  await fleet.follow('pi1')
  await fleet.share(builder, 'one')
  await fleet.until('pi1', 'one')
  fleet.simulation.setWallClock(reader, 1e12)
  await fleet.share(reader, 'bad')
  await fleet.simulation.run(3_000)
  await fleet.share(builder, 'two')
  await fleet.follow('pi2')
  await fleet.simulation.run(5_000)
  t.same(fleet.tried.sort(), ['pi1 one', 'pi1 two', 'pi2 two'])
  t.match(fleet.warnings.join('\n'), /pi1 forbidden reader may not update shop\/app/)
})

t.test('the right for one name gives no folder of another name', async (t) => {
  const fleet = await setUp(t)
  const laptop = await fleet.start('laptop')
  const reader = await fleet.start('reader')
  await fleet.follow('pi1')
  await fleet.wait(fleet.deploy(laptop, 'one'))
  await fleet.change(laptop, (list) => list.allow('reader', 'update', 'other'))
  await t.rejects(fleet.wait(fleet.deploy(reader, 'bad', { name: 'other' })), /not from this offer/)
  t.same(fleet.tried, ['pi1 one'])
})

t.test('a member that claims to be a machine steers no rollout of named machines', async (t) => {
  const fleet = await setUp(t)
  const builder = await fleet.start('builder')
  for (const name of ['pi1', 'pi2']) await fleet.follow(name)
  const { seen, say, lyre } = await fleet.record()
  await fleet.wait(fleet.deploy(builder, 'one'))
  await fleet.wait(fleet.deploy(builder, 'two'))

  const { key, value } = seen.findLast(({ value }) => value.release)
  const bad = { id: 'a'.repeat(64), at: 2 ** 53 - 1, files: 1, bytes: 1, pieces: 1 }
  const claim = (more) =>
    say(machineKey(1, 'G'), {
      ...{ series: seriesOf(key), name: APP, hasCheck: true, hasTrial: true, data: ['app/main'] },
      current: { ...value.whole, plain: value, at: value.at, proof: value.signed },
      previous: { ...bad, proof: { ...value.signed, id: bad.id } },
      ...{ floor: { ...value.signed, at: 2 ** 51 }, ...more },
    })
  let state = 'failed'
  lyre.on('value', ({ value }) => {
    const { mark } = value?.hidden?.release ?? {}
    if (mark) claim({ answer: { mark, state }, stop: { ...bad, mark, reason: 'no' } })
  })

  claim({})
  const back = await fleet.wait(fleet.back(builder, { expect: ['pi1', 'pi2'] })).catch((e) => e)
  t.same([fleet.read('pi1'), fleet.read('pi2'), back.rollout.data], ['one', 'one', []])
  t.match(back.message, /failed on reader/, 'it can stop only the rest, under its own name')
  t.ok(seen.at(-1).value.hidden.at < 2 ** 51)

  state = 'done'
  const { length } = fleet.tried
  await t.rejects(fleet.wait(fleet.deploy(builder, 'broken', { expect: ['pi1', 'pi2'] })))
  t.same(fleet.tried.slice(length), ['pi1 broken', 'pi1 one'], 'its success hurries nothing')
})

/** pi1 has had `db` and `main` as data from a device that is revoked, and pi2 is new. */
async function loseSigner(t) {
  const fleet = await setUp(t)
  const laptop = await fleet.start('laptop')
  const thief = await fleet.start('thief')
  await fleet.follow('pi1')
  await fleet.wait(fleet.deploy(thief, 'one', { data: ['db/', 'main'] }))
  await fleet.change(laptop, (list) => list.revoke('thief'))
  await fleet.follow('pi2')
  return { fleet, deploy: (options) => fleet.wait(fleet.deploy(laptop, 'two', options)) }
}

t.test('the data paths of named machines outlast their signer', async (t) => {
  const { deploy } = await loseSigner(t)
  t.same((await deploy({ expect: ['pi1', 'pi2'] })).data, ['app/db/', 'app/main'])
})

t.test('the word of any machine makes no shipped file data', async (t) => {
  const { deploy } = await loseSigner(t)
  await t.rejects(deploy({}), /pi1 has app\/main as data.*--data.*--not-data/)
  t.same((await deploy({ notData: ['main'] })).data, ['app/db/'])
})

t.test('the data paths of a machine that is not named only cause a warning', async (t) => {
  const { fleet, deploy } = await loseSigner(t)
  t.same((await deploy({ expect: ['pi2'] })).data, [])
  t.match(fleet.warnings.join('\n'), /laptop offer-failed pi1 has app\/db\/, app\/main as data/)
})

t.test('a member cannot pass for an expected machine by its name or uuid', async (t) => {
  const fleet = await setUp(t)
  const builder = await fleet.start('builder')
  const { uuid } = await fleet.follow('pi1', { name: 'pi2' })
  const expect = ['pi2', uuid.slice(0, 6)]
  const rollout = fleet.deploy(builder, 'one', { expect, waitMs: 5_000 })
  await t.rejects(fleet.wait(rollout), new RegExp(`missing: ${expect.join(', ')}`))
})

t.test('after enforce, a new laptop continues what unsigned offers have begun', async (t) => {
  const fleet = await setUp(t, { enforce: false })
  const { simulation, network } = fleet
  network.giveKey('old')
  network.allow('key-only', 'join', '')
  const laptop = await fleet.start('laptop')
  const old = await fleet.start('old')
  const pi1 = await fleet.follow('pi1')
  simulation.setWallClock(old, 1e12)
  const share = await fleet.share(old, 'one')
  await fleet.until('pi1', 'one')
  simulation.disk('pi1').writeFile('/opt/app/db', 'data')
  t.match(fleet.warnings.join('\n'), /pi1 would-refuse .* no device has signed it/)
  await fleet.change(laptop, (list) => list.enforce())
  t.match(problemOf(pi1, 'update-unfinished'), /no device has signed it. Publish/)
  share.close()
  const refused = await fleet.share(old, 'two')
  await simulation.run(3_000)
  t.match(
    refused.fleet,
    wholeList([{ state: 'failed', failure: { reason: /no device has signed/ } }]),
  )
  await fleet.share(await fleet.start('builder'), 'three')
  await fleet.until('pi1', 'three')
  await simulation.run(1_000)
  t.same([fleet.tried, fleet.read('pi1', '/opt/app/db')], [['pi1 one', 'pi1 three'], 'data'])
})

t.test('a version that was signed before enforce goes on spreading', async (t) => {
  const fleet = await setUp(t, { enforce: false })
  const laptop = await fleet.start('laptop', { name: 'ada' })
  await fleet.follow('pi1')
  await fleet.wait(fleet.deploy(laptop, 'one'))
  await fleet.change(laptop, (list) => list.enforce())
  const pi2 = await fleet.follow('pi2')
  await fleet.until('pi2', 'one')
  t.equal(listOffers(pi2)[0]?.from, 'laptop/ada')
  t.notMatch(fleet.warnings.join(), /shop/)
})

t.test('a plain fetch continues its folder after enforce, and takes no replay', async (t) => {
  const fleet = await setUp(t, { enforce: false })
  const { simulation } = fleet
  const laptop = await fleet.start('laptop')
  const builder = await fleet.start('builder')
  const fetchOn = async (machine, options = {}) => {
    const lyre = await fleet.start(machine)
    offers(lyre, 'G', (offer) => offer.fetch({ to: '/opt', ...options }))
    return lyre
  }
  const pi1 = await fetchOn('pi1')
  const pi2 = await fetchOn('pi2')
  await fleet.share(builder, 'one')
  await fleet.until('pi1', 'one')
  await fleet.change(laptop, (list) => list.enforce())
  await simulation.run(1_000)
  simulation.partition([[pi2]])
  await fleet.share(laptop, 'two')
  await fleet.until('pi1', 'two')
  await fleet.wait(Promise.all([laptop, builder, pi1].map((lyre) => lyre.stop())))
  simulation.heal()
  await fetchOn('pi1', { overwrite: true })
  await simulation.run(5_000)
  t.equal(fleet.read('pi1'), 'two')
  t.match(fleet.warnings.join('\n'), /pi1 offer-failed .* has a later version than the peers/)
})

/** Installs a text on pi1, with the signature of the builder for that text or another one. */
async function installSigned(fleet, builder, text: string, signed = text) {
  const { simulation } = fleet
  const pi = fleet.network.node('pi1', { name: 'installer' })
  const write = async (lyre, content: string) => {
    simulation.disk(lyre).writeFile('/new/app/main', content)
    for (const path of ['/new/app/main', '/new/app']) await fleet.wait(lyre.disk.utimes(path, 0, 0))
  }
  await write(builder, signed)
  await write(pi, text)
  const signature = await fleet.wait(signVersion(builder, 'G', '/new/app', { name: APP }))
  const tools = { store: createStore(pi.disk, sha256), storage: pi.host.storage }
  const options = { to: '/opt', group: 'G', name: APP, signature }
  return await fleet.wait(installFolder(tools, pi.host.clock, '/new/app', options))
}

t.test('a rollback returns to an installed version that a device has signed', async (t) => {
  const fleet = await setUp(t)
  const builder = await fleet.start('builder')
  t.same((await installSigned(fleet, builder, 'installed')).warnings, [])
  for (const name of ['pi1', 'pi2']) await fleet.follow(name)
  await fleet.wait(fleet.deploy(builder, 'one'))
  await fleet.wait(fleet.back(builder))
  t.same([fleet.read('pi1'), fleet.read('pi2')], ['installed', 'installed'])
})

t.test('a rollback does not spread other files than those that were signed', async (t) => {
  const fleet = await setUp(t)
  const builder = await fleet.start('builder')
  t.match(
    (await installSigned(fleet, builder, 'changed', 'signed')).warnings,
    wholeList([/for other files/]),
  )
  await fleet.follow('pi1')
  await fleet.wait(fleet.deploy(builder, 'one'))
  await t.rejects(fleet.wait(fleet.back(builder)), /no machine .* with the signature/)
})
