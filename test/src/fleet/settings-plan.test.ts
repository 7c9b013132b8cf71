/** How the project file becomes the settings of a machine, and how the two are compared. */

import t from 'tap'
import { hideValues } from '../../../src/base/secret-redaction.ts'
import { readLocalSecrets } from '../../../src/fleet/laptop/local-secrets.ts'
import { differencesOf, settingsFactsOf } from '../../../src/fleet/plan/settings-facts.ts'
import { planSettings } from '../../../src/fleet/plan/settings-plan.ts'
import { secretsOf } from '../../../src/fleet/systemd/hidden-values.ts'
import { unitsOf } from '../../../src/fleet/systemd/systemd-units.ts'
import {
  type Changes,
  merge,
  ownVariablesOf,
  programFactsOf,
  type Settings,
} from '../../../src/project/installed-settings.ts'
import { stateNameOf } from '../../../src/project/machine-paths.ts'
import { wholeList } from '../../support/list-patterns.ts'

const root = t.testdir({ '.env': 'TOKEN=from-the-file\nEMPTY=\n' })
const program = (name: string, more = {}) => ({
  name,
  kind: 'run',
  command: [`${name}.js`],
  env: new Map(),
  secrets: [],
  ...more,
})
const pump = program('pump')
const uploader = program('uploader', { secrets: ['TOKEN'] })
const dashboard = program('dashboard', { kind: 'lyre', command: ['web', '--lan'] })

function describe(programs, more = {}) {
  const project = {
    file: 'lyre.jsonc',
    root,
    name: 'app',
    network: new Map(),
    exclude: [],
    programs,
  }
  return { project, machine: { name: 'pi', env: new Map(), programs, ...more } }
}

function plan(described, saved: Changes = {}, sources = {}) {
  const local = readLocalSecrets(`${root}/.env`, sources.variables ?? {})
  return planSettings(described, saved, { local, replaced: [], passedOn: [], ...sources })
}

const tokensOf = (settings: Settings) =>
  settings.programs.map((one) => new Map(ownVariablesOf(one, settings)).get('TOKEN'))
const unitsFor = (settings: Settings) =>
  unitsOf({ app: 'app', settings, groups: [], isInvited: false })

t.test('a machine gets a secret once, and keeps it until a flag names it', async (t) => {
  const pi = describe([pump, uploader])
  const { settings, steps } = plan(pi)
  t.same(tokensOf(settings), [undefined, 'from-the-file'])
  t.match(steps, wholeList([/^send the secret TOKEN from .*\.env$/]))

  const variables = { TOKEN: 'other' }
  t.same(plan(pi, settings, { variables }).settings, settings)
  const replaced = plan(pi, settings, { variables, replaced: ['TOKEN'] })
  t.same(tokensOf(replaced.settings), [undefined, 'other'])
  t.throws(() => plan(pi, settings, { replaced: ['TOKEN=other'] }), /name of a secret: TOKEN$/)
  t.throws(() => plan(describe([program('a', { secrets: ['EMPTY'] })])), /no value .* EMPTY/)
})

t.test('a program brings its secret from the machine where it runs', async (t) => {
  const other = program('other', { secrets: ['TOKEN'] })
  const having = (value: string, ...programs) => ({ programs, secrets: [['TOKEN', value]] })
  const tokenOf = (saved, { kept = [], replaced = [] } = {}) => {
    const pi = describe([uploader, other])
    pi.project.machines = [pi.machine, { name: 'old', programs: kept }]
    const fleet = new Map([['old', having('real', uploader)]])
    return tokensOf(plan(pi, saved, { fleet, replaced }).settings)[0]
  }
  t.equal(tokenOf({}), 'real')
  t.equal(tokenOf(having('left over')), 'real')
  t.equal(tokenOf({}, { replaced: ['TOKEN'] }), 'from-the-file')
  t.throws(() => tokenOf(having('own', other)), /different values .* TOKEN/)
  t.equal(tokenOf({}, { kept: [uploader] }), 'real', 'a further copy')
  t.equal(tokenOf(having('own', other), { kept: [uploader] }), 'own')
})

t.test('a secret leaves with its program, unless the machine has the only copy', async (t) => {
  t.same(plan(describe([pump]), { secrets: [['TOKEN', 'from-the-file']] }).settings.secrets, [])
  const { settings, warnings } = plan(describe([pump]), { secrets: [['TOKEN', 'real']] })
  t.same(settings.secrets, [['TOKEN', 'real']])
  t.same(tokensOf(settings), [undefined])
  t.match(warnings, wholeList([/stays there for root/]))
  t.same(plan(describe([pump], { env: new Map([['TOKEN', '']]) }), settings).settings.secrets, [])
})

t.test('a variable of --env becomes a secret, and is never dropped unasked', async (t) => {
  const saved: Changes = { variables: [['TOKEN', 'real']] }
  const { settings } = plan(describe([pump, uploader]), saved)
  t.same(settings.variables, [])
  t.same(tokensOf(settings), [undefined, 'real'])
  t.throws(() => plan(describe([pump]), saved), /variables that lyre.jsonc lacks: TOKEN/)
  const removed = plan(describe([pump], { env: new Map([['TOKEN', '']]) }), saved)
  t.same(removed.warnings, ['it no longer sets TOKEN'])
})

t.test('the unnamed program keeps its unit and its state under its new name', async (t) => {
  const pi = describe([uploader, pump])
  const { settings } = plan(pi, plan(pi, merge({ main: ['pump.js'] })).settings)
  t.same(
    settings.programs.map((one) => stateNameOf('app', one)),
    ['app/uploader', 'app'],
  )
  t.ok(unitsFor(settings).has('app.service'))
  t.match(
    plan(pi, merge({ main: ['main.js'], isRoot: true, memoryBytesMax: 1e8 })).warnings,
    wholeList([
      /main.js, whose state stays in \/var\/lib\/app$/,
      /lose privileges .* root/,
      /"memoryMax"/,
    ]),
  )
  t.equal(
    stateNameOf('app', plan(describe([pump])).settings.programs[0]),
    'app/pump',
    'a new machine',
  )
})

t.test('each dashboard keeps a token of its own, which no unit shows', async (t) => {
  const pi = describe([dashboard, { ...dashboard, name: 'wall' }])
  const { settings } = plan(pi)
  const [first, second] = settings.programs
  t.not(first.token, second.token)
  t.same(plan(pi, settings).settings, settings)
  const unit = unitsFor(settings).get('app@dashboard.service')
  t.match(unit, /cli\/main.js" "web" "--lan"\n.*KillMode=mixed/s)
  t.notMatch(unit, first.token)
})

t.test('neither the facts nor the output reveal a secret', async (t) => {
  const withSecret = (value: string): Settings =>
    merge(plan(describe([uploader, dashboard]), { secrets: [['TOKEN', value]] }).settings, {
      variables: [['BY_FLAG', value]],
    })
  t.same(settingsFactsOf(withSecret('one')), settingsFactsOf(withSecret('two')))
  t.equal(hideValues('got line-two', secretsOf(withSecret('line-one\nline-two'))), 'got $TOKEN')
})

t.test('only a missing program or secret stops a deploy', async (t) => {
  const compare = ({ project, machine }, settings?: Settings): string[] => {
    const facts = settings && {
      name: 'app',
      ...programFactsOf(settings),
      ...settingsFactsOf(settings),
    }
    return differencesOf(project, machine, facts ?? { name: 'app' }).map(({ text, stopsDeploy }) =>
      stopsDeploy ? `STOP ${text}` : text,
    )
  }
  const pi = describe([pump, dashboard], { env: new Map([['BED', 'north']]) })
  const { settings } = plan(pi)
  t.same(compare(pi, settings), [])

  const changed = { ...pump, command: ['pump.js', '-v'], secrets: ['TOKEN'] }
  t.same(
    compare(
      describe([changed, uploader], { env: new Map([['BED', 'south']]), isRoot: true }),
      settings,
    ),
    [
      'STOP lacks the secret TOKEN for pump',
      'STOP lacks the program uploader',
      'has another command for pump',
      'has another value for BED',
      'still runs dashboard',
      'has another value for "root"',
    ],
  )
  t.match(compare(pi), wholeList([/^has unknown settings/]))
  const byFlags = merge({ main: ['uploader.js'], variables: [['TOKEN', 'real']] })
  t.same(compare(describe([uploader]), byFlags), ['was installed with flags'])
})

t.test('a machine that does not announce a setting differs only if that is stated', async (t) => {
  const earlier = { name: 'app', ...settingsFactsOf(plan(describe([pump])).settings) }
  delete earlier.settings.writable
  const compare = ({ project, machine }) => differencesOf(project, machine, earlier)
  t.same(compare(describe([pump])), [])
  t.match(compare(describe([pump], { writable: ['/mnt'] })), wholeList([{ text: /"writable"/ }]))
})
