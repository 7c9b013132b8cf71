/** `lyre secure`, and how other subcommands find its key. */

import { mkdirSync, readFileSync, symlinkSync } from 'node:fs'
import { dirname, join } from 'node:path'
import t, { type Test } from 'tap'
import { NetworkKey } from '../../../src/index.ts'
import { callCommand, lyre, network } from '../../support/command.ts'
import { newFolder } from '../../support/folders.ts'
import { createNode, freePort } from '../../support/nodes.ts'
import { assertPrivate, NEEDS_LINKS } from '../../support/platform.ts'

/** A user with an empty home folder. */
function homeOf(t: Pick<Test, 'teardown'>) {
  const folder = newFolder(t)
  return { variables: { HOME: folder }, file: join(folder, '.config/lyre/network.key') }
}

t.test('secure makes a key once, and rotate replaces it', async (t) => {
  const { variables, file } = homeOf(t)
  t.match(await lyre(['secure'], { variables }), { code: 0, text: `now, in ${file}.` })
  assertPrivate(t, file)
  const first = readFileSync(file, 'utf8')
  t.match(await lyre(['secure'], { variables }), { code: 0, text: 'a key already' })
  t.equal(readFileSync(file, 'utf8'), first)
  t.match(await lyre(['secure', 'rotate', '--grace', '2d'], { variables }), {
    code: 0,
    text: 'for 2d',
  })
  const second = NetworkKey.parse(readFileSync(file, 'utf8'))
  t.not(second.publicKey, NetworkKey.parse(first).publicKey)
  t.match(second.format(), NetworkKey.parse(first).publicKey, 'the old key stays valid')
  const rotated = await lyre(['secure', 'rotate', '--now', '--json'], { variables })
  t.match(JSON.parse(rotated.text), { reply: 'rotate', file, formerDays: 0 })
  t.notMatch(readFileSync(file, 'utf8'), 'former', 'nothing is left of the old keys')
})

t.test('secure says that running programs stay open', async (t) => {
  const { text } = await lyre(['secure'], homeOf(t))
  t.match(text, 'stay open until you restart them')
  t.notMatch(text, 'is sealed')
})

t.test('without a terminal, rotate needs one flag, and keeps the key until then', async (t) => {
  const { variables, file } = homeOf(t)
  await lyre(['secure'], { variables })
  const before = readFileSync(file, 'utf8')
  for (const [flags, errors] of [
    [[], /--now.*--grace 7d/],
    [['--now', '--grace', '1d'], /cannot be used with/],
    [['--grace', '8d'], /at most 7d/],
    [['--grace', '7'], /A duration is/],
  ]) {
    t.match(await lyre(['secure', 'rotate', ...flags], { variables }), { code: 2, errors })
  }
  t.equal(readFileSync(file, 'utf8'), before)
})

t.test('on a terminal, rotate keeps the old key only if no machine was lost', async (t) => {
  const { variables, file } = homeOf(t)
  await lyre(['secure'], { variables })
  for (const answer of ['y', 'n']) {
    const command = callCommand(t, ['secure', 'rotate'], { variables, isTyped: true })
    command.type(answer)
    t.equal(await command.exited, 0)
    t.equal(readFileSync(file, 'utf8').includes('former'), answer === 'n')
  }
})

t.test('rotate needs a key, and secure a place for it', async (t) => {
  const { variables } = homeOf(t)
  t.match(await lyre(['secure', 'rotate'], { variables }), {
    code: 2,
    errors: /there is no key in/,
  })
  t.match(await lyre(['secure']), { code: 2, errors: /choose a file with --key/ })
})

t.test('subcommands use the key of the user, unless a flag says otherwise', async (t) => {
  const { variables, file } = homeOf(t)
  await lyre(['secure'], { variables })
  const beaconPort = await freePort()
  const member = createNode(t, { name: 'member', beaconPort, networkKey: file })
  const neighbour = createNode(t, { name: 'neighbour', beaconPort })
  for (const { lyre } of [member, neighbour]) await lyre.start()
  const network = ['--interface', '127.0.0.1', '--port', String(beaconPort), '--count', '1']
  const peers = (...flags: string[]) =>
    lyre(['peers', '--wait', '10s', ...network, ...flags], { variables })
  t.match(await peers(), { code: 0, text: /^member /m, errors: /sealed, with the key in .*--open/ })
  t.match(await peers('--open'), { code: 0, text: /^neighbour /m, errors: '' })
  const both = await lyre(['peers', '--open', '--key', file], { variables })
  t.match(both, { code: 2, errors: /exclude each other/ })
})

t.test(
  'a key file that cannot be reached is an error, never clear text',
  NEEDS_LINKS,
  async (t) => {
    const { variables, file } = homeOf(t)
    mkdirSync(dirname(file), { recursive: true })
    symlinkSync('/not/mounted', file)
    const peers = ['peers', ...(await network())]
    t.match(await lyre(peers, { variables }), { code: 2, errors: /leads nowhere.*--open/ })
    const named = await lyre([...peers, '--key', `${file}.2`], { variables: { LYRE_OPEN: '1' } })
    t.match(named, { code: 2, errors: /there is no network key in/ }, 'a flag beats a variable')
  },
)

t.test('the variable may have the text of the key, and a flag may not', async (t) => {
  const { variables, file } = homeOf(t)
  await lyre(['secure'], { variables })
  const text = readFileSync(file, 'utf8')
  const [, secret] = /secret-key = "(.*)"/.exec(text)
  const doctor = ['doctor', '--wait', '1ms', '--json', ...(await network())]
  const given = await lyre(doctor, { variables: { LYRE_KEY_FILE: text } })
  const { publicKey } = NetworkKey.parse(text)
  t.equal(JSON.parse(given.text).diagnostics.security.publicKey, publicKey)
  const typed = await lyre([...doctor, '--key', text])
  t.match(typed, { code: 2, errors: /others can see flags/ })
  const saved = await lyre(['secure'], { variables: { LYRE_KEY_FILE: text } })
  t.match(saved, { code: 2, errors: /this needs a file/ })
  const misplaced = await lyre(['log', '--save', text, ...(await network())])
  t.match(misplaced, { code: 2, errors: /--save has to be a path/ })
  const mistyped = await lyre(['peers', `--kye=${text}`])
  for (const { text, errors } of [given, typed, saved, misplaced, mistyped])
    t.notOk((text + errors).includes(secret))
})

t.test('secure and doctor show how a program gets the key', async (t) => {
  const { variables, file } = homeOf(t)
  const call = 'createLyre({ networkKey: savedNetworkKey() })'
  t.match((await lyre(['secure'], { variables })).text, call)
  t.match((await lyre(['doctor', '--wait', '1ms', ...(await network())], { variables })).text, call)
  const other = await lyre(['secure', '--key', `${file}.2`], { variables })
  t.match(other.text, `createLyre({ networkKey: ${JSON.stringify(`${file}.2`)} })`)
})
