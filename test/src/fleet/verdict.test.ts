/** What assess() finds in a sight, and what the table makes of it. */

import { writeFileSync } from 'node:fs'
import t from 'tap'
import { settingsFactsOf } from '../../../src/fleet/plan/settings-facts.ts'
import { assess } from '../../../src/fleet/verdict/assess.ts'
import { compareCode } from '../../../src/fleet/verdict/same-code.ts'
import { describeFinding } from '../../../src/fleet/verdict/sentences.ts'
import { judge, patienceOf } from '../../../src/fleet/verdict/table.ts'
import { settingsOf } from '../../../src/project/project-settings.ts'
import { readProject } from '../../../src/project/read.ts'

const file = `${t.testdir()}/lyre.jsonc`
writeFileSync(
  file,
  JSON.stringify({
    name: 'app',
    programs: { fan: { run: 'fan.js', secrets: ['PIN'], may: { call: ['door.state'] } } },
    machines: { a: { programs: ['fan'] }, b: { programs: ['fan'] } },
  }),
)
const project = readProject(file)

const ADDRESSES = { a: '10.0.0.1', b: '10.0.0.2', elsewhere: '10.0.0.9' }
const problem = (code, more = {}) => ({
  code,
  subject: '',
  text: 'it is bad',
  severity: 'problem',
  ageMs: 0,
  count: null,
  ...more,
})
const crash = (version, count = 1) => ({
  runs: [
    { program: 'fan', state: 'restarted', crashes: [{ version, count, location: 'fan.js:7' }] },
  ],
})
const installed = (name, more = {}) => ({
  name,
  addresses: [ADDRESSES[name]],
  isFirst: false,
  programCount: 0,
  causes: [],
  ...more,
})

/**
 * @param nodes further nodes, each with its `name`, its `place` and its `problems`.
 * @param a the facts and problems of the updater there, or null if the machine is off.
 */
function sight({ nodes = [], a = {}, b = {}, ...more } = {}) {
  const updaters = Object.entries({ a, b }).filter(([, facts]) => facts !== null)
  const all = [
    ...updaters.map(([name, { problems }]) => ({ name, uuid: name, place: name, problems })),
    ...nodes.map((node, index) => ({ uuid: `${index}`, ...node })),
  ]
  const peers = all.map(({ name, uuid, place, headers = {} }) => ({
    name,
    uuid,
    headers,
    endpoint: `tcp://${ADDRESSES[place]}:1`,
  }))
  const installations = updaters.map(([name, facts], index) => ({
    name: 'app',
    peer: peers[index],
    ...settingsFactsOf(
      settingsOf(
        project,
        project.machines.find((one) => one.name === name),
      ),
    ),
    content: 'same',
    versions: [{ id: 'new' }],
    runs: [],
    secretIds: { PIN: '1' },
    ...facts,
  }))
  const rows = all.map(({ name, uuid, state = 'ok', problems = [] }) => ({
    name,
    uuid,
    state,
    problems,
  }))
  const secrets = { changed: [], unconfirmed: [] }
  return { survey: { nodes: rows, doubts: [] }, peers, installations, secrets, ...more }
}

const kindsIn = (seen, expected = {}) =>
  assess({ project, ...expected }, sight(seen)).map(({ kind }) => kind)
const fails = (command, before, after, expected = {}) => {
  const [first, last] = [
    assess({ project }, sight(before)),
    assess({ project, ...expected }, sight(after)),
  ]
  return judge(last, command, first).failures.map(({ kind }) => kind)
}
const reporting = (name, place, ...problems) => ({ nodes: [{ name, place, problems }] })

t.test('machines that have what the project says give no finding', async (t) => {
  t.same(kindsIn({ nodes: [{ name: 'a/fan', place: 'a' }] }), [])
})

t.test(
  'a new problem fails a deploy whatever its code, and an old one excuses no other',
  async (t) => {
    const [one, other] = [
      problem('door-open', { subject: 'front' }),
      problem('door-open', { subject: 'back' }),
    ]
    t.same(fails('deploy', {}, reporting('a/fan', 'a', one)), ['problem'])
    t.same(fails('deploy', reporting('a/fan', 'a', one), reporting('a/fan', 'a', one)), [])
    t.same(fails('status', reporting('a/fan', 'a', one), reporting('a/fan', 'a', one)), ['problem'])
    t.same(fails('deploy', reporting('a/fan', 'a', one), reporting('a/fan', 'a', one, other)), [
      'problem',
    ])

    const mild = reporting('a/fan', 'a', { ...one, severity: 'warning' })
    t.same(fails('deploy', {}, mild), [], 'a warning fails nothing')
    t.same(fails('deploy', mild, reporting('a/fan', 'a', one)), ['problem'], 'and excuses nothing')
  },
)

t.test('a failing loop excuses neither another error nor a loop like it', async (t) => {
  const loops = (...causes) =>
    reporting('a/fan', 'a', ...causes.map((cause) => problem('round-failed', { cause })))
  t.same(fails('deploy', loops('EIO'), loops('EIO')), [])
  t.same(fails('deploy', loops('EIO'), loops('TypeError')), ['problem'])
  t.same(fails('deploy', loops('EIO'), loops('EIO', 'EIO')), ['problem'])
})

t.test('a deploy names a warning only if it is new', async (t) => {
  const findings = assess(
    { project },
    sight(reporting('a/fan', 'a', problem('handler-failed', { severity: 'warning' }))),
  )
  t.same(judge(findings, 'deploy', []).warnings, findings)
  t.same(judge(findings, 'deploy', findings).warnings, [])
})

t.test('a node belongs to the project by its name, or else by its address', async (t) => {
  const kindOf = (node) => kindsIn({ nodes: [{ problems: [problem('bad')], ...node }] })
  t.same(kindOf({ name: 'sensor', place: 'a' }), ['problem'])
  t.same(kindOf({ name: 'a/fan', uuid: null, state: 'missing' }), ['problem'])
  t.same(kindOf({ name: 'sensor', place: 'elsewhere' }), ['foreign-problem'])
  t.same(
    kindOf({ name: 'a', place: 'a', headers: { 'lyre-visitor': 'yes' } }),
    ['foreign-problem'],
    'the updater of another application',
  )
})

t.test('a program that tells no status fails a deploy, also if it did not before', async (t) => {
  const silent = { nodes: [{ name: 'a/fan', place: 'a', state: 'pending' }] }
  t.same(fails('deploy', silent, silent), ['no-answer'])
})

t.test('a right that a program lacks fails a deploy, although its report would end', async (t) => {
  const refused = reporting('a/fan', 'a', problem('forbidden'))
  t.same([fails('deploy', {}, refused), fails('codeOnly', {}, refused)], [['refused'], []])
  t.equal(patienceOf({ kind: 'refused' }), 'none')
})

t.test('a loss fails a deploy only while it goes on', async (t) => {
  const loss = (ageMs) => reporting('a/fan', 'a', problem('feed-gap', { count: 3, ageMs }))
  t.same([fails('deploy', {}, loss(5_000)), fails('deploy', {}, loss(60_000))], [['loss'], []])
  t.same(fails('status', {}, loss(60_000)), ['past-loss'])
})

t.test('an install judges problems after its last machine, if all are there', async (t) => {
  const bad = reporting('a/fan', 'a', problem('round-failed'))
  const again = { installed: [installed('a')] }
  t.same(fails('turn', {}, bad, again), [])
  t.same(fails('install', {}, bad, again), ['problem'])
  t.same(fails('install', {}, { ...bad, b: null }, again), [])
  t.same(fails('turn', {}, { a: { problems: [problem('monitor-failed')] } }, again), [
    'machine-problem',
  ])
})

t.test('a first install accepts a failing loop, and no report of a program', async (t) => {
  const first = { installed: [installed('a', { isFirst: true })] }
  t.same(fails('install', {}, reporting('a/fan', 'a', problem('round-failed')), first), [])
  t.same(fails('install', {}, reporting('a/fan', 'a', problem('unplugged')), first), ['problem'])
})

t.test('an installed machine has to be found, with its own name and its nodes', async (t) => {
  const kindsOf = (more, seen = {}) => kindsIn(seen, { installed: [installed('a', more)] })
  t.same(kindsOf({ addresses: ['10.0.0.7'] }), ['machine-unfound', 'name-taken'])
  t.same(kindsOf({ programCount: 2 }), ['node-unseen'])
  t.same(kindsOf({ programCount: 2, causes: ['loopback'] }), ['node-hidden'])
})

t.test('one crash of the new version fails a deploy, and status only warns', async (t) => {
  t.same(fails('deploy', {}, { a: crash('new') }), ['crashed'])
  t.same(fails('status', {}, { a: crash('new') }), [])
  t.same(fails('deploy', {}, { a: crash('old') }), [], 'a crash before its turn does not')
  t.same(fails('turn', {}, { b: crash('new') }, { installed: [installed('a')] }), [])
  t.same(fails('deploy', { a: crash('new') }, { a: crash('new', 5) }), [], 'nor an unchanged loop')
})

t.test('a version that returns fails a deploy only by a further crash', async (t) => {
  const before = { a: { ...crash('new'), versions: [{ id: 'old' }] } }
  t.same(fails('deploy', before, { a: crash('new') }), [])
  t.same(fails('deploy', before, { a: crash('new', 2) }), ['crashed'])
})

t.test('a rollback fails only for an absent machine and for code that was edited', async (t) => {
  const a = { ...crash('new'), content: 'other', problems: [problem('monitor-failed')] }
  t.same(fails('back', {}, { a, ...reporting('a/fan', 'a', problem('bad')) }), [])
  t.same(fails('back', {}, { a: { problems: [problem('update-replaced')] }, b: null }), [
    'machine-absent',
    'code-edited',
  ])
})

t.test('code is the same, different or unknown', async (t) => {
  const compare = (one, other) =>
    compareCode([
      { version: '1', ...one },
      { version: '2', ...other },
    ])
  t.equal(compare({ content: 'x' }, { content: 'x' }), 'same')
  t.equal(compare({ content: 'x' }, { content: 'y' }), 'different')
  t.equal(compare({ content: 'x' }, {}), 'unknown')
  t.equal(compare({}, { version: '1' }), 'same')
  const built = (processor, builds) => ({ content: processor, platform: { processor }, builds })
  t.equal(compare(built('arm', ['gpio@1']), built('x64', [])), 'unknown')

  t.same(fails('status', {}, { a: { content: 'other' } }), ['code-differs'])
  t.same(fails('status', {}, { a: { content: 'other' }, isRollingOut: true }), [])
})

t.test('copies with different secrets are named', async (t) => {
  t.same(kindsIn({ b: { secretIds: { PIN: '2' } } }), ['secret-differs'])
})

t.test('a secret is not unconfirmed on a machine that reports no runs', async (t) => {
  const secrets = { changed: [], unconfirmed: [{ machine: 'a', name: 'PIN' }] }
  t.same(kindsIn({ a: { runs: undefined, secretIds: undefined }, secrets }), [])
})

t.test('a right that the file no longer gives is named with its remedy', async (t) => {
  const rules = ['door.state', 'door.open'].map((pattern) => ({ right: 'call', pattern }))
  const listing = { devices: [], roles: [{ name: 'app@fan', rules }] }
  const { warnings } = judge(assess({ project }, sight({ listing })), 'deploy')
  t.match(describeFinding(warnings[0], project), /door\.open\. .* install --prune/)
})

t.test('a machine that may be renamed gets advice that keeps it', async (t) => {
  const seen = sight()
  seen.installations[1].peer.name = 'former'
  const unlisted = assess({ project }, seen).find(({ kind }) => kind === 'machine-unlisted')
  t.match(describeFinding(unlisted, project), /devices set former --rename b\b/)
})

t.test('a missing program that its machine no longer has fails no status', async (t) => {
  const missing = (name, more) => ({ nodes: [{ name, uuid: null, state: 'missing' }], ...more })
  t.same(fails('status', {}, missing('a/pump')), [])
  t.same(fails('status', {}, missing('a/fan')), ['aftermath'])
  t.match(fails('status', {}, missing('a/pump', { a: null })), { length: 2 })
})

t.test('a check finds only what lies in its scope', async (t) => {
  const seen = { a: { ...crash('new'), content: 'other' }, b: { problems: [problem('bad')] } }
  const nothing = { machines: [], hasCrashes: false, hasFleet: false }
  const within = (more) => kindsIn(seen, { scope: { ...nothing, ...more } })
  t.same(within({ machines: ['a'] }), [])
  t.same(within({ machines: ['b'] }), ['machine-problem'])
  t.same(within({ hasCrashes: true }), ['crashed'])
  t.same(within({ hasFleet: true }), ['code-differs'])
})

const NEW_CARD = { isFirst: true, isReplacement: true }
const replaced = { installed: [installed('a', NEW_CARD)] }

t.test(
  'a replacement fails for a loop, a crash or other code, unless a machine is absent',
  async (t) => {
    const larger = {
      ...project,
      machines: [...project.machines, { ...project.machines[0], name: 'c' }],
    }
    const cases = {
      problem: reporting('a/fan', 'a', problem('round-failed')),
      crashed: { a: crash('new') },
      'replacement-differs': { a: { content: 'other' } },
    }
    for (const [kind, seen] of Object.entries(cases)) {
      t.same(fails('install', { a: null }, seen, replaced), [kind])
      t.same(fails('install', { a: null }, seen, { ...replaced, project: larger }), [])
    }
  },
)

t.test('a replacement passes with the same code, or code that cannot be compared', async (t) => {
  t.same(kindsIn({}, replaced), [])
})

t.test('one of two replacements may crash until the other is installed', async (t) => {
  const both = { installed: [installed('a', NEW_CARD), installed('b', NEW_CARD)] }
  t.same(fails('install', {}, { a: crash('new') }, both), [])
})

t.test('a replacement with other code names the commit of the rest', async (t) => {
  const versions = [{ id: 'old', origin: { commit: 'c0ffee', sender: 'ada' } }]
  const findings = assess({ project, ...replaced }, sight({ b: { content: 'other', versions } }))
  t.match(
    describeFinding(judge(findings, 'install').failures[0], project),
    'b runs the commit c0ffee',
  )
})
