/** The units and scripts that `lyre install` writes. */

import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import t from 'tap'
import {
  trialScript,
  unitsOf,
  variablesFile,
} from '../../../../cli/subcommands/install/machine/systemd-units.ts'
import { merge, parsePrograms } from '../../../../cli/subcommands/install/settings.ts'
import { NEEDS_PROC } from '../../../support/platform.ts'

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

t.test('a version passes only while the processes of its trial run', NEEDS_PROC, async (t) => {
  const RUNTIME_DIRECTORY = t.testdir()
  const step = (LYRE_UPDATE_STEP: string, state: string, id: string) => {
    const mocks = `systemctl() { [ $1 = restart ] || printf 'SubState=${state}\\nInvocationID=${id}\\n'; }; sleep() { :; }; journalctl() { echo "$5"; }`
    const env = { PATH: process.env.PATH, RUNTIME_DIRECTORY, LYRE_UPDATE_STEP }
    const { status, stderr } = spawnSync('sh', ['-c', `${mocks}\n${trialScript(INSTALLATION)}`], {
      env,
      encoding: 'utf8',
    })
    return status === 0 || stderr.trim()
  }
  const failure = '_SYSTEMD_INVOCATION_ID=a\napp@pump.service has ended'
  t.equal(step('check', 'running', 'z'), true, 'a check without a trial')
  t.same([step('trial', 'running', 'a'), step('check', 'running', 'a')], [true, true])
  t.equal(
    step('check', 'running', 'b'),
    failure,
    'systemd has restarted it, and the lines are those of the crash',
  )
  t.equal(step('trial', 'auto-restart', 'a'), failure, 'it does not start')
})

t.test(
  'a trial waits for a program that loads slowly, and so sees it crash',
  NEEDS_PROC,
  async (t) => {
    const env = {
      PATH: process.env.PATH,
      RUNTIME_DIRECTORY: t.testdir(),
      LYRE_UPDATE_STEP: 'trial',
    }
    // The shell itself is the program, which runs when it looks. It crashes in the tenth round.
    const mocks = `count=0
    sleep() { count=$((count + 1)); }
    systemctl() { [ $1 = restart ] || echo SubState=$([ $count -lt 10 ] && echo running || echo dead) MainPID=$$; }
    journalctl() { :; }`
    const { status, stderr } = spawnSync('sh', ['-c', `${mocks}\n${trialScript(INSTALLATION)}`], {
      env,
      encoding: 'utf8',
    })
    t.same([status, stderr], [1, 'app@pump.service has ended\n'])
  },
)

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
