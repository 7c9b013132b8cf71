/** Updates that are all or nothing. updates.slow.test.ts cuts the power at each step. */

import { readFileSync } from 'node:fs'
import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { offers, updates } from '../../../../src/libraries/files/index.ts'
import { decodeState, encodeState } from '../../../../src/libraries/updates/machine/state-file.ts'
import { failure } from '../../../support/files.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { createFleet } from '../../../support/updates.ts'

const never = () => new Promise(() => {})

/** A machine that has the version `one`. */
async function withFirst(options = {}, files = {}) {
  const fleet = await createFleet(options)
  await fleet.start()
  await fleet.update({ 'app/main': 'one', ...files })
  return fleet
}

t.test('a version replaces all names of the one before, and two versions are kept', async (t) => {
  const fleet = await withFirst({}, { 'app/old': 'x', notes: 'n' })
  t.same((await fleet.list('/opt')).slice(1), ['app', 'notes'])
  await fleet.update({ 'app/main': 'two', 'tools/a': 'a' })
  t.same((await fleet.list('/opt')).slice(1), ['app', 'tools'])
  t.same(await fleet.list('/opt/app'), ['main'])
  const last = await fleet.update({ 'app/main': 'three' })
  t.same(fleet.tried, ['one', 'two', 'three'])
  t.same(
    fleet.steps.slice(-3).map(({ state }) => state),
    ['fetching', 'trying', 'done'],
  )
  t.has(last, { name: 'app', from: 'ada', has: last.id })
  t.equal((await fleet.versions()).length, 2)
})

t.test('a failed version gives way, and is not tried again after a restart', async (t) => {
  const fleet = await withFirst()
  const has = fleet.steps.at(-1).id
  const failed = { state: 'failed', has, error: { message: /it does not start/ } }
  t.match(await fleet.update({ 'app/main': 'broken', extra: 'x' }), failed)
  t.same((await fleet.list('/opt')).slice(1), ['app'])
  await fleet.restart()
  t.match(await fleet.next('done', 'failed'), failed)
  await fleet.update({ 'app/main': 'broken again' })
  t.same(fleet.tried, ['one', 'broken', 'back to one', 'broken again', 'back to one'])
  t.equal((await fleet.versions()).length, 1)
})

t.test('the status has the version, and a failed update until the next one passes', async (t) => {
  const fleet = await withFirst()
  const watch = fleet.ada.watchStatus()
  const statusAfter = async (text) => {
    const { has } = await fleet.update({ 'app/main': text })
    await fleet.simulation.run(2_000)
    const [{ version, problems }] = watch.list()
    t.equal(version, has.slice(0, 8))
    return problems
  }
  t.match(
    await statusAfter('broken'),
    wholeList([{ code: 'update-failed', subject: 'app', text: /does not start/ }]),
  )
  t.same(await statusAfter('two'), [])
})

t.test('a failed move or clean-up is a problem until an update has repeated it', async (t) => {
  for (const [call, pattern, text] of [
    ['rm', /\.manifest$/, /cannot remove \S+manifest: EIO/],
    ['rename', /app\/saved$/, /cannot move the local files of \S+: EIO/],
  ]) {
    const fleet = await withFirst()
    const problemsAfter = async (main) => {
      await fleet.update({ 'app/main': main })
      await fleet.simulation.run(1_000)
      return fleet.bob.problems().filter(({ code }) => code === 'update-step-failed')
    }

    await fleet.restart({
      trial({ isReturn }) {
        if (isReturn || fleet.read('app/main') !== 'broken') return true
        fleet.disk.writeFile('/opt/app/saved/rows', 'rows')
        return false
      },
    })

    const working = fleet.bob.disk[call]
    fleet.bob.disk[call] = (path, ...more) =>
      pattern.test(path) ? Promise.reject(failure('EIO')) : working(path, ...more)
    t.match(await problemsAfter('broken'), wholeList([{ subject: 'app', text }]))

    fleet.bob.disk[call] = working
    t.same(await problemsAfter('two'), [])
    t.equal(fleet.read('app/saved/rows'), 'rows')
  }
})

t.test('a restart does not hide a failed update, and brings back no mended one', async (t) => {
  const fleet = await withFirst()
  const problemsAfter = async (text) => {
    await fleet.update({ 'app/main': text })
    await fleet.simulation.run(5_000)
    await fleet.restart({ accept: () => false })
    await fleet.simulation.run(5_000)
    const problems = fleet.bob.problems()
    await fleet.restart()
    await fleet.simulation.run(5_000)
    return problems
  }
  t.match(
    await problemsAfter('broken'),
    wholeList([{ code: 'update-failed', text: /does not start/ }]),
  )
  t.same(await problemsAfter('two'), [])
})

t.test('a first version that fails leaves nothing visible', async (t) => {
  const fleet = await createFleet()
  await fleet.start()
  t.has(await fleet.update({ 'app/main': 'broken' }), { state: 'failed', has: undefined })
  t.same([fleet.tried, (await fleet.list('/opt')).slice(1)], [['broken'], []])
  t.has(await fleet.update({ 'app/main': 'one' }), { state: 'done' })
})

t.test('a trial that hangs is aborted, and a failure of the return is named', async (t) => {
  const fleet = await withFirst()
  const signals = []
  const trial = ({ signal, isReturn }) => signals.push(signal) && (isReturn ? false : never())
  await fleet.restart({ trial, trialMs: 5_000 })
  await fleet.next('done')
  const { error } = await fleet.update({ 'app/main': 'two' })
  t.match(error.message, /longer than 5 s; then the previous version failed, too: .* false/)
  t.same([signals.map(({ aborted }) => aborted), fleet.read('app/main')], [[true, false], 'one'])
})

t.test('an interrupted trial repeats without a peer, but not for ever', async (t) => {
  const fleet = await withFirst()
  const attempts = []
  const trial = ({ attempt, isReturn }) => isReturn || (attempts.push(attempt) && never())
  await fleet.restart({ trial })
  await fleet.offer({ 'app/main': 'two' })
  await fleet.next('trying')
  await fleet.simulation.runUntil(fleet.ada.stop())
  let step = { state: 'trying' }
  do {
    await fleet.restart({ trial })
    step = await fleet.next('trying', 'failed')
  } while (step.state === 'trying')
  t.same(attempts, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10])
  t.match(step.error.message, /interrupted 10 times/)
  t.equal(fleet.read('app/main'), 'one')
})

t.test(
  'a stop of the node is no failure, and the trial repeats after its next start without a peer',
  async (t) => {
    const fleet = await createFleet({ trial: ({ attempt }) => attempt > 1 || never() })
    await fleet.start()
    await fleet.offer({ 'app/main': 'one' })
    await fleet.next('trying')
    await fleet.simulation.runUntil(Promise.all([fleet.ada.stop(), fleet.bob.stop()]))
    await fleet.bob.start()
    t.has(await fleet.next('done', 'failed'), { state: 'done', offer: undefined })
  },
)

t.test('of the versions that come during a trial, the last one follows it', async (t) => {
  const ends = []
  const fleet = await createFleet({ trial: () => new Promise((end) => ends.push(end)) })
  await fleet.start()
  await fleet.offer({ 'app/main': 'one' })
  await fleet.next('trying')
  for (const text of ['two', 'three']) {
    await fleet.offer({ 'app/main': text })
    await fleet.simulation.run(3_000)
  }
  t.equal(fleet.read('app/main'), 'one')
  ends[0]()
  await fleet.next('trying')
  t.equal(fleet.read('app/main'), 'three')
})

t.test('only its publisher can bring an earlier version back', async (t) => {
  const fleet = await withFirst()
  const { simulation, networkKey, ada } = fleet
  const eve = simulation.createLyre({ networkKey })
  await eve.start()
  const offer = await simulation.runUntil(new Promise((found) => offers(eve, 'G', found)))
  await simulation.runUntil(offer.fetch({ to: '/in' }))
  await simulation.runUntil(eve.stop())
  await fleet.update({ 'app/main': 'two' })
  await simulation.runUntil(ada.stop())
  await fleet.restart()
  await eve.start()
  t.has(await fleet.next('outdated', 'done'), { state: 'outdated' })
  t.equal(fleet.read('app/main'), 'two')
  await fleet.offer('/1')
  await ada.start()
  await fleet.next('done')
  t.same(fleet.tried, ['one', 'two', 'one'])
})

t.test('files of the application follow the visible version, also back', async (t) => {
  const fleet = await withFirst({}, { 'app/logs/.keep': '' })
  const { simulation, disk } = fleet
  const former = await simulation.runUntil(fleet.bob.disk.realpath('/opt/app'))
  const names = ['app/.env', 'app/data/db', 'app/logs/today']
  for (const name of names) disk.writeFile(`/opt/${name}`, name)
  await fleet.update({ 'app/main': 'broken' })
  t.same(names.map(fleet.read), names)
  await fleet.update({ 'app/main': 'two' })
  t.equal(disk.readFile(`${former}/data/db`, 'utf8'), 'app/data/db', 'for a program that runs on')
  await fleet.update('/1')
  for (const text of ['three', 'four']) await fleet.update({ 'app/main': text })
  t.same(names.map(fleet.read), names)
  t.same(await fleet.list('/opt/app/logs'), ['today'])
})

t.test('folders that may not be written take local files, and go with their version', async (t) => {
  const fleet = await createFleet()
  const { simulation, ada, bob } = fleet
  await fleet.start()
  for (const text of ['one', 'two', 'three']) {
    simulation.disk(ada).writeFile(`/${text}/app/main`, text)
    await simulation.runUntil(ada.disk.chmod(`/${text}/app`, 0o555))
    t.has(await fleet.update(`/${text}`), { state: 'done' })
    if (text === 'one') fleet.disk.writeFile('/opt/app/.env', 'mine')
  }
  const { mode } = await simulation.runUntil(bob.disk.stat('/opt/app'))
  t.same(
    [fleet.read('app/.env'), mode & 0o777, (await fleet.versions()).length],
    ['mine', 0o555, 2],
  )
})

t.test('a file that the publisher has left out stays', async (t) => {
  const fleet = await withFirst({}, { 'app/secret': 's' })
  await fleet.simulation.runUntil(fleet.ada.disk.mkdir('/2/app', { recursive: true }))
  await fleet.simulation.runUntil(fleet.ada.disk.symlink('/etc/secret', '/2/app/secret'))
  await fleet.update({ 'app/main': 'two' })
  t.same(['app/main', 'app/secret'].map(fleet.read), ['two', 's'])
})

t.test('a file that the user has changed holds an update up until it is removed', async (t) => {
  const fleet = await withFirst()
  fleet.disk.writeFile('/opt/app/main', 'mine')
  const { error } = await fleet.update({ 'app/main': 'two' })
  t.match(error, { entries: wholeList([{ name: 'app/main' }]) })
  t.same([fleet.read('app/main'), fleet.tried], ['mine', ['one']])
  await fleet.simulation.runUntil(fleet.bob.disk.rm('/opt/app/main'))
  await fleet.next('done')
  t.equal(fleet.read('app/main'), 'two')
})

t.test('the folder of a plain fetch becomes the previous version', async (t) => {
  const fleet = await createFleet()
  const { simulation, bob } = fleet
  await fleet.offer({ 'app/main': 'one', 'app/old': 'x' })
  await bob.start()
  const offer = await simulation.runUntil(new Promise((found) => offers(bob, 'G', found)))
  await simulation.runUntil(offer.fetch({ to: '/opt' }))
  fleet.disk.writeFile('/opt/app/data', 'data')
  await fleet.offer({ 'app/main': 'broken' })
  await fleet.restart()
  await fleet.next('failed')
  await fleet.update({ 'app/main': 'two' })
  t.same(fleet.tried, ['broken', 'back to one', 'two'])
  t.same(await fleet.list('/opt/app'), ['data', 'main'])
})

t.test('the names of another publisher are taken only with overwrite', async (t) => {
  const fleet = await withFirst()
  const eve = fleet.simulation.createLyre({ name: 'eve', networkKey: fleet.networkKey })
  await eve.start()
  await fleet.offer({ 'app/main': 'of eve' }, eve)
  t.match(await fleet.next('done', 'failed'), { error: { message: /app in \/opt is not from/ } })
  t.equal(fleet.read('app/main'), 'one')
  await fleet.restart({ overwrite: true, accept: ({ from }) => from === 'eve' })
  await fleet.next('done')
  t.equal(fleet.read('app/main'), 'of eve')
})

t.test('the previous version returns although the failed one has filled the disk', async (t) => {
  const fleet = await createFleet({
    trial({ isReturn }) {
      fleet.tried.push(fleet.read('app/main'))
      fleet.disk.isFull ||= fleet.read('app/main') === 'greedy'
      return isReturn || !fleet.disk.isFull
    },
  })
  await fleet.start()
  await fleet.update({ 'app/main': 'one' })
  await fleet.offer({ 'app/main': 'greedy' })
  await fleet.next('full', 'failed')
  t.same(fleet.tried, ['one', 'greedy', 'one'])
})

t.test('a second updater of a folder is refused until the first has closed', async (t) => {
  const fleet = await withFirst()
  const first = fleet.updates
  const { simulation, networkKey } = fleet
  fleet.bob = simulation.createLyre({ networkKey }, { machine: 'shelf' })
  await fleet.start()
  t.match(await fleet.next('done', 'failed'), { error: { message: /process \d+ updates \/opt/ } })
  await fleet.simulation.runUntil(first.close())
  t.has(await fleet.next('done', 'failed'), { state: 'done' })
})

t.test('a disk without links is refused, by default with a warning', async (t) => {
  const fleet = await createFleet({ onUpdate: undefined })
  Object.assign(fleet.bob.disk, { symlink: () => Promise.reject(failure('EPERM')) })
  const warned = new Promise((found) => fleet.bob.on('warning', found))
  await fleet.start()
  await fleet.offer({ 'app/main': 'one' })
  const text = /needs symbolic links.*\/opt has none \(EPERM\)/
  t.match(await fleet.simulation.runUntil(warned), { code: 'offer-failed', text })
})

t.test('a damaged state does not cost the visible version', async (t) => {
  const fleet = await withFirst()
  fleet.disk.writeFile(`/opt/${(await fleet.list('/opt'))[0]}/state.json`, '{"vers')
  await fleet.update({ 'app/main': 'broken' })
  t.same(fleet.tried, ['one', 'broken', 'back to one'])
})

t.test('wrong options and updates in an open network are refused', async (t) => {
  const lyre = new Simulation({ seed: 1 }).createLyre()
  const call = (options) => () => updates(lyre, 'G', options)
  t.throws(call(undefined), /needs the option to/)
  t.throws(call({ to: 'a', trial: 'npm test' }), /trial has to be a function/)
  t.throws(call({ to: 'a', trialMs: 0 }), /trialMs has to be/)
  t.throws(call({ to: 'a' }), /needs a sealed network/)
  t.throws(call({ to: 'a', trial() {} }), /needs a sealed network/)
  t.same(lyre.ownGroups(), [])
})

t.test('a state of format version 1 is read whole, and a later one is refused', async (t) => {
  const sample = new URL('../../../fixtures/samples/updates/state', import.meta.url)
  const text = readFileSync(sample, 'utf8')
  const state = decodeState(text, 'file')
  t.match(state, {
    pending: { kind: 'trial' },
    failed: wholeList([{ reason: 'it does not start' }]),
  })
  t.same(JSON.parse(encodeState(state)), JSON.parse(text))
  t.throws(() => decodeState('{"version":2}', 'file'), /later version of Lyre has written file/)
  t.equal(decodeState(text.replace(/"id": "\w+"/, '"id": "../.."'), 'file'), undefined)
})

t.test('updates() calls the method trial of an instance', async (t) => {
  class Options {
    to = '/opt'
    #isGood = false
    trial() {
      return this.#isGood
    }
  }
  const fleet = await createFleet()
  const texts = []
  fleet.bob.on('warning', ({ text }) => texts.push(text))
  updates(fleet.bob, 'G', new Options())
  await fleet.bob.start()
  await fleet.offer({ 'app/main': 'one' })
  await fleet.simulation.run(20_000)
  t.match(texts.join(), /its trial returned false/)
})

t.test('accept is awaited, and only a truthy result takes the offer', async (t) => {
  for (const [accept, text, warnings] of [
    [async () => false, undefined, 0],
    [({ name }) => name.match(/shop/), undefined, 0],
    [() => {}, undefined, 1],
    [async ({ name }) => name.match(/app/), 'one', 0],
  ]) {
    const fleet = await createFleet({ accept })
    let count = 0
    fleet.bob.on('warning', ({ code }) => code === 'offer-failed' && count++)
    await fleet.start()
    await fleet.offer({ 'app/main': 'one' })
    await fleet.simulation.run(20_000)
    t.same([fleet.read('app/main'), count], [text, warnings], String(accept))
  }
})

t.test('a late accept of an earlier version changes nothing', async (t) => {
  const answers = []
  const fleet = await createFleet({ accept: () => new Promise((answer) => answers.push(answer)) })
  await fleet.start()
  for (const [index, text] of ['one', 'two'].entries()) {
    await fleet.offer({ 'app/main': text })
    await fleet.simulation.runUntil(() => answers.length > index)
  }
  for (const answer of answers.toReversed()) answer(true)
  await fleet.simulation.runUntil(fleet.updates.settled())
  t.same(fleet.tried, ['two'])
})
