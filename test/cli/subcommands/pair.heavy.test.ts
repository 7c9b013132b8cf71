/** `lyre pair` and `lyre pair --join`, on loopback. */

import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { drawNetworkKey } from '../../../src/node/security/network-key.ts'
import { testCiphers } from '../../support/ciphers.ts'
import { type Command, callCommand, ended, lyre } from '../../support/command.ts'
import { newFolder } from '../../support/folders.ts'
import { eventually } from '../../support/heard.ts'
import { freePort } from '../../support/nodes.ts'
import { assertPrivate } from '../../support/platform.ts'

const KEY = drawNetworkKey(testCiphers).format()
const OTHER_KEY = drawNetworkKey(testCiphers).format()

/** A user with a home folder, and the network of the test. */
async function begin(t: Pick<Test, 'teardown'>) {
  const folder = newFolder(t)
  const memberKey = join(folder, 'member.key')
  writeFileSync(memberKey, KEY)
  const port = String(await freePort())
  const network = ['--interface', '127.0.0.1', '--port', port]
  const variables = { XDG_CONFIG_HOME: folder }
  return { network, variables, memberKey, userKey: join(folder, 'lyre', 'network.key') }
}

/** Answers as a person on a terminal. */
async function answer(command: Command, question: string, text: string): Promise<void> {
  await eventually(question, () => command.errors.includes(question))
  command.errors = ''
  command.type(text)
}

function onTerminal(command: Command): Command {
  return Object.assign(command, { process: Object.assign(command.process, terminal(command)) })
}

function terminal({ process }: Command) {
  return { stdin: Object.assign(process.stdin ?? {}, { isTTY: true }) }
}

t.test('pair shows a code, and ends when a machine has joined with it', async (t) => {
  const { network, variables, memberKey, userKey } = await begin(t)
  const member = callCommand(t, ['pair', ...network, '--key', memberKey])
  const [, first, last] =
    /^ {2}(\d{3}) (\d{3}) {3}5 min left$/.exec(await member.next('left')) ?? []
  const input = `${first}-${last}\n`
  const joined = await lyre(['pair', '--join', ...network, '--name', 'ada'], { variables, input })
  t.match(joined, { code: 0, errors: '', text: `in ${userKey}. All commands use it from now on` })
  t.equal(readFileSync(userKey, 'utf8'), KEY)
  assertPrivate(t, userKey)
  t.match(await ended(member), { code: 0, errors: '', text: 'ada has the key now.' })
})

t.test('a person can correct a wrong code, and replace a key', async (t) => {
  const { network, variables, memberKey } = await begin(t)
  const member = callCommand(t, ['pair', ...network, '--key', memberKey, '--json'])
  const codeOf = async () => JSON.parse(await member.next('code')).code
  const old = await codeOf()
  const file = `${memberKey}.new`
  writeFileSync(file, OTHER_KEY)
  const join = ['pair', '--join', ...network, '--key', file, '--json']
  const newcomer = onTerminal(callCommand(t, join, { variables }))
  await answer(newcomer, 'Replace it?', 'y')
  await answer(newcomer, 'Code on the other machine', '12345')
  await answer(newcomer, 'A code has six digits', old === '000000' ? '000001' : '000000')
  const code = await codeOf()
  await answer(newcomer, 'The other machine now shows a new one', code)
  t.match(JSON.parse(await newcomer.next('paired')), { event: 'paired', file })
  t.equal(await newcomer.exited, 0)
  t.equal(readFileSync(file, 'utf8'), KEY)
  t.match(JSON.parse(await member.next('joined')).name, /./)
  t.equal(await member.exited, 0)
})

t.test('a machine whose key is replaced is told to restart its programs', async (t) => {
  const { network, memberKey } = await begin(t)
  const member = callCommand(t, ['pair', ...network, '--key', memberKey, '--json'])
  const input = `${JSON.parse(await member.next('code')).code}\n`
  writeFileSync(`${memberKey}.new`, OTHER_KEY)
  const joined = await lyre(
    ['pair', '--join', '--replace', ...network, '--key', `${memberKey}.new`],
    { input },
  )
  t.match(joined, { code: 0, text: 'Restart the programs of this machine' })
})

t.test('where several machines are pairing, a person chooses one', async (t) => {
  const { network, variables, memberKey, userKey } = await begin(t)
  const args = ['pair', ...network, '--key', memberKey, '--json']
  const members = [callCommand(t, args), callCommand(t, args)]
  const codes = await Promise.all(members.map((member) => member.next('code')))
  const { code, name } = JSON.parse(codes[0] ?? '')
  const piped = await lyre(['pair', '--join', ...network], { variables, input: code })
  t.match(piped, { code: 2, errors: /several machines are pairing: choose one with --peer: / })
  const newcomer = onTerminal(callCommand(t, ['pair', '--join', ...network], { variables }))
  await answer(newcomer, 'Code on the other machine', code)
  await answer(newcomer, 'Which one is yours?', name)
  t.equal(await newcomer.exited, 0)
  t.equal(readFileSync(userKey, 'utf8'), KEY)
})

t.test('pair keeps a key unless it is told to replace it', async (t) => {
  const { network, variables, memberKey } = await begin(t)
  const join = ['pair', '--join', ...network, '--key', memberKey]
  const piped = await lyre(join, { variables, input: '123456' })
  t.match(piped, { code: 2, errors: `${memberKey} exists: --replace replaces the key in it` })
  const newcomer = onTerminal(callCommand(t, join, { variables }))
  await answer(newcomer, 'Replace it?', 'n')
  t.equal(await newcomer.exited, 1)
  t.equal(readFileSync(memberKey, 'utf8'), KEY)
})

t.test('pair says what to do if it cannot begin', async (t) => {
  const { network, variables, memberKey, userKey } = await begin(t)
  const none = await lyre(['pair', ...network], { variables })
  t.match(none, { code: 2, errors: /there is no key in .*network.key. Make one with .* secure/ })

  const silent = await lyre(['pair', '--join', ...network], { variables })
  t.match(silent, { code: 2, errors: 'there was no answer' })

  const given = { variables, input: '123456' }
  const alone = await lyre(['pair', '--join', ...network, '--wait', '50ms'], given)
  t.match(alone, { code: 1, errors: /no machine of this network is pairing.* --scan/s })
  const scan = await lyre(['pair', '--join', ...network, '--scan'], given)
  t.match(scan, { code: 2, errors: 'scan refuses 127.0.0.0/8' })
  t.notOk(existsSync(userKey))

  const late = await lyre(['pair', ...network, '--key', memberKey, '--wait', '50ms'])
  t.match(late, { code: 1, errors: 'no machine joined in time' })

  for (const [args, expected] of [
    [['--from', 'x'], '--from goes with --join'],
    [['--replace'], '--replace goes with --join'],
    [['--wait', '2h'], 'It has to be a duration from 1ms to 1h'],
    [[], 'this user has no home folder: choose a file with --key'],
  ] as const) {
    t.match(await lyre(['pair', ...args], args.length === 0 ? {} : { variables }), {
      code: 2,
      errors: expected,
    })
  }
})

t.test('a signal ends both commands', async (t) => {
  const { network, variables, memberKey } = await begin(t)
  const member = callCommand(t, ['pair', ...network, '--key', memberKey])
  await member.next('left')
  const newcomer = onTerminal(callCommand(t, ['pair', '--join', ...network], { variables }))
  await eventually('the question', () => newcomer.errors.includes('Code on'))
  for (const command of [member, newcomer]) {
    command.process.kill('SIGINT')
    t.equal(await command.exited, 130)
  }
})
