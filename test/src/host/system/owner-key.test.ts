/** Root without a key does not run the program of a user with a key in the clear. */

import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import t from 'tap'
import {
  createLyre,
  createNetworkKey,
  saveNetworkKey,
  startLyre,
  userKeyFile,
} from '../../../../src/index.ts'
import { savedKeyFile } from '../../../../src/saved-key-file.ts'
import { lyre as command } from '../../../support/command.ts'
import { newFolder } from '../../../support/folders.ts'
import { NEEDS_PROC } from '../../../support/platform.ts'

const KEY = await createNetworkKey()
const LOCAL = { interface: '127.0.0.1', beacon: false, handleSignals: false }
const REFUSAL = /pi, who owns .*lamp.* has one.*LYRE_KEY_FILE=.*network\.key.*LYRE_OPEN=1/

/** @returns the key file of the user pi, whose program this process runs in a root shell. */
function inRootShell(t, { uid = 0, rootsHome = '/nowhere' } = {}) {
  const HOME = newFolder(t)
  const main = join(HOME, 'lamp.js')
  fs.writeFileSync(main, '')
  if (fs.statSync(main).uid === 0) fs.chownSync(main, 4_711, 4_711)

  const { readFileSync } = fs
  const { geteuid, argv } = process
  const { XDG_CONFIG_HOME = '' } = process.env
  t.teardown(() => {
    Object.assign(fs, { readFileSync })
    syncBuiltinESMExports()
    Object.assign(process, { geteuid, argv })
    Object.assign(process.env, { XDG_CONFIG_HOME, LYRE_OPEN: '', LYRE_KEY_FILE: '' })
    delete process.env.pm_exec_path
  })

  const accounts = `root:x:0:0::${rootsHome}:/bin/sh\npi:x:${fs.statSync(main).uid}:100::${HOME}:/bin/sh\n`
  fs.readFileSync = (path, ...rest) =>
    path === '/etc/passwd' ? accounts : readFileSync(path, ...rest)
  syncBuiltinESMExports()
  Object.assign(process, { geteuid: () => uid, argv: [process.execPath, main] })
  Object.assign(process.env, { SUDO_USER: '', XDG_CONFIG_HOME: newFolder(t) })
  return userKeyFile({ HOME })
}

/** The key of a node that other machines could reach. It is never started. */
const foundKey = (options = {}) =>
  createLyre({ interface: 'eth0', ...options }).headers['X-PUBLICKEY']

t.test('root without a key refuses once the owner has one', NEEDS_PROC, async (t) => {
  const file = inRootShell(t)
  t.equal(foundKey(), undefined)

  saveNetworkKey(file, KEY)
  t.throws(foundKey, REFUSAL)
  await t.rejects(
    startLyre(LOCAL).then((lyre) => lyre.stop()),
    REFUSAL,
  )
})

t.test('the main file is found without its ending, and under pm2', NEEDS_PROC, async (t) => {
  saveNetworkKey(inRootShell(t), KEY)
  const [, main] = process.argv
  process.argv[1] = main.replace(/\.js$/, '')
  t.throws(foundKey, REFUSAL)

  process.argv[1] = '/no/such/wrapper.js'
  process.env.pm_exec_path = main
  t.throws(foundKey, REFUSAL)
})

t.test('root starts with a key, on loopback, or open on purpose', NEEDS_PROC, async (t) => {
  const file = inRootShell(t)
  saveNetworkKey(file, KEY)
  t.equal(foundKey({ interface: '127.0.0.1' }), undefined)
  t.equal(foundKey({ networkKey: false }), undefined)

  process.env.LYRE_OPEN = '1'
  t.equal(foundKey(), undefined)

  Object.assign(process.env, { LYRE_OPEN: '', LYRE_KEY_FILE: file })
  t.equal(foundKey(), KEY.publicKey)

  process.env.LYRE_KEY_FILE = ''
  saveNetworkKey(userKeyFile(), KEY)
  t.equal(foundKey(), KEY.publicKey)
})

t.test('another user starts the same program in the clear', NEEDS_PROC, async (t) => {
  saveNetworkKey(inRootShell(t, { uid: 1_001 }), KEY)
  t.equal(foundKey(), undefined)
})

t.test('root starts if the main file or its owner cannot be found', NEEDS_PROC, async (t) => {
  saveNetworkKey(inRootShell(t), KEY)
  fs.readFileSync = () => {
    throw Object.assign(new Error('denied'), { code: 'ERR_ACCESS_DENIED' })
  }
  syncBuiltinESMExports()
  t.equal(foundKey(), undefined)

  process.argv = [process.execPath]
  t.equal(foundKey(), undefined)
})

t.test('the command saves no second key in a root shell', NEEDS_PROC, async (t) => {
  const file = inRootShell(t)
  saveNetworkKey(file, KEY)
  const { code, errors } = await command(['secure'], { variables: process.env })
  t.equal(code, 2)
  t.match(errors, `set LYRE_KEY_FILE=${file}`)
})

t.test('root finds its key although sudo has kept the home of the user', NEEDS_PROC, async (t) => {
  const rootsHome = newFolder(t)
  const usersFile = inRootShell(t, { rootsHome })
  const variables = { SUDO_USER: 'pi', HOME: join(usersFile, '../../..') }
  const rootsFile = userKeyFile({ HOME: rootsHome })
  saveNetworkKey(rootsFile, KEY)
  t.equal(savedKeyFile(variables), rootsFile)

  saveNetworkKey(usersFile, KEY)
  t.equal(savedKeyFile(variables), usersFile, 'a key in that home comes first')
})
