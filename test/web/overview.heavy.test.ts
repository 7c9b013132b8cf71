/** What is wrong in a simulated network, and the events of its roles and updates. */

import t from 'tap'
import { statusKey } from '../../protocol/files/fleet.ts'
import { FORMER_ROLE } from '../../src/fleet/common/device-listing.ts'
import { devices } from '../../src/libraries/devices/index.ts'
import { publish } from '../../src/libraries/files/index.ts'
import { whileLeader } from '../../src/libraries/leaders/index.ts'
import { Problems } from '../../src/node/warnings/problems.ts'
import { troublesOf } from '../../web/page/overview/problems.ts'
import { settingsOf } from '../../web/server/tab-rights.ts'
import { LiveView } from '../../web/server/view-models/live-view.ts'
import { simulatedDevices } from '../support/devices.ts'
import { wholeList } from '../support/list-patterns.ts'
import { startNodes } from '../support/simulation.ts'

/** The view of the node `host`, whose peers are ada and bob. */
async function watch(t) {
  const members = ['host', 'ada', 'bob'].map((name) => ({ name, group: 'G' }))
  const { simulation, nodes } = await startNodes(t, ...members)
  const [host, ada, bob] = nodes
  const view = new LiveView(host)
  t.teardown(() => view.close())
  await simulation.run(2_000)
  const told = (pattern) =>
    view
      .viewModel({})
      .events.map(({ who, text }) => `${who} ${text}`)
      .filter((line) => pattern.test(line))
      .reverse()
  const wrong = () =>
    troublesOf(view.viewModel({}), undefined).map(({ who, text }) => `${who} ${text}`)
  return { simulation, view, host, ada, bob, told, wrong }
}

t.test('elections are events, and a node that has died is wrong', async (t) => {
  const { simulation, ada, bob, told, wrong } = await watch(t)
  const work = ({ signal }) => new Promise((resolve) => signal.addEventListener('abort', resolve))
  bob.set('lyre/leaders/', 'no role has this name')
  void whileLeader(ada, 'gardener', work, { voters: 'none' })
  await simulation.run(30_000)
  t.same(wrong(), [])
  simulation.crash(ada, { by: 'power' })
  await simulation.run(60_000)
  void whileLeader(bob, 'gardener', work, { voters: 'none' })
  await simulation.run(30_000)
  t.same(told(/gardener/), [
    'ada was elected to lead gardener',
    'ada no longer leads gardener',
    'bob was elected to lead gardener',
  ])
  t.same(wrong(), ['ada is gone, and did not say goodbye'])
})

t.test('a failed update stays wrong without its offer, until another version comes', async (t) => {
  const { simulation, ada, bob, told, wrong } = await watch(t)
  const offer = (text) => {
    simulation.disk(ada).writeFile('/app', text)
    return simulation.runUntil(publish(ada, 'G', ['/app']))
  }
  const share = await offer('broken')
  const { id } = share
  const { key } = ada.ownValues().find(({ key }) => key.startsWith('lyre/files/'))
  await simulation.run(2_000)
  bob.set(statusKey(key), { state: 'failed', id, reason: 'it crashed' })
  await simulation.run(2_000)
  share.close()
  await simulation.run(2_000)
  const failure = [`bob failed to update app to version ${id.slice(0, 8)}: it crashed`]
  t.same([told(/update/), wrong()], [failure, failure])

  const end = Problems.of(bob).raise(t, 'update-failed', 'any words', { version: id.slice(0, 8) })
  await simulation.run(2_000)
  t.same(wrong(), ['bob any words'], 'a problem about that version stands for the failure')
  end()
  await offer('mended')
  await simulation.run(2_000)
  t.same(wrong(), [])
})

t.test('the problems of all nodes are listed, the worst first, until they end', async (t) => {
  const { simulation, view, host, ada, wrong } = await watch(t)
  host.report('fan-slow', 'clean the fan', { severity: 'warning' })
  const end = ada.report('probe-unplugged', 'check the cable', { subject: 'probe 2' })
  wrong()
  await simulation.run(3_000)
  t.same(wrong(), ['ada probe 2: check the cable', 'host clean the fan'])
  const { statuses } = view.viewModel({})
  await simulation.run(1_234.5)
  t.same(view.viewModel({}).statuses, statuses, 'time alone changes nothing that a tab has to get')
  end()
  await simulation.run(3_000)
  t.same(wrong(), ['host clean the fan'])
})

t.test('a report about a dismissed node is an alarm, however the node has ended', async (t) => {
  const { simulation, view, host, ada, bob } = await watch(t)
  bob.set('level', 1)
  simulation.crash(ada, { by: 'power' })
  await simulation.run(60_000)
  const reporter = await install(simulation, 'reporter')
  const later = new LiveView(reporter)
  t.teardown(() => later.close())
  await simulation.runUntil(bob.stop())
  for (const subject of ['ada', 'bob'])
    host.report('cold', 'is cold', { subject, severity: 'warning' })
  await simulation.run(3_000)

  for (const each of [view, later]) {
    for (const id of ['*', 'ada']) each.dismiss(id)
    t.strictSame(
      troublesOf(each.viewModel({}), undefined).map(({ who, kind, isAlarm }) => [
        who,
        kind,
        isAlarm,
      ]),
      [
        ['ada', 'bad', true],
        ['bob', 'bad', true],
      ],
    )
  }
})

t.test('a node that dies unseen keeps its last alarm as long as its values', async (t) => {
  const { simulation, view, ada, wrong } = await watch(t)
  const end = ada.report('open', 'is open', { subject: 'ada' })
  ada.report('warm', 'is too warm', { subject: 'ada' })
  ada.report('wet', 'is wet', { subject: 'bob' })
  await simulation.run(3_000)
  end()
  await simulation.run(3_000)
  simulation.crash(ada, { by: 'power' })
  await simulation.run(60_000)
  const kept = ['ada is too warm (last report)', 'ada is gone, and did not say goodbye']
  t.strictSame(wrong(), kept)

  view.dismiss('*')
  t.strictSame(wrong(), [])
  view.restoreDismissed()
  t.strictSame(wrong(), kept)
  await install(simulation, 'ada')
  t.strictSame(wrong(), [])
})

t.test('a crash that all peers report is one line, which a person can dismiss', async (t) => {
  const { simulation, view, ada, wrong } = await watch(t)
  simulation.crash(ada, { by: 'power' })
  await simulation.run(60_000)
  const later = simulation.createLyre({ name: 'later' })
  await simulation.runUntil(later.start())
  const laterView = new LiveView(later)
  t.teardown(() => laterView.close())
  const both = () => [wrong(), troublesOf(laterView.viewModel({}), undefined).map(({ who }) => who)]
  both()
  await simulation.run(5_000)
  t.same(both(), [['ada is gone, and did not say goodbye'], ['ada']])
  for (const each of [view, laterView])
    each.dismiss(troublesOf(each.viewModel({}), undefined)[0].dismissal)
  t.same(both(), [[], []])

  for (const each of [view, laterView]) {
    t.strictSame(each.viewModel({}).dismissed, ['ada'])
    each.restoreDismissed()
    t.strictSame(each.viewModel({}).dismissed, [])
  }
  t.same(both(), [['ada is gone, and did not say goodbye'], ['ada']])
})

/** Starts a node that has a state folder on a machine of its own. */
async function install(simulation, name, machine = name) {
  const node = simulation.createLyre({ name, state: '/state' }, { machine })
  await simulation.runUntil(node.start())
  await simulation.run(2_000)
  return node
}

t.test('a node that loses power is one line at any time, also beside a twin', async (t) => {
  const { simulation, view, wrong } = await watch(t)
  await install(simulation, 'pump', 'south')
  simulation.crash(await install(simulation, 'pump', 'north'), { by: 'power' })
  const seen = new Set()
  for (let count = 0; count < 60; count++) {
    await simulation.run(1_000)
    seen.add(wrong().join())
  }
  t.same([...seen], ['', 'pump does not answer', 'pump is gone, and did not say goodbye'])
  view.dismiss('*')
  t.same(wrong(), [])
})

t.test('a namesake does not hide a node that died before the server started', async (t) => {
  const { simulation } = await watch(t)
  simulation.crash(await install(simulation, 'bed'), { by: 'power' })
  await simulation.run(60_000)
  const view = new LiveView(await install(simulation, 'later'))
  t.teardown(() => view.close())
  const trial = simulation.createLyre({ name: 'bed' })
  trial.set('level', 1)
  await simulation.runUntil(trial.start())
  view.viewModel({})
  await simulation.run(3_000)
  await simulation.runUntil(trial.stop())
  await simulation.run(3_000)
  view.dismiss(trial.uuid)
  t.match(troublesOf(view.viewModel({}), undefined), {
    0: { kind: 'bad', who: 'bed', text: /^has fallen silent/ },
    length: 1,
  })
})

t.test('a dismissed node that returns is no dismissed problem any more', async (t) => {
  const { simulation, view } = await watch(t)
  simulation.crash(await install(simulation, 'pump'), { by: 'power' })
  await simulation.run(60_000)
  view.dismiss('*')
  await install(simulation, 'pump')
  t.strictSame(view.viewModel({}).dismissed, [])
})

t.test('a dismissal hides one absence of a node, and not the next one', async (t) => {
  const { simulation, view, host, wrong } = await watch(t)
  const crash = async () => {
    const pump = await install(simulation, 'pump')
    await simulation.run(10_000)
    simulation.crash(pump, { by: 'power' })
    await simulation.run(60_000)
  }
  await crash()
  view.dismiss('*')
  t.same(wrong(), [])
  await crash()
  // These push the dead node out of the picture.
  for (let count = 0; count < 250; count++) {
    const peer = { uuid: `${count}`, name: 'n', headers: {}, groups: [], endpoint: '' }
    host.emit('enter', { type: 'enter', peer })
  }
  await simulation.run(600_000)
  for (let count = 0; count < 250; count++) {
    const peer = { uuid: `${count}`, name: `n${count}`, headers: {}, groups: [], endpoint: '' }
    host.emit('exit', { type: 'exit', peer, cause: 'link' })
  }
  t.match(wrong().at(-1), /^pump has fallen silent/)
})

t.test('the node of the server has an uptime and a version, like its peers', async (t) => {
  const { simulation } = await watch(t)
  const node = simulation.createLyre({ name: 'web' })
  const view = new LiveView(node)
  t.teardown(() => view.close())
  await simulation.run(5_000)
  await simulation.runUntil(node.start())
  Problems.of(node).setVersion(t, 'c0ffee')
  await simulation.run(60_000)
  const { now, statuses } = view.viewModel({})
  t.same([Math.round((now - statuses[0].startedAt) / 1_000), statuses[0].version], [60, 'c0ffee'])
})

t.test('a setting that a tab may not write is listed as such', async (t) => {
  const { simulation } = await startNodes(t)
  const network = await simulatedDevices(simulation)
  network.admit('host', { roles: ['hosts'] })
  const host = network.node('host')
  await simulation.runUntil(host.start())
  const code = { map: 'doors', key: 'code' }
  const rows = [{ settings: [code, code, { map: 'doors', key: 'card/*' }] }]
  t.strictSame(settingsOf(host, rows), [{ ...code, isAllowed: false }])
})

t.test('nodes have their devices, and a device without a node is wrong', async (t) => {
  const { simulation } = await startNodes(t)
  const network = await simulatedDevices(simulation)
  for (const name of ['shed', 'host', 'door']) network.admit(name, { roles: [`${name}s`] })
  network.admit('left-lyre-dev', { roles: [FORMER_ROLE] })
  const [host, door, laptop] = ['host', 'door', 'laptop'].map((name) => network.node(name))
  const view = new LiveView(host)
  t.teardown(() => view.close())
  const wrong = () =>
    troublesOf(view.viewModel({}), undefined).map(({ who, text }) => `${who} ${text}`)

  await Promise.all([host.start(), door.start()])
  t.same(wrong(), [], 'the others have had no time to answer')

  await simulation.run(5_000)
  const { nodes, details, missingDevices } = view.viewModel({ node: door.uuid })
  t.has(
    nodes,
    wholeList([
      { device: { name: 'host' } },
      { device: { name: 'door', roles: wholeList(['doors']) } },
    ]),
  )
  t.has(Object.fromEntries(details.Device), { Name: 'door', Roles: 'doors' })
  t.same(wrong(), ['shed is missing: check its power, its network and its programs'])

  view.dismiss(missingDevices[0].id)
  t.strictSame(
    view.viewModel({}).missingDevices,
    [],
    'the page keeps a part that a scene leaves out',
  )
  t.strictSame(view.viewModel({}).dismissed, ['shed'])

  await laptop.start()
  await simulation.runUntil(devices(laptop).revoke('door'))
  await simulation.run(1_000)
  t.notMatch(wrong().join(), /shed|door is (gone|missing)/)
  t.match(view.viewModel({ node: door.uuid }).events[0], { text: /^is locked out/ })
})
