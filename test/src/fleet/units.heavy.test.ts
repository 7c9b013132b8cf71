/** The units and scripts that `lyre install` writes. */

import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import t from 'tap'
import { parsePrograms } from '../../../cli/subcommands/install/flag-parsers.ts'
import { unitsOf, variablesFile } from '../../../src/fleet/systemd/systemd-units.ts'
import { installationIn } from '../../../src/fleet/updater/installed-app.ts'
import { merge } from '../../../src/project/installed-settings.ts'
import { NEEDS_PROC } from '../../support/platform.ts'

const ODD = 'a "b" \\ $HOME `id` %h;'
const programs = [...parsePrograms('pump'), ...parsePrograms(`door=./door.js '${ODD}'`)]
const settings = merge({ main: ['main.js'], programs, group: ODD })
const INSTALLATION = { app: 'app', settings, groups: [], isInvited: false }

t.test('arguments and variables stay text', NEEDS_PROC, async (t) => {
  t.match(
    unitsOf(INSTALLATION).get('app@door.service'),
    '"./door.js" "a \\"b\\" \\\\ $$HOME `id` %%h;"\n',
  )
  const script = `${variablesFile([['ODD', ODD]])}printf %s "$ODD"`
  t.equal(spawnSync('sh', ['-c', script], { encoding: 'utf8' }).stdout, ODD)
})

t.test('heartbeats go to the folder that systemd keeps in memory', async (t) => {
  const unit = unitsOf(INSTALLATION).get('app@pump.service')
  t.match(unit, 'RuntimeDirectory=lyre-app@pump\n')
  t.match(unit, 'LYRE_HEARTBEAT_FOLDER=/run/lyre-app@pump\n')
})

t.test('the kernel ends a program before the updater', async (t) => {
  t.match(unitsOf(INSTALLATION).get('app@pump.service'), /^OOMScoreAdjust=\d/m)
  t.match(unitsOf(INSTALLATION).get('app-updates.service'), /^OOMScoreAdjust=-/m)
})

t.test('only the programs get NODE_OPTIONS', async (t) => {
  t.match(unitsOf(INSTALLATION).get('app-updates.service'), /^UnsetEnvironment=NODE_OPTIONS$/m)
  t.notMatch(unitsOf(INSTALLATION).get('app@pump.service'), 'UnsetEnvironment')
})

t.test('an updater finds its installation in a unit of Lyre 0.5', async (t) => {
  const folder = '/opt/lyre/.install/shop/current'
  t.equal(installationIn(`sh ${folder}/trial.sh`), folder)
  t.equal(installationIn('sh /home/ada/trial.sh'), undefined)
})

const isAbsent = spawnSync('systemd-analyze', ['--version']).error !== undefined
const skip = isAbsent && 'there is no systemd-analyze here; the Debian package systemd has it'
t.test('systemd accepts the units', { skip }, async (t) => {
  const folder = t.testdir()
  const verify = (units: Iterable<readonly [string, string]>) => {
    const paths = Array.from(units, ([name, text]) => {
      writeFileSync(`${folder}/${name}`, text.replace(/(?<=^ExecStart=)\S+/m, process.execPath))
      return `${folder}/${name}`
    })
    return spawnSync('systemd-analyze', ['verify', ...paths], { encoding: 'utf8' }).stderr
  }
  t.equal(verify(unitsOf(INSTALLATION)), '')
  t.match(
    verify([['wrong.service', '[Service]\nExecStart=x\nRestart=sometimes']]),
    /sometimes/,
    'it would have said so',
  )
})

t.test('a program waits for the disks of writable, and requires none', async (t) => {
  const settings = merge({ main: ['main.js'], writable: ['/mnt/my 100% disk'] })
  const unit = unitsOf({ ...INSTALLATION, settings }).get('app.service')
  t.match(unit, 'data.sh "/mnt/my 100%% disk"\nTimeoutStartSec=10min\n')
  t.notMatch(unit, /^(Requires|After)/m)
})
