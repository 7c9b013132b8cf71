/** What `lyre install` refuses before it changes a machine. */

import { mkdirSync, writeFileSync } from 'node:fs'
import t from 'tap'
import { wantedByFlags } from '../../../../cli/subcommands/install/wanted-state.ts'
import { LocalCode } from '../../../../src/fleet/laptop/local-code.ts'
import { lookAtMachine } from '../../../../src/fleet/laptop/look.ts'
import { install } from '../../../../src/fleet/laptop/machine-setup.ts'
import { planAdmission } from '../../../../src/fleet/plan/admission.ts'
import type { Findings } from '../../../../src/fleet/plan/findings.ts'
import { planMachine } from '../../../../src/fleet/plan/machine-plan.ts'
import { SecretIds } from '../../../../src/fleet/plan/secret-ids.ts'
import { createNetworkKey, replaceNetworkKey } from '../../../../src/index.ts'
import { lyre } from '../../../support/command.ts'
import { newFolder } from '../../../support/folders.ts'
import { wholeList } from '../../../support/list-patterns.ts'

t.test('wrong flags are named', async (t) => {
  const app = `${t.testdir({ app: {} })}/app`
  for (const [message, ...args] of [
    [/--app FOLDER/, 'pi'],
    [/name the machines/, '--app', app],
    [/leave out the hosts/, 'pi', '--local', '--app', app],
    [/no destination/, '--app', app, '--', '-oProxyCommand=x'],
    [/--as names one machine/, 'pi-1', 'pi-2', '--app', app, '--as', 'door'],
    [/is no folder/, 'pi', '--app', `${app}/absent`],
    [/rename 'my app'/, 'pi', '--app', 'my app'],
    [/name of a program/, 'pi', '--app', app, '--program', 'a,b/c'],
    [/line breaks/, 'pi', '--app', app, '--env', 'A=1\nExecStart=x'],
    [/sets LYRE_OPEN itself/, 'pi', '--app', app, '--env', 'LYRE_OPEN=1'],
    [/sealed network: first run .* secure/, 'pi', '--app', app],
  ] as const) {
    t.match(await lyre(['install', ...args]), { code: 2, errors: message }, args.join(' '))
  }
})

/** `plan` makes a dry run for a machine with these findings. */
async function createPlanner(t) {
  const folder = `${newFolder(t)}/app`
  mkdirSync(folder)
  writeFileSync(`${folder}/main.js`, '')

  const former = await createNetworkKey()
  const key = await replaceNetworkKey(former, { acceptFormerMs: 60_000 })
  const warnings: string[] = []
  const lines: string[] = []

  const plan = async (changes: Partial<Findings>, names: readonly string[] = [], flags = {}) => {
    const findings: Findings = {
      hostName: 'pi',
      node: { path: '/usr/bin/node', needsCopy: false },
      isBooted: true,
      whyVolatile: undefined,
      keys: { network: former.publicKey, device: undefined },
      native: { platform: { system: 'linux', processor: 'arm64' }, builds: [] },
      settings: {},
      units: [],
      isRunning: false,
      packageNames: [],
      ...changes,
    }

    const target = { look: async () => findings, missing: async (paths: string[]) => paths }
    const wanted = wantedByFlags({ app: folder, dryRun: true, ...flags }, ['pi'])
    const operator = { signal: new AbortController().signal }
    const code = new LocalCode(wanted, operator)
    const one = await lookAtMachine(wanted, code, { key }, wanted.machines[0], target)
    const secrets = { settings: new Map(), unread: [], ids: new SecretIds([]) }
    const seen = { source: code.source, membership: { key }, groups: new Map(), secrets }

    const print = (line: string) => lines.push(line)
    const warn = (line: string) => warnings.push(line)
    return install({ wanted, operator, print, warn }, planMachine(wanted, seen, one, names))
  }

  return { folder, plan, warnings, lines }
}

t.test('a machine is refused with the cause', async (t) => {
  const { folder, plan, warnings, lines } = await createPlanner(t)
  t.match(
    await plan({}),
    { state: 'planned', name: 'pi' },
    'the key before a rotation is no foreign one',
  )

  await t.rejects(plan({ whyVolatile: '/opt is a tmpfs' }), /is a tmpfs.*disable_overlayfs/s)
  t.match(
    await plan({
      whyVolatile: '/opt is a tmpfs',
      settings: { variables: [['LYRE_ALLOW_VOLATILE', '1']] },
    }),
    { state: 'planned' },
  )

  await t.rejects(plan({ isBooted: false }), /systemd does not run/)
  await t.rejects(plan({}, ['pi']), /also called pi/)
  await t.rejects(plan({ settings: { main: ['gone.js'] } }), /has no gone.js.*--main/)

  await plan({}, [], { port: 5671, scan: true, mdns: true, ipv6: true })
  t.ok(
    lines.includes('would set LYRE_PORT, LYRE_MDNS, LYRE_SCAN, LYRE_IPV6'),
    'it discovers nodes as this computer does',
  )

  const addresses = { mailboxPort: { from: 1, to: 9 }, connect: ['a:1'], gossipConnect: ['b:1'] }
  await plan({ settings: { variables: [['LYRE_CONNECT', 'a:1']] } }, [], addresses)
  t.match(
    warnings.splice(0).join('\n'),
    /^--mailbox-port applies only .* --env LYRE_MAILBOX_PORT=.*\n--gossip-connect applies only .*$/,
    'a flag that it does not get has a warning',
  )

  writeFileSync(`${folder}/main.js`, "startLyre({ interface: '127.0.0.1' })")
  await plan({ settings: { variables: [['LYRE_INTERFACE', 'wlan0']] } })
  t.same(warnings, [])
  await plan({})
  t.match(
    warnings.splice(0),
    wholeList([/main.js has interface.*no other machine/]),
    'a guess only warns',
  )

  writeFileSync(`${folder}/main.js`, "startLyre({\n  // interface: '127.0.0.1',\n})")
  await plan({})
  t.same(warnings, [])
})

t.test('a program with a new name is told where its state is', async (t) => {
  const { plan, warnings } = await createPlanner(t)
  const program = [[{ name: 'till', command: ['main.js'] }]]
  await plan({}, [], { program })
  await plan({ settings: { main: ['main.js'], programs: program.flat() } }, [], { program })
  t.same(warnings, [])
  await plan({ settings: { main: ['main.js'] } }, [], { program })
  t.match(
    warnings,
    wholeList([
      /^main.js gets the state folder \/var\/lib\/app\/till, .* stays in \/var\/lib\/app:/,
    ]),
  )
})

t.test('a list of programs that leaves out a former one gets a warning', async (t) => {
  const { plan, warnings } = await createPlanner(t)
  const programs = [{ name: 'door', command: ['door.js'] }]
  await plan({ settings: { programs } }, [], { program: [[{ name: 'fan' }]] })
  t.match(warnings, wholeList([/^this removes door, because --program/]))
})

t.test('an interrupted admission goes on, and another machine does not get its name', async (t) => {
  const key = await createNetworkKey()
  const devices = [{ id: 'ab', name: 'pi', roles: ['door'], nodes: [], isContested: false }]
  const plan = (keys: Findings['keys']) =>
    planAdmission({}, { key, devices }, { machine: { stated: {} }, findings: { keys } }, 'pi').what
  t.match(plan({ network: key.publicKey, device: 'ab' }), 'keep the keys')
  t.match(
    plan({ network: key.publicKey, device: undefined, offered: 'ab' }),
    'admit it as the device pi (door)',
  )
  t.throws(() => plan({ network: undefined, device: undefined }), /first run lyre revoke pi/)
})

t.test('--settings-only is refused if the machine needs code', async (t) => {
  const { plan } = await createPlanner(t)
  const units = [{ name: 'app.service', author: 'install' }] as const
  const installed = { units, settings: { group: 'FLEET' } }
  const flags = { settingsOnly: true }
  await t.rejects(plan({}, [], flags), /app is not installed there: leave out --settings-only/)
  await t.rejects(plan(installed, [], { ...flags, group: 'SHOP' }), /belongs to its --group/)
  await t.rejects(plan(installed, [], flags), /there is no \/opt\/lyre\/app\/main.js/)
})

t.test('a new SD card is told that it lacks the settings of the old one', async (t) => {
  const { plan, warnings } = await createPlanner(t)
  await plan({}, [], { replace: true })
  t.match(warnings, wholeList([/none of the settings of the former pi.*--program, --env/]))
})
