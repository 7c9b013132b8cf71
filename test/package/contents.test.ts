/** The files of the package, its dependencies, and the reports of package linters. */

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path/posix'
import t from 'tap'
import { checkLinks } from '../support/tidy.ts'
import { createProject, pack, ROOT, runProgram, TIMEOUT_MS, tool } from './project.ts'

/** Lyre with its dependencies, as README.md states it. */
const PACKAGES_COUNT = 8
const PROMISE = 'eight packages'
const ALLOWED = [
  /^(package\.json|README\.md|CHANGELOG\.md|SECURITY\.md|LICENSE)$/,
  /^docs\/recording\.svg$/,
  /^(docs\/guide|protocol\/(codecs|peers))\/[a-z0-9-]+\.md$/,
  /^docs\/monitoring\/[a-z]+\.(json|yml)$/,
  /^examples\/[a-z-]+\.(ts|service|html)$/,
  /^dist\/(src|protocol|sim|web)\/([a-z]+\/){0,2}[a-z-]+\.(js|d\.ts)$/,
  /^dist\/((src|src\/services|src\/services\/files|src\/web|protocol|sim)\/index\.(mjs|d\.mts)|package\.json)$/,
  /^dist\/src\/services\/documents\/(yjs|automerge)((-[a-z]+)?\.mjs|\.d\.mts)$/,
]

t.setTimeout(TIMEOUT_MS)
const project = await createProject(t, 'commonjs', {})
const modules = join(project, 'node_modules')
const lyre = join(modules, 'lyre')
const packed = files(lyre)
const manifest = JSON.parse(read('package.json'))
/** All installed packages by path, as npm recorded them. */
const installed: Readonly<Record<string, { readonly hasInstallScript?: boolean }>> = JSON.parse(
  readFileSync(join(modules, '.package-lock.json'), 'utf8'),
).packages

/** All files below a folder, by relative path. */
function files(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true, recursive: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name).slice(folder.length + 1))
}

function read(path: string): string {
  return readFileSync(join(lyre, path), 'utf8')
}

t.test('the package has only files for users, and none without a source', async (t) => {
  const strange = packed.filter((path) => !ALLOWED.some((pattern) => pattern.test(path)))
  t.same(strange, [])
  for (const path of ['README.md', 'CHANGELOG.md', 'LICENSE', 'docs/guide/getting-started.md']) {
    t.ok(packed.includes(path), path)
  }
  const sources = packed
    .filter((path) => /^dist\/.*\.(js|d\.ts)$/.test(path))
    .map((path) => (path === 'dist/web/built.js' ? 'tools/build-web.mjs' : path))
    .map((path) => path.replace(/^dist\/(.*?)\.(js|d\.ts)$/, '$1.ts'))
  t.same(
    sources.filter((path) => !existsSync(join(ROOT, path))),
    [],
    'each module has its source',
  )
})

t.test('no file contains the path where it was built', async (t) => {
  t.same(
    packed.filter((path) => read(path).includes(ROOT)),
    [],
  )
})

t.test('links between pages lead to packed files', async (t) => {
  const pages = packed.filter((path) => path.endsWith('.md'))
  t.ok(pages.length > 0)
  const exists = (path: string) => existsSync(join(lyre, path))
  t.same(
    pages.flatMap((path) => checkLinks({ path, text: read(path) }, exists)),
    [],
  )
})

t.test('each path in package.json exists', async (t) => {
  const targets = (value: unknown): string[] =>
    typeof value === 'string' ? [value] : Object.values(value ?? {}).flatMap(targets)
  const { main, types, typesVersions, exports, bin } = manifest
  for (const path of targets([main, types, typesVersions, exports, bin])) {
    t.ok(packed.includes(join(path)), path)
  }
})

t.test('no package runs a script during installation', async (t) => {
  for (const script of ['preinstall', 'install', 'postinstall']) {
    t.notOk(script in manifest.scripts, script)
  }
  for (const [path, { hasInstallScript = false }] of Object.entries(installed)) {
    t.notOk(hasInstallScript, path)
  }
  t.same(
    files(modules).filter((path) => /\.node$|binding\.gyp$/.test(path)),
    [],
    'nothing native',
  )
})

t.test('the package has few dependencies', async (t) => {
  t.equal(Object.keys(installed).length, PACKAGES_COUNT)
  t.match(read('README.md'), PROMISE)
})

t.test('package linters find no problem', async (t) => {
  const tarball = await pack(t)
  for (const [path, args, praise] of [
    ['publint/src/cli.js', ['--strict'], /All good!/],
    ['@arethetypeswrong/cli/dist/index.js', ['--no-color'], /No problems found/],
  ] as const) {
    const ended = await runProgram(project, process.execPath, [tool(path), ...args, tarball])
    t.match(ended, { code: 0, stdout: praise }, path)
  }
})
