/** How a laptop compares its secrets with those of the machines. */

import { readdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs'
import t from 'tap'
import { decideSecrets } from '../../../src/fleet/deploy/deploy-secrets.ts'
import { compareSecrets, lookAtSecrets } from '../../../src/fleet/laptop/secret-exchange.ts'
import { SecretRecord } from '../../../src/fleet/laptop/secret-record.ts'
import { planSecrets } from '../../../src/fleet/plan/secrets.ts'
import { newFolder } from '../../support/folders.ts'
import { wholeList } from '../../support/list-patterns.ts'

const [A, B, C] = ['a', 'b', 'c'].map((machine) => ({ machine, name: 'PIN' }))
const NONE = { changed: [], unconfirmed: [] }
const pump = { name: 'pump', secrets: ['PIN'] }
const machines = ['a', 'b'].map((name) => ({ name, ssh: name, programs: [pump], env: new Map() }))

/** @param values the value and the id that each machine has. */
function begin(t, values = {}) {
  const root = newFolder(t)
  const project = {
    root,
    file: `${root}/lyre.jsonc`,
    name: 'app',
    group: 'G',
    programs: [pump],
    machines,
  }
  writeFileSync(project.file, '{}')

  const saved = new Map(
    Object.entries(values).map(([name, [value, id]]) => [
      name,
      { programs: [pump], secrets: [['PIN', value]], secretIds: { PIN: id } },
    ]),
  )
  const site = {
    project,
    saved,
    opened: [],
    unreachable: [],
    recordWith: (PIN) =>
      new SecretRecord(project, { variables: { HOME: root, PIN }, warn: t.fail }),
    announced: () =>
      Array.from(saved, ([name, { secretIds }]) => ({
        peer: { name },
        secretIds,
        runs: [],
        services: [{ name: 'pump', variables: { PIN: '' } }],
      })),
    async open(host) {
      site.opened.push(host)
      if (site.unreachable.includes(host)) throw new Error('no route')
      return {
        look: async () => ({ settings: saved.get(host) }),
        saveSecretIds: async ({ secretIds }) => Object.assign(saved.get(host), { secretIds }),
      }
    },
    /** @param answers those of a user at a terminal. */
    async deploy(PIN, order = {}, answers = []) {
      const record = site.recordWith(PIN)
      const operator = {
        signal: new AbortController().signal,
        warn() {},
        ask: async () => answers.shift(),
      }
      const compare = async (names) => {
        const wanted = { machines: names.map((name) => ({ name, host: name })) }
        const ids = await compareSecrets({ wanted, operator, open: site.open }, record)
        return site.announced().filter(({ peer }) => ids.has(peer.name))
      }
      const context = { operator, record, installations: site.announced(), compare }
      return (await decideSecrets(context, order, machines, [])).lacking
    },
  }
  return site
}

t.test('a changed secret stays pending for each machine until it is settled there', async (t) => {
  const { recordWith, announced } = begin(t, { a: ['old', '1'], b: ['old', '1'] })
  recordWith('old').settle([A, B].map((one) => ({ ...one, id: '1' })))
  t.same(recordWith('old').compare([A, B], announced()), NONE)
  t.same(recordWith('new').compare([A, B, C], announced()).changed, [A, B, C])

  recordWith('new').settle([A])
  recordWith(undefined).settle([B])
  t.same(recordWith('new').compare([A, B], announced()), { changed: [B], unconfirmed: [] })
  t.same(recordWith(undefined).compare([A, B], announced()), NONE)
})

t.test('a value that a colleague has replaced is stale, and replaces nothing', async (t) => {
  const { recordWith, deploy, opened } = begin(t, { a: ['new', '2'], b: ['new', '2'] })
  recordWith('old').settle([A, B].map((one) => ({ ...one, id: '1' })))
  t.same([await deploy('old', { apply: true }), opened], [[], []])
})

t.test('a secret stays unconfirmed until it agrees, or the user decides', async (t) => {
  const { recordWith, announced, deploy, opened } = begin(t, {
    a: ['theirs', '1'],
    b: ['theirs', '1'],
  })
  const open = () => recordWith('mine').compare([A, B], announced()).unconfirmed
  t.same([await deploy('mine'), opened, open()], [[], [], [A, B]], 'a script needs --apply for ssh')
  t.same([await deploy('mine', { apply: true }), open()], [[], [A, B]])
  t.same(await deploy('mine', {}, [true, true]), ['a', 'b'])
})

t.test('a comparison gives equal values one id, and sends nothing', async (t) => {
  const { recordWith, announced, deploy } = begin(t, { a: ['same', '2'], b: ['same', '1'] })
  t.same(await deploy('same', { replaceSecret: ['PIN'] }), [])
  t.same(
    announced().map(({ secretIds }) => secretIds.PIN),
    ['1', '1'],
  )
  t.same(recordWith('same').compare([A, B], announced()), NONE)
})

t.test('a moved folder keeps its record, and another group has its own', async (t) => {
  const { project, recordWith } = begin(t)
  recordWith('old').settle([A])
  renameSync(project.file, `${project.root}/moved.jsonc`)
  project.file = `${project.root}/moved.jsonc`
  t.same(recordWith('new').compare([A], []).changed, [A])
  project.group = 'STAGING'
  t.same(recordWith('new').compare([A], []), { changed: [], unconfirmed: [A] })
})

t.test('the record is private, holds no value, and is like none if damaged', async (t) => {
  const { project, recordWith } = begin(t)
  recordWith('the-value').settle([A])
  const folder = `${project.root}/.config/lyre/secrets`
  const path = `${folder}/${readdirSync(folder)}`
  t.notMatch(readFileSync(path, 'utf8'), 'the-value')
  if (process.platform !== 'win32') t.equal(statSync(path).mode & 0o077, 0)

  writeFileSync(path, '{')
  t.same(recordWith('other').compare([A], []).unconfirmed, [A])
})

t.test(
  'a new copy gets the value of the running one, and never one that may be stale',
  async (t) => {
    const site = begin(t, { a: ['running', '1'] })
    const { project, open } = site
    const described = { project, machine: machines[1] }
    const install = async (PIN, replaced = []) => {
      const record = site.recordWith(PIN)
      const operator = { signal: new AbortController().signal }
      const run = { wanted: { project, order: { replaceSecret: replaced } }, operator, open }
      const seen = [{ machine: { name: 'b', described }, findings: { settings: {} } }]
      const { settings, unread, ids } = await lookAtSecrets(run, record, seen, site.announced())
      const { secrets } = planSecrets(
        described,
        {},
        { local: record.local, replaced, fleet: settings, unread },
      )
      return [secrets[0][1], ids.of(secrets).PIN]
    }

    t.same(await install('stale'), ['running', '1'])
    site.unreachable.push('a')
    await t.rejects(install('stale'), /may be stale.* --replace-secret PIN/)
    t.match(await install('stale', ['PIN']), wholeList(['stale', /^[\da-f]{16}$/]))
    site.recordWith('running').settle([{ ...A, id: '1' }])
    t.same(await install('running'), ['running', '1'], 'the id shows that it is not')
  },
)

t.test('a further program never gets a value that a colleague has replaced', async (t) => {
  const site = begin(t, { a: ['new', '2'] })
  const { project, open } = site
  const record = site.recordWith('old')
  record.settle([{ ...A, id: '1' }])

  const machine = { ...machines[1], programs: [{ name: 'fan', secrets: ['PIN'] }] }
  const run = {
    wanted: { project, order: {} },
    operator: { signal: new AbortController().signal },
    open,
  }
  const { stale } = await lookAtSecrets(run, record, [], site.announced())
  const plan = (replaced) =>
    planSecrets({ project, machine }, {}, { local: record.local, replaced, stale })
  t.throws(() => plan([]), /a has another value for the secret PIN.* --replace-secret PIN/)
  t.same(plan(['PIN']).secrets, [['PIN', 'old']])
})

t.test('a new SD card is warned if no other machine can confirm its secret', async (t) => {
  const { project, recordWith } = begin(t)
  const [machine] = machines
  const warningsWith = (all, replaced = []) =>
    planSecrets(
      { project: { ...project, machines: all }, machine },
      {},
      { local: recordWith('old').local, replaced, isReplaced: true },
    ).warnings
  t.match(warningsWith([machine]), wholeList([/only the former SD card had the secret PIN/]))
  t.same(warningsWith([machine], ['PIN']), [])
  t.same(warningsWith(machines), [])
})

/** Plans the secret of another program on a machine that has no value yet. */
async function planFurther(site, record) {
  const { project, open } = site
  const machine = { ...machines[1], programs: [{ name: 'fan', secrets: ['PIN'] }] }
  const run = {
    wanted: { project, order: {} },
    operator: { signal: new AbortController().signal },
    open,
  }
  const seen = [
    { machine: { name: 'b', described: { project, machine } }, findings: { settings: {} } },
  ]
  const { stale } = await lookAtSecrets(run, record, seen, site.announced())
  return planSecrets({ project, machine }, {}, { local: record.local, replaced: [], stale }).secrets
}

t.test('a value that was never compared reaches a further program only if it runs', async (t) => {
  const site = begin(t, { a: ['running', '1'] })
  await t.rejects(planFurther(site, site.recordWith('stale')), /a has another value/)
  t.same(await planFurther(site, site.recordWith('running')), [['PIN', 'running']])
})

t.test('a value that the user has declined reaches no new SD card', async (t) => {
  const site = begin(t)
  const record = site.recordWith('for-tests')
  record.decline([A])
  record.learn('a', { secrets: [['PIN', 'real']] })
  await t.rejects(planFurther(site, record), /--replace-secret PIN/)
  record.learn('a', { secrets: [['PIN', 'for-tests']], secretIds: { PIN: '1' } })
  t.same(await planFurther(site, record), [['PIN', 'for-tests']])
})
