/**
 * The adapters for other packages: they use the copy that the program has, and say which package is
 * missing.
 */

import { once } from 'node:events'
import { readFileSync, symlinkSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import t from 'tap'
import { freePort } from '../support/nodes.ts'
import {
  createProject,
  pack,
  ROOT,
  runProgram,
  succeed,
  TIMEOUT_MS,
  temporaryFolder,
  write,
} from './project.ts'

const IMPORTS = `import { Repo } from '@automerge/automerge-repo'
import { LyreNetworkAdapter } from 'lyre/automerge'
import { Simulation } from 'lyre/sim'
import { shareYjs } from 'lyre/yjs'
import { Doc } from 'yjs'
`
const REQUIRES = IMPORTS.replaceAll(/import (.*) from (.*)/g, 'const $1 = require($2)')
const PROGRAM = `
const lyre = new Simulation({ seed: 1 }).createLyre()
const doc = new Doc()
const provider = shareYjs(lyre, 'notes', doc)
doc.getText('text').insert(0, 'soup')
const repo = new Repo({ network: [new LyreNetworkAdapter(lyre, 'notes')] })
console.log(provider.doc === doc, provider.awareness.doc === doc, repo.peers.length)
process.exit()
`
const FILES = { 'import.mjs': IMPORTS + PROGRAM, 'require.cjs': REQUIRES + PROGRAM }

t.setTimeout(TIMEOUT_MS)
const project = await createProject(t, 'commonjs', FILES)
const run = (...args: readonly string[]) => runProgram(project, process.execPath, args)

t.test('without Yjs, the error names the package', async (t) => {
  const message = /Cannot find (module|package) '(yjs|y-protocols)/
  t.match(await run('-e', "require('lyre/yjs')"), { code: 1, stderr: message })
  const args = ['--input-type=module', '-e', "import 'lyre/yjs'"]
  t.match(await run(...args), { code: 1, stderr: message })
})

t.test('the adapters use the packages of the program', async (t) => {
  for (const name of ['yjs', 'y-protocols', '@automerge']) {
    symlinkSync(join(ROOT, 'node_modules', name), join(project, 'node_modules', name))
  }
  for (const file of Object.keys(FILES)) {
    t.same(await run(file), { code: 0, stdout: 'true true 0\n', stderr: '' }, file)
  }
})

t.test('Lyre installs beside any version of its optional packages', async (t) => {
  const { peerDependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
  const folder = temporaryFolder(t)
  const dependencies = {}
  for (const [index, name] of Object.keys(peerDependencies).entries()) {
    const version = index % 2 === 0 ? '0.0.1' : '99.0.0-beta.1'
    write(folder, { [`other/${index}/package.json`]: JSON.stringify({ name, version }) })
    dependencies[name] = `file:other/${index}`
  }
  write(folder, { 'package.json': JSON.stringify({ private: true, dependencies }) })
  const quiet = ['--ignore-scripts', '--no-audit', '--no-fund', '--prefer-offline']
  const { code, stderr } = await runProgram(folder, 'npm', ['install', ...quiet, await pack(t)])
  t.equal(code, 0, stderr)
  t.notMatch(stderr, /ERESOLVE/)
})

t.test('lyre mqtt says how to install its package, also beside a global Lyre', async (t) => {
  const folder = temporaryFolder(t)
  const quiet = ['--ignore-scripts', '--no-audit', '--no-fund', '--prefer-offline']
  // A broker that refuses each client as not authorized.
  const broker = createServer((socket) => {
    socket.on('error', () => {}).once('data', () => socket.end(Uint8Array.of(0x20, 3, 0, 135, 0)))
  })
  await once(broker.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => void broker.close())
  const url = `mqtt://127.0.0.1:${(broker.address() as AddressInfo).port}`
  const network = ['--interface', '127.0.0.1', '--port', `${await freePort()}`, '--open']
  const args = ['mqtt', url, '--site', 'house', ...network]
  const local = join(project, 'node_modules/.bin/lyre')
  t.match(await runProgram(project, local, args), { code: 2, stderr: 'npm install mqtt' })

  await succeed(folder, 'npm', ['install', '--global', '--prefix', folder, ...quiet, await pack(t)])
  const bridge = () => runProgram(folder, join(folder, 'bin/lyre'), args)
  t.match(await bridge(), { code: 2, stderr: 'npm install --global mqtt' })
  symlinkSync(join(ROOT, 'node_modules/mqtt'), join(folder, 'lib/node_modules/mqtt'))
  t.match(await bridge(), { code: 1, stderr: 'needs a user name' })
})

t.test('the adapters have types', async (t) => {
  const typed = `${IMPORTS}
    const lyre = new Simulation({ seed: 1 }).createLyre()
    export const isSynced: boolean = shareYjs(lyre, 'notes', new Doc()).synced
    export const repo = new Repo({ network: [new LyreNetworkAdapter(lyre, 'notes')] })
    // @ts-expect-error
    shareYjs(lyre, 'notes', 7)`
  write(project, { 'typed.mts': typed, 'typed/typed.ts': typed })
  const tsc = join(ROOT, 'node_modules/typescript/lib/tsc.js')
  const options = ['--noEmit', '--strict', '--skipLibCheck', '--target', 'es2022']
  for (const [file, ...modules] of [
    ['typed.mts', '--module', 'nodenext'],
    ['typed.mts', '--module', 'preserve'],
    ['typed/typed.ts', '--module', 'commonjs', '--moduleResolution', 'bundler'],
  ] as const) {
    const { code, stdout } = await run(tsc, ...options, ...modules, file)
    t.same({ code, stdout }, { code: 0, stdout: '' }, modules.join(' '))
  }
})
