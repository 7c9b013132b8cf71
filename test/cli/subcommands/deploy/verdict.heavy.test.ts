/** What the deploy of a project waits for, what stops it, and what it leaves running. */

import t from 'tap'
import { LYRE_VERSION } from '../../../../src/base/version.ts'
import { servePrograms } from '../../../../src/fleet/updater/program-server.ts'
import { StatusWatch } from '../../../../src/node/status/status-watches.ts'
import { asVisitor } from '../../../../src/visitors/visitor-headers.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { begin, FAN, POSIX } from '../../../support/project-site.ts'

t.test('a problem that clears within a minute is named, and fails no deploy', POSIX, async (t) => {
  const { site, command } = await begin(t, (name) => ({
    trial() {
      if (name === 'a') site.simulation.schedule(45_000, site.nodes.a.report('cold', 'it warms up'))
    },
  }))
  t.match(await command('deploy'), {
    code: 0,
    text: /waiting up to a minute/,
    errors: /for a while, a: it warms up/,
  })
})

t.test('a crash after the probation stops further machines', POSIX, async (t) => {
  const { site, command, announce, describe, boot } = await begin(t, (name) => ({
    trial({ id }) {
      const crashes = [{ version: id.slice(0, 16), count: 1, location: 'fan.js:7' }]
      if (name === 'b' && site.read('b') === 'late') announce('a', { crashes })
    },
  }))
  const fan = { programs: ['fan'] }
  describe({ machines: { a: fan, b: fan, c: fan } })
  await boot('c')
  await command('deploy')

  t.match(await command('deploy --batch 1', 'late'), {
    code: 1,
    errors: /fan has crashed on a, at fan.js:7.* deploy --back/s,
  })
  t.equal(site.read('c'), 'one')
  t.has(await command('deploy --back'), { code: 0 })
  t.same(site.texts(), ['one', 'one', 'one'])
})

t.test('the same bytes with new dates restart nothing, and need no probation', POSIX, async (t) => {
  const { site, command } = await begin(t)
  await command('deploy', 'one', 1)
  const begunAt = site.simulation.now
  t.match(await command('deploy --probation 1m', 'one', 2), { code: 0, text: /nothing to do/ })
  t.ok(site.simulation.now - begunAt < 10_000)
  t.match((await command('deploy --json', 'one', 3)).text, /"event":"rollout".*"ok":true/)
  t.same(site.tried, ['a one', 'b one'])
})

t.test('the same bytes still restore a file that somebody has removed', POSIX, async (t) => {
  const { site, command } = await begin(t)
  await command('deploy', 'one', 1)
  await site.simulation.runUntil(site.nodes.a.disk.rm('/opt/app/db/log'))
  site.nodes.a.report('monitor-failed', 'fan does not run', { subject: 'fan' })
  t.match(await command('deploy', 'one', 2), { code: 0, errors: /a: fan .* existed already/ })
  t.same([site.read('a', 'db/log'), site.tried], ['one', ['a one', 'b one', 'a one']])
})

t.test('the same bytes reach a machine that lacks them, and restart no other', POSIX, async (t) => {
  let isBroken = true
  const { site, command } = await begin(t, (name) => ({ accept: () => name === 'a' || !isBroken }))
  await command('deploy --wait 10s', 'one', 1)
  isBroken = false
  t.has(await command('deploy', 'one', 2), { code: 0 })
  t.same(site.tried, ['a one', 'b one'])
})

t.test('code that an install has brought to all machines restarts nothing', POSIX, async (t) => {
  const { site, command, boot, install } = await begin(t)
  await command('deploy', 'one', 1)
  site.off('a', 'b')
  for (const name of ['a', 'b']) await install(name, 'two').then(() => boot(name))
  await site.simulation.run(60_000)
  t.match(await command('deploy', 'two', 3), { code: 0, text: /nothing to do/ })
  t.same(site.tried, ['a one', 'b one'])
})

t.test('code that an install has brought reaches a machine that was off', POSIX, async (t) => {
  const { site, command, boot, install } = await begin(t)
  await command('deploy', 'one', 1)
  site.off('a', 'b')
  await install('a', 'two')
  await boot('a')
  await site.simulation.run(60_000)

  t.has(await command('deploy', 'two', 3), { code: 1 })
  await boot('b')
  await site.simulation.run(60_000)
  t.same(site.texts(), ['two', 'two'])
})

t.test('a deploy names a stopped program before it starts it', POSIX, async (t) => {
  const { command, announce } = await begin(t)
  await command('deploy', 'one', 1)
  announce('b', { state: 'stopped' })
  t.match(await command('deploy', 'two'), { code: 0, errors: /stopped by hand: fan on b/ })
})

t.test('the same bytes start a stopped program, and fail if that fails', POSIX, async (t) => {
  const { site, command, announce } = await begin(t)
  await command('deploy', 'one', 1)
  announce('b', { state: 'stopped' })
  let restart = async () => {}
  const programs = { app: 'app', names: ['fan'], isOnTrial: () => false }
  const options = asVisitor({ name: 'b', networkKey: site.networkKey })
  const updater = site.simulation.createLyre(options, { machine: 'b' })
  servePrograms(updater, { ...programs, restart: () => restart() })
  await updater.start()

  t.match(await command('deploy', 'one', 2), {
    code: 0,
    errors: /by hand: fan on b/,
    text: /runs again/,
  })
  t.same(site.tried, ['a one', 'b one'])
  restart = () => Promise.reject(new Error('it has crashed'))
  t.match(await command('deploy', 'one', 3), { code: 1, errors: /fan does not run on b/ })
})

t.test('status forgets a crash loop that a new version has ended', POSIX, async (t) => {
  const { site, command, announce } = await begin(t)
  const { simulation, networkKey } = site
  await command('deploy')
  let fan = simulation.createLyre({ name: 'b/fan', networkKey, state: '/fan' }, { machine: 'b' })
  for (let count = 0; count < 4; count++) {
    await simulation.runUntil(fan.start())
    await simulation.run(20_000)
    simulation.crash(fan, { by: 'kill' })
    fan = simulation.restart(fan)
  }
  await simulation.runUntil(fan.start())

  const crashes = [{ version: 'f00d', count: 4 }]
  announce('b', { state: 'restarted', crashes })
  t.match(await command('status'), { code: 1, text: /peer-restarting/ })
  announce('b', { state: 'steady', crashes })
  t.has(await command('status'), { code: 0 })
})

t.test('deploy and status take the same words for --expect', POSIX, async (t) => {
  const { site, command } = await begin(t)
  const flag = `--expect a.local,b#${site.nodes.b.uuid.slice(0, 6)}`
  for (const name of ['deploy', 'status']) t.has(await command(`${name} ${flag}`), { code: 0 })
})

t.test('a server gets a version first, and gives it up last', POSIX, async (t) => {
  const { site, command, describe, boot } = await begin(t)
  const programs = { fan: { run: 'fan.js' }, door: { run: 'fan.js', may: { serve: ['door'] } } }
  describe({ programs, machines: { a: FAN, ab: { programs: ['door'] }, b: FAN } })
  await boot('ab')
  await command('deploy')

  await command('deploy --batch 1', 'two')
  await command('deploy --batch 1 --back')
  t.same(site.tried.slice(3), ['ab two', 'a two', 'b two', 'a one', 'b one', 'ab one'])
})

/** Each kind of deploy, in an order in which all have something to do. */
const deploysOf = ({ app }) => [
  'deploy',
  'deploy --code-only',
  'deploy --back',
  `deploy ${app} --group G --as app`,
]

t.test('a deploy ends with the present text of what still fails status', POSIX, async (t) => {
  let count = 0
  const refuse = () => site.nodes.b.report('cloud', `token ${++count} is refused`)
  const { site, command, project } = await begin(t, () => ({
    check: () => true,
    trial: () => void refuse(),
  }))
  refuse()

  for (const line of deploysOf(project)) {
    const { code, errors } = await command(line, line)
    const [reason, last] = errors.trimEnd().split('\n').slice(-2)
    t.equal(code, 0, line)
    t.match(reason, `b: token ${count} is refused`)
    t.match(last, 'lyre status still fails')
  }
})

t.test('a deploy that mends a failed one does not say that status fails', POSIX, async (t) => {
  const { site, command, project } = await begin(t, (name) => ({
    check: () => true,
    trial: () => name === 'a' || site.read(name) !== 'broken',
  }))
  await command('deploy')
  for (const line of deploysOf(project)) {
    t.has(await command('deploy', 'broken'), { code: 1 })
    const { code, errors } = await command(line, line)
    t.equal(code, 0, line)
    t.notMatch(errors, 'still fails')
  }
})

t.test(
  'one line names the machines with an earlier updater, and fails nothing',
  POSIX,
  async (t) => {
    const versions = { a: '0.9.1', b: LYRE_VERSION, c: '100.0.0', d: '0.8.0', other: '0.8.0' }
    const { list } = StatusWatch.prototype
    t.teardown(() => Object.assign(StatusWatch.prototype, { list }))
    StatusWatch.prototype.list = function () {
      return list
        .call(this)
        .map((one) => ({ ...one, lyreVersion: versions[one.peer.name] ?? null }))
    }

    const { site, command, describe, boot } = await begin(t)
    describe({ machines: { a: FAN, b: FAN, c: FAN, d: FAN } })
    for (const name of ['c', 'd']) await boot(name)
    const { simulation, networkKey } = site
    await simulation.runUntil(simulation.createLyre({ name: 'other', networkKey }).start())

    const { code, errors } = await command('deploy')
    t.equal(code, 0)
    t.match(errors.match(/.*updater.*/g), wholeList([/: a, d have an updater .* run .* install /]))
  },
)
