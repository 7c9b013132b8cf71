/** How install, deploy and status treat the list of devices of a project. */

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import t, { type Test } from 'tap'
import { describeRights } from '../../../cli/subcommands/devices/project-rules.ts'
import { createOperator } from '../../../cli/subcommands/install/terminal-operator.ts'
import { reviewAfterChange } from '../../../cli/subcommands/map/unauthorized-entries.ts'
import { addRules } from '../../../src/fleet/deploy/deploy-rules.ts'
import { isOwner, readList } from '../../../src/fleet/laptop/device-list.ts'
import { beginList, finishList, showList } from '../../../src/fleet/laptop/project-list.ts'
import { planAdmission } from '../../../src/fleet/plan/admission.ts'
import { planList } from '../../../src/fleet/plan/list-plan.ts'
import { wantedMachineOf } from '../../../src/fleet/plan/wanted.ts'
import { devices } from '../../../src/libraries/devices/index.ts'
import { readProject } from '../../../src/project/read.ts'
import { formatRule, rulesOf } from '../../../src/project/rights.ts'
import { simulatedDevices } from '../../support/devices.ts'
import { newFolder } from '../../support/folders.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { startNodes } from '../../support/simulation.ts'

const programs = {
  door: { run: 'door.js', nodes: ['lock'], may: { serve: ['door'] } },
  bell: { run: 'bell.js', may: { append: ['rings'] } },
  idle: { run: 'idle.js' },
}
const machines = { a: { programs: ['door', 'bell'] }, b: { programs: ['idle'] } }
const swapped = { a: machines.b, b: machines.a }
const withTab = { roles: { tab: { call: ['door.open'] } } }

function projectWith(t: Test, changes = {}) {
  const file = join(newFolder(t), 'lyre.jsonc')
  writeFileSync(file, JSON.stringify({ name: 'house', programs, machines, ...changes }))
  return readProject(file)
}

/** The house is installed, and then its file has changed. Commands run on the machine `on`. */
async function house(t: Test, changes = {}, on = 'laptop') {
  const { simulation } = await startNodes(t)
  const network = await simulatedDevices(simulation)
  network.allow('house@door', 'serve', 'door')
  network.allow('house@bell', 'append', 'rings')
  network.allow('barn@door', 'serve', 'gate')
  network.admit('barn', { roles: ['barn@door'], nodes: ['gate'] })
  network.admit('a', { roles: ['house@door', 'house@bell', 'barn@door'], nodes: ['lock'] })
  network.admit('b', { roles: ['house@idle'] })

  network.giveKey('stranger')
  if (on === 'runner') network.admit(on, { hasList: false })
  const witness = network.node('b')
  await witness.start()

  const project = projectWith(t, changes)
  const lyre = network.node(on)
  const lines: string[] = []
  const print = (line: string) => lines.push(line)
  const { signal } = new AbortController()
  const context = { lyre, signal, print, warn: print, printJson() {}, output: { ready() {} } }
  const io = { input: new PassThrough(), errors: new PassThrough() }

  const install = async (flags, installed) => {
    const mesh = { ...context, reviewMaps: () => reviewAfterChange(context, flags, io) }
    const operator = { ...createOperator(flags, io, context), visit: (act) => act(mesh) }
    const membership = { listing: await readList(mesh, project), isOwner: isOwner(lyre) }
    const plan = planList({ project, machines: project.machines, order: flags }, membership)
    await showList(operator, plan)
    await beginList(operator, plan)
    return finishList(mesh, plan, installed)
  }

  const list = devices(witness)
  return {
    network,
    list,
    said: () => lines.join('\n'),
    rules: (role: string) => list.list().roles.find(({ name }) => name === role)?.rules ?? [],
    status: () => describeRights(witness, project, {}),
    deploy: (flags = {}) =>
      simulation.runUntil(
        readList(context, project).then(() =>
          addRules(context, createOperator(flags, io, context), project),
        ),
      ),
    install: (flags = {}, count = 2) =>
      simulation.runUntil(install(flags, project.machines.slice(0, count))),
  }
}

t.test('a dashboard and a bridge get the rights of those for whom they act', async (t) => {
  const project = projectWith(t, {
    programs: { page: { lyre: 'web' }, link: { lyre: 'mqtt mqtt://nas --site=home' } },
    machines: { a: { programs: ['page', 'link'] } },
    roles: { ...withTab.roles, bridge: { set: ['on'] } },
  })
  t.same(rulesOf(project).map(formatRule), [
    'house@page may call door.open',
    'house@link may set on',
    'house@link may lead mqtt/home',
    'tab may call door.open',
    'bridge may set on',
  ])
})

for (const command of ['install', 'deploy'] as const) {
  t.test(`${command} shows new rules, and adds them only with consent`, async (t) => {
    const site = await house(t, withTab)
    t.match(site.status(), wholeList([/^Missing .*: tab may call door.open\./]))
    await t.rejects(site[command](), /nothing has changed.* add --yes/)
    t.match(site.said(), '+ tab may call door.open')
    t.same(site.rules('tab'), [])

    await site[command]({ yes: true })
    t.same(site.rules('tab'), [{ right: 'call', pattern: 'door.open' }])
    t.same(site.status(), [])
    await t.resolves(site[command](), 'the next run needs no consent')
  })
}

t.test('only --prune removes rules, after all machines, and none of another project', async (t) => {
  const site = await house(t, { roles: { everyone: { set: ['load'] } } })
  await site.install()
  await t.rejects(site.install({ prune: true }), /add --yes/)
  await site.install({ prune: true, yes: true }, 1)
  t.match(site.status(), wholeList([/^Surplus .*: everyone may set \*, .* install --prune/]))

  await site.install({ prune: true, yes: true })
  t.same(site.rules('everyone'), [{ right: 'set', pattern: 'load' }])
  t.equal(site.rules('barn@door').length, 1)
  t.same(site.status(), [])
})

t.test('--prune reviews the maps if a removed program could write', async (t) => {
  const site = await house(t)
  site.network.allow('house@gone', 'write', 'cards/*')
  await site.install({ prune: true, yes: true })
  t.same(site.rules('house@gone'), [])
  t.match(site.said(), 'no present node keeps a map')
})

t.test('a moved program takes its name along, and its role unless entries need that', async (t) => {
  const site = await house(t, { machines: swapped })
  await site.install({}, 0)
  t.match(site.list.device('a'), { roles: { length: 3 }, nodes: wholeList(['lock']) })

  await site.install()
  t.same(site.list.device('a').nodes, [])
  t.same(site.list.device('a').roles, ['house@bell', 'barn@door'])
  await site.install({ prune: true, yes: true })
  t.same(site.list.device('a').roles, ['barn@door'])
})

t.test('a machine that has left the file loses only a name that has moved', async (t) => {
  const site = await house(t, { machines: { b: { programs: ['door', 'bell', 'idle'] } } })
  await site.install({ prune: true, yes: true })
  t.match(site.list.device('a'), { roles: { length: 3 }, nodes: { length: 0 } })
})

t.test('a name is not taken from a device of another project', async (t) => {
  const idle = { run: 'idle.js', nodes: ['gate'] }
  const site = await house(t, { programs: { ...programs, idle } })
  await t.rejects(site.install({ yes: true }), /devices set barn --node gate --remove/)
})

t.test('a computer that is no owner may do what leaves the list as it is', async (t) => {
  const advice = /run this on laptop, or first run .* devices recover/
  const unchanged = await house(t, {}, 'barn')
  t.equal(await unchanged.install(), 0)
  await t.rejects(unchanged.install({ replace: true }), advice)
  await t.rejects((await house(t, { machines: swapped }, 'barn')).install(), advice)

  const site = await house(t, withTab, 'barn')
  await t.rejects(site.install({ yes: true }), advice)
  await site.deploy()
  t.match(site.said(), advice)
})

t.test('a computer with only the network key is sent to the recovery', async (t) => {
  const site = await house(t, {}, 'stranger')
  await t.rejects(site.install(), /not in the list of devices: run .* devices recover/)
})

t.test('a listed computer with only its keys is told that it lacks the list', async (t) => {
  const site = await house(t, {}, 'runner')
  await t.rejects(site.deploy(), /network.key.device-list has no list of devices.*copy that folder/)
})

t.test('an SD card becomes a machine only if its keys allow that', async (t) => {
  const project = projectWith(t)
  const key = { publicKey: 'ours', format: () => 'ours' }
  const a = { id: '1', name: 'a', roles: ['other'], nodes: [] }
  const b = { id: '2', name: 'b', roles: [], nodes: [] }
  const plan = (keys, flags = {}, listed = [a, b], revoked = [{ id: '0', name: 'a' }]) => {
    const membership = { key, devices: listed, revoked }
    const machine = wantedMachineOf(project, project.machines[0])
    return planAdmission(flags, membership, { machine, findings: { keys } }, 'a').what
  }
  const replace = { replace: true }

  t.match(plan({ network: 'ours', device: '1' }), 'as the device a (other, house@door, house@bell)')
  t.match(plan({}, replace), 'in place of the device a (other, house@door, house@bell)')
  t.throws(() => plan({}), /install a --replace/)
  t.throws(() => plan({}, {}, [b]), /install a --replace/, 'also after a revocation')
  t.throws(() => plan({ network: 'ours', device: '0' }, replace), /its key is revoked/)
  t.throws(() => plan({ network: 'ours', device: '2' }), /devices set b --rename a/)
  t.match(plan({ network: 'ours', device: '2' }, replace), 'other identities than those of b')
  t.notMatch(plan({}, replace), 'identities')
  t.throws(() => plan({ network: 'theirs' }), /ssh -t a.local sudo lyre pair/)
  t.throws(() => plan({}, replace, [], []), /ssh -t b.local sudo lyre pair/)
})
