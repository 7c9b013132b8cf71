/** A unit, `lyre dev` and `lyre sim` give a program the same. */

import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { devFolderOf } from '../../../cli/shared/dev-folder.ts'
import { prepareLaunches } from '../../../cli/subcommands/dev/launches.ts'
import { runScenario } from '../../../sim/scenarios/run.ts'
import { scenario } from '../../../sim/scenarios/scenario.ts'
import { unitsOf } from '../../../src/fleet/systemd/systemd-units.ts'
import { ownVariablesOf } from '../../../src/project/installed-settings.ts'
import { settingsOf } from '../../../src/project/project-settings.ts'
import { createProject } from '../../cli/subcommands/dev/project-folder.ts'
import { IS_WINDOWS } from '../../support/platform.ts'

const SITE = {
  network: { logLevel: 'error' },
  env: { A: 'all', B: 'all', GONE: 'all' },
  writable: ['/mnt/my 100% disk/'],
  programs: { sensor: { run: 'sensor.cjs --bed "north side"', env: { B: 'own', EMPTY: '' } } },
  machines: { pi: { programs: ['sensor'], env: { A: 'pi', GONE: '' } } },
}
const SENSOR = `require('node:fs').writeFileSync('/mnt/my 100% disk/log', '')
  console.log(JSON.stringify([process.argv.slice(2), process.env]))
  setInterval(() => {}, 1_000)`

function launchOf(project, variables = {}) {
  mkdirSync(devFolderOf(project), { recursive: true })
  return prepareLaunches(project, [], { variables, file: 'lyre' }).launches[0]
}

t.test('units, dev and sim agree on arguments, variables and the home', async (t) => {
  const { project } = createProject(t, SITE, { 'sensor.cjs': SENSOR })
  const viewOf = (args, { A, B, GONE, EMPTY, LYRE_LOG_LEVEL, LYRE_DEFAULT_NAME, ...env }) => [
    ...[args, A, B, GONE, EMPTY, LYRE_LOG_LEVEL, LYRE_DEFAULT_NAME],
    env.HOME === env.LYRE_STATE && env.HOME.endsWith('sensor'),
  ]
  const expected = [['--bed', 'north side'], 'pi', 'own', undefined, '', 'error', 'pi/sensor', true]

  const settings = settingsOf(project, project.machines[0])
  const [unit] = unitsOf({ app: 'shed', settings, groups: [], isInvited: false }).values()
  const words = Array.from(/^ExecStart=.*/m.exec(unit)[0].matchAll(/"(.*?)"/g), ([, word]) => word)
  const inline = /^Environment=(LYRE_STATE.*)/m
    .exec(unit)[1]
    .split(' ')
    .map((pair) => pair.split('='))
  const inFiles = [...settings.variables, ...ownVariablesOf(settings.programs[0], settings)]
  t.strictSame(viewOf(words.slice(1), Object.fromEntries([...inline, ...inFiles])), expected)
  t.match(unit, 'ReadWritePaths=/opt/lyre "-/mnt/my 100%% disk"')

  const { args, env } = launchOf(project, { HOME: '/home/ada' })
  t.strictSame(viewOf(args.slice(2), env), expected)

  const lines = []
  const made = scenario((tools) => void tools.project({ file: project.file }))
  const plan = { seed: 1, stormMs: 0, calmMs: 1_000, schedule: [] }
  await runScenario(made, plan, { output: ({ text }) => lines.push(text) })
  t.strictSame(viewOf(...JSON.parse(lines[0])), expected)
})

t.test(
  'tools of the user stay reachable under dev',
  { skip: IS_WINDOWS && 'they ignore HOME' },
  async (t) => {
    const HOME = t.testdir({ '.local': {}, '.asdf': {} })
    const { env } = launchOf(createProject(t, {}).project, { HOME, VOLTA_HOME: '/volta' })
    t.has(env, {
      PYTHONUSERBASE: join(HOME, '.local'),
      ASDF_DATA_DIR: join(HOME, '.asdf'),
      VOLTA_HOME: '/volta',
    })
  },
)

t.test('a writable folder is absolute, and outside the application and /tmp', async (t) => {
  for (const folder of ['usb', '/', '/media/*', '/opt/lyre/shed/db', '/mnt/../tmp'])
    t.throws(() => createProject(t, { writable: [folder] }), /writable/, folder)
})
