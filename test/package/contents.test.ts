/** The files of the package, its dependencies, and the reports of package linters. */

import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path/posix'
import { build } from 'esbuild'
import t from 'tap'
import { checkLinks } from '../support/tidy.ts'
import { createProject, pack, ROOT, runProgram, TIMEOUT_MS, tool } from './project.ts'

/** Lyre with its dependencies, as README.md states it. */
const PACKAGES_COUNT = 7
const PROMISE = /seven\spackages/
const ALLOWED = [
  /^(package\.json|lyre\.schema\.json|README\.md|CHANGELOG\.md|SECURITY\.md|LICENSE)$/,
  /^docs\/(recording\.svg|page\.png)$/,
  /^(docs\/(guide|reference)|protocol\/([a-z]+|peers\/peer))\/[a-z0-9-]+\.md$/,
  /^(docs\/(guide|reference)|examples\/greenhouse)\/README\.md$/,
  /^docs\/monitoring\/[a-z]+\.(json|yml|md)$/,
  /^(cli|sim|src|web)\/([a-z]+\/){0,2}(cases|findings|flags)\.md$/,
  /^(tools\/bench\/README|examples\/(zeromq\/)?[A-Za-z-]+)\.md$/,
  /^examples\/[a-z-]+\.(ts|html)$/,
  /^examples\/(greenhouse|doorbell(\/src)?|starter(\/src|\/test)?)\/[a-z.-]+\.(ts|jsonc?|yml)$/,
  /^dist\/(chunks|types|src|protocol|sim|web)\/([a-z]+\/|v5-compat\/){0,4}[a-z\d-]+\.(((bundler|browser)\.)?m?js|d\.m?ts)$/,
  /^dist\/(package\.json|licences\.txt|inlined\.cdx\.json)$/,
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

t.test('the package has only files for users', async (t) => {
  const strange = packed.filter((path) => !ALLOWED.some((pattern) => pattern.test(path)))
  t.same(strange, [])
  for (const path of [
    'README.md',
    'CHANGELOG.md',
    'LICENSE',
    'lyre.schema.json',
    'docs/guide/first-project.md',
  ]) {
    t.ok(packed.includes(path), path)
  }
})

t.test('with its dependencies, it has at most 10 MB and 500 files', async (t) => {
  const sizes = files(modules).map((path) => statSync(join(modules, path)).size)
  const bytes = sizes.reduce((sum, size) => sum + size)
  t.ok(bytes <= 10_000_000 && sizes.length <= 500, `${bytes} bytes in ${sizes.length} files`)
})

t.test('the declarations have the comments that editors show', async (t) => {
  const declarations = packed.filter((path) => path.endsWith('.d.ts')).map(read)
  t.match(declarations.join(''), /Creates and starts the node of a program[^/]*\/\n.*startLyre\(/)
})

t.test('a bundle has the pairing and the metrics only if its program uses them', async (t) => {
  const partsOf = async (names) => {
    const contents = `export { ${names} } from 'lyre'`
    const options = { bundle: true, platform: 'node', format: 'esm', write: false } as const
    const [{ text }] = (await build({ ...options, stdin: { contents, resolveDir: project } }))
      .outputFiles
    return ['function pairAt(', 'new PrometheusCollector('].map((part) => text.includes(part))
  }
  t.same(await partsOf('startLyre, text'), [false, false])
  t.same(await partsOf('pairWith, registerMetrics'), [true, true])
})

t.test('the inlined packages are listed with their versions and licences', async (t) => {
  const { components } = JSON.parse(read('dist/inlined.cdx.json'))
  const names = components.map(({ name }) => name)
  const sources = readFileSync(join(ROOT, 'dist/sources.json'), 'utf8')
  const ofNode = new Set(sources.match(/(?<=node_modules\/)(@[^/]+\/)?[^/]+/g))
  // d3-force brings d3-quadtree, and only the dashboard has a copy of eventemitter3.
  const ofDashboard = ['preact', 'uplot', 'd3-force', 'd3-quadtree', 'eventemitter3']
  t.ok(ofNode.has('uuid'))
  for (const name of [...ofNode, ...ofDashboard]) t.ok(names.includes(name), name)
  t.notOk(names.includes('commander'), 'a package that is only installed')

  const { packages } = JSON.parse(readFileSync(join(ROOT, 'package-lock.json'), 'utf8'))
  for (const { name, version, purl } of components) {
    t.equal(version, packages[`node_modules/${name}`].version)
    t.equal(decodeURIComponent(purl), `pkg:npm/${name}@${version}`)
    t.match(read('dist/licences.txt'), `${name} ${version}\n`)
  }
})

t.test(
  'a stack trace has the names of the code, and leads to a line that can be read',
  async (t) => {
    const program = "require('lyre').createLyre({ beaconPort: -1 })"
    const { stderr } = await runProgram(project, process.execPath, ['-e', program])
    const [, line] = /at withMachineKey \(.*src-node\.js:(\d+)/.exec(stderr)
    t.match(read('dist/src/src-node.js').split('\n')[line - 1], /^.{0,60}resolveOptions\(.{0,80}$/)
  },
)

t.test('a node loads a part only if its options ask for it', async (t) => {
  const program = `const { createLyre } = require('lyre')
    const hasDiscovery = () => Object.keys(require.cache).some((path) => path.endsWith('src-discovery.js'))
    const visit = async (options) => {
      const lyre = createLyre({ interface: '127.0.0.1', beacon: false, ...options })
      await lyre.start()
      lyre.diagnostics()
      await lyre.stop()
      console.log(hasDiscovery())
    }
    visit({}).then(() => visit({ gossipBind: 'inproc://hub' }))`
  const { stdout } = await runProgram(project, process.execPath, ['-e', program])
  t.equal(stdout, 'false\ntrue\n')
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

t.test('the main entry is small, because a long scan for its exports costs memory', async (t) => {
  t.ok(read('dist/src/index.js').length < 8000)
})

t.test('the code of a node is ASCII, because V8 would keep it in twice the memory', async (t) => {
  const chunks = packed.filter((path) =>
    /^dist\/(src\/|chunks\/src-libraries-)[^/]*\.js$/.test(path),
  )
  t.ok(chunks.includes('dist/src/src-node.js'))
  t.same(
    chunks.filter((path) => /[\u0080-\uffff]/.test(read(path))),
    [],
  )
})
