/** Under sudo, root reads the key of the user who has run it, and never writes there. */

import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import t from 'tap'
import { systemHost } from '../../src/host/system/index.ts'
import { homeOfSudoUser } from '../../src/host/system/sudo-user.ts'
import {
  createLyre,
  createNetworkKey,
  savedNetworkKey,
  saveNetworkKey,
  userKeyFile,
} from '../../src/index.ts'
import { devices, initDevices } from '../../src/libraries/devices/index.ts'
import { succeed } from '../../src/node/security/network-key.ts'
import { lyre as command } from '../support/command.ts'
import { newFolder } from '../support/folders.ts'
import { freePort } from '../support/nodes.ts'
import { NEEDS_PROC } from '../support/platform.ts'

const KEY = await createNetworkKey()
const LOCAL = { interface: '127.0.0.1', beacon: false }

/** @returns the key file of the user pi, who has started this process with sudo. */
function underSudo(t, uid = 0) {
  const { geteuid } = process
  const { SUDO_USER = '', SUDO_HOME = '', XDG_CONFIG_HOME = '' } = process.env
  t.teardown(() => {
    Object.assign(process, { geteuid })
    Object.assign(process.env, { SUDO_USER, SUDO_HOME, XDG_CONFIG_HOME })
  })

  const HOME = newFolder(t)
  Object.assign(process, { geteuid: () => uid })
  Object.assign(process.env, { SUDO_USER: 'pi', SUDO_HOME: HOME, XDG_CONFIG_HOME: newFolder(t) })
  return userKeyFile({ HOME })
}

/** The key of a node that other machines could reach. It is never started. */
const foundKey = () => createLyre({ interface: 'eth0' }).headers['X-PUBLICKEY']

function filesBeside(file) {
  return readdirSync(dirname(file), { recursive: true }).map((name) => {
    const path = join(dirname(file), name)
    return [name, statSync(path).isFile() && readFileSync(path, 'utf8')]
  })
}

t.test('root takes its own key, else that of the user, and else runs open', async (t) => {
  const file = underSudo(t)
  t.equal(foundKey(), undefined)

  saveNetworkKey(file, KEY)
  t.strictSame([foundKey(), savedNetworkKey().publicKey], [KEY.publicKey, KEY.publicKey])

  const own = await createNetworkKey()
  saveNetworkKey(userKeyFile(), own)
  t.equal(foundKey(), own.publicKey)
})

t.test('only root takes the key of the user', async (t) => {
  saveNetworkKey(underSudo(t, 1_001), KEY)
  t.equal(foundKey(), undefined)
})

t.test('a damaged key of the user does not open the network', async (t) => {
  const file = underSudo(t)
  saveNetworkKey(file, KEY)
  writeFileSync(file, 'damaged')
  t.throws(foundKey, /no network key.*networkKey: false/)
})

t.test('the command takes the key of the user too', async (t) => {
  const file = underSudo(t)
  saveNetworkKey(file, KEY)
  const network = ['--interface', '127.0.0.1', '--port', String(await freePort())]
  const { errors } = await command(['peers', '--wait', '1ms', ...network], {
    variables: process.env,
  })
  t.match(errors, `sealed, with the key in ${file}`)
})

t.test('the command does not advise a second key beside that of the user', async (t) => {
  const file = underSudo(t)
  saveNetworkKey(file, KEY)
  for (const words of [
    ['pair', '--interface', '127.0.0.1', '--port', String(await freePort())],
    ['secure', 'rotate', '--now'],
  ]) {
    const { code, errors } = await command(words, { variables: process.env })
    t.equal(code, 2)
    t.match(errors, `the key in ${file} belongs to pi: run this command without sudo`)
  }
})

t.test('the command saves no first key for root, and shows two ways on', async (t) => {
  underSudo(t)
  const file = userKeyFile()
  for (const words of ['secure', 'pair --join --interface 127.0.0.1', 'devices init --name pi']) {
    const { code, errors } = await command(words.split(' '), { variables: process.env })
    const [, forUser, forRoot] = errors.split('\n')
    t.equal(code, 2)
    t.match(forUser, RegExp(`of pi, without sudo: .* ${words}$`))
    t.match(forRoot, RegExp(`run as root: sudo .* ${words} --key ${file}$`))
  }
  t.notOk(existsSync(dirname(file)))
})

t.test('an install creates no first key for root', async (t) => {
  underSudo(t)
  const programs = { door: { run: 'door.js' } }
  const machines = { a: { ssh: '127.0.0.1', programs: ['door'] } }
  const folder = newFolder(t)
  const project = join(folder, 'lyre.jsonc')
  writeFileSync(project, JSON.stringify({ name: 'house', programs, machines }))
  writeFileSync(join(folder, 'door.js'), '')

  const { errors } = await command(['install', '--project', project], { variables: process.env })
  t.match(errors, /without sudo: .* install --project/)
})

t.test("the command offers the user's key to root, in place of a second one", async (t) => {
  const file = underSudo(t)
  saveNetworkKey(file, KEY)
  const { errors } = await command(['secure'], { variables: process.env })
  t.match(errors, `run as root: set LYRE_KEY_FILE=${file}`)
})

t.test('the command saves a key in a file that is named, and says who finds it', async (t) => {
  underSudo(t)
  const LYRE_KEY_FILE = join(newFolder(t), 'network.key')
  const installed = await command(['secure'], { variables: { ...process.env, LYRE_KEY_FILE } })
  t.equal(installed.code, 0)

  for (const flags of [['--key', userKeyFile()], []]) {
    const { text } = await command(['secure', ...flags], { variables: process.env })
    t.match(text, /Programs that run as root find this key .*, and those of pi do not/)
  }
})

t.test('the command saves a first key for a user whom sudo has chosen', async (t) => {
  underSudo(t, 1_001)
  t.match(await command(['secure'], { variables: process.env }), { code: 0 })
})

t.test('an expired key stays in the file of the user', async (t) => {
  const file = underSudo(t)
  const rotated = succeed(await systemHost.ciphers(), KEY, 1_000)
  saveNetworkKey(file, rotated)
  t.notMatch(savedNetworkKey().format(), 'former')
  t.equal(readFileSync(file, 'utf8'), rotated.format())
})

t.test('a device saves its list in the state folder, and not beside the key', async (t) => {
  const file = underSudo(t)
  await initDevices({ networkKey: file, name: 'porch' })
  // A node that may write restores a missing copy.
  const list = `${file}.device-list`
  rmSync(join(list, readdirSync(list)[0]))
  const before = filesBeside(file)

  const state = join(newFolder(t), 'state')
  const lyre = createLyre({ ...LOCAL, networkKey: savedNetworkKey(), state })
  t.teardown(() => lyre.stop())
  await lyre.start()
  await t.rejects(devices(lyre).allow('lamp', 'serve', 'lamp'), /cannot write .* under sudo/)
  await lyre.stop()

  t.strictSame(filesBeside(file), before)
  t.equal(readdirSync(join(state, 'lyre-devices')).length, 2)
})

t.test('without SUDO_HOME, the accounts of the machine name the home', NEEDS_PROC, async (t) => {
  underSudo(t)
  t.match(homeOfSudoUser({ SUDO_USER: 'nobody' }), /^\//)
  t.equal(homeOfSudoUser({ SUDO_USER: 'no-such-user' }), undefined)
})
