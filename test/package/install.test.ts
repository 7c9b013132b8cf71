/**
 * Lyre can be installed from its sources: by git, from a checkout, and without development
 * dependencies.
 */

import { cpSync, existsSync, readdirSync, readFileSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { freePort } from '../support/nodes.ts'
import {
  pack,
  ROOT,
  runProgram,
  SPOKEN,
  succeed,
  TIMEOUT_MS,
  temporaryFolder,
  write,
} from './project.ts'

const PREPARE = 'tools/build/prepare.mjs'
const PACKING = 'tools/build/packing.mjs'
const QUIET = ['--no-audit', '--no-fund', '--prefer-offline']
const AUTHOR = ['-c', 'user.name=nobody', '-c', 'user.email=nobody@example.invalid']

t.setTimeout(TIMEOUT_MS)
const checkout = await createCheckout(t)
const npmVersion = Number.parseInt(await succeed(ROOT, 'npm', ['--version']), 10)
// CI runs this file with two versions of npm, and must not get the same one twice.
const { LYRE_NPM_VERSION } = process.env
if (LYRE_NPM_VERSION) t.equal(npmVersion, Number(LYRE_NPM_VERSION), 'the wanted npm runs')

/** The current sources, committed or not, in a new repository. */
async function createCheckout(t: Pick<Test, 'teardown'>): Promise<string> {
  const folder = temporaryFolder(t)
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard']
  const paths = (await succeed(ROOT, 'git', args)).split('\0')
  for (const path of paths.filter((path) => path !== '' && existsSync(join(ROOT, path)))) {
    cpSync(join(ROOT, path), join(folder, path))
  }
  await succeed(folder, 'git', ['init', '--quiet'])
  await succeed(folder, 'git', ['add', '--all'])
  await succeed(folder, 'git', [...AUTHOR, 'commit', '--quiet', '--message', 'sources'])
  return folder
}

/** Installs Lyre from a source in an empty project. Returns the folder of the package. */
async function install(t: Test, source: string, flags: string[] = []): Promise<string> {
  const project = temporaryFolder(t)
  write(project, { 'package.json': '{ "private": true }' })
  await succeed(project, 'npm', ['install', ...QUIET, ...flags, source])

  cpSync(join(ROOT, 'test/package/conversation.cjs'), join(project, 'conversation.cjs'))
  write(project, { 'index.js': "require('./conversation.cjs').tell(require('lyre'))" })
  const args = ['index.js', String(await freePort()), 'sealed']
  t.equal(await succeed(project, process.execPath, args), `${SPOKEN}\n`, 'two nodes talk')
  t.match(await succeed(project, 'npx', ['lyre', '--version']), /^\d/, 'the command runs')
  return join(project, 'node_modules/lyre')
}

function filesIn(folder: string): string[] {
  return readdirSync(folder, { recursive: true }).map(String).sort()
}

t.test('npm installs the same files from git and from a tarball', async (t) => {
  const fromTarball = await install(t, await pack(t))
  const flags = npmVersion >= 12 ? ['--allow-git=root'] : []
  const fromGit = await install(t, `git+file://${checkout}`, flags)
  t.same(filesIn(fromGit), filesIn(fromTarball))
})

t.test('npm reports a checkout that it cannot build', async (t) => {
  const project = temporaryFolder(t)
  write(project, { 'package.json': '{ "private": true }' })
  const { code, stderr } = await runProgram(project, 'npm', ['install', ...QUIET, checkout])
  if (npmVersion >= 12) {
    t.match(stderr, `(prepare: node ${PREPARE})`, 'npm names the script that it has blocked')
  } else {
    t.not(code, 0)
    t.match(stderr, 'run "npm install" first')
  }
})

t.test('npm install without development dependencies builds nothing', async (t) => {
  const { code, stderr } = await runProgram(checkout, 'npm', ['install', '--omit=dev', ...QUIET])
  t.equal(code, 0, stderr)
  t.notOk(existsSync(join(checkout, 'dist')))
})

t.test('npm pack leaves out the script that npm would warn of, and restores it', async (t) => {
  const folder = temporaryFolder(t)
  const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
  const scripts = { ...manifest.scripts, build: 'node --version', prepare: 'node --version' }
  const text = JSON.stringify({ name: 'lyre', version: '1.0.0', type: 'module', scripts })
  write(folder, { 'package.json': text })
  cpSync(join(ROOT, PACKING), join(folder, PACKING))
  await succeed(folder, 'npm', ['pack'])
  const packed = await succeed(folder, 'tar', ['-xOf', 'lyre-1.0.0.tgz', 'package/package.json'])
  t.notOk('prepare' in JSON.parse(packed).scripts)
  t.equal(readFileSync(join(folder, 'package.json'), 'utf8'), text)
})

t.test('npm install builds again only if a source has changed', async (t) => {
  const folder = temporaryFolder(t)
  // The real build takes long, and the installation from git has already tested it.
  const build = `node -e "fs.mkdirSync('dist/src/libraries/documents', { recursive: true }); fs.writeFileSync('dist/src/libraries/documents/automerge.mjs', '')"`
  write(folder, {
    'package.json': JSON.stringify({ scripts: { build }, devDependencies: {} }),
    'protocol/zre/zre.ts': '',
    'src/index.ts': '',
    'sim/index.ts': '',
    'web/tsconfig.json': '',
    'cli/main.ts': '',
  })
  for (const name of [PREPARE, 'rollup.config.mjs', 'tsconfig.json', 'tsconfig.build.json']) {
    cpSync(join(ROOT, name), join(folder, name))
  }

  const isBuilt = async () => {
    const { code, stderr } = await runProgram(folder, process.execPath, [PREPARE])
    t.equal(code, 0, stderr)
    return stderr.includes('building')
  }

  t.ok(await isBuilt())
  t.notOk(await isBuilt())

  const now = new Date()
  utimesSync(join(folder, 'src/index.ts'), now, now)
  t.ok(await isBuilt())
})
