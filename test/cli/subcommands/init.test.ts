/** `lyre init`. test/package/init.test.ts installs and runs what it writes. */

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import t, { type Test } from 'tap'
import { readProject } from '../../../src/project/read.ts'
import { lyre } from '../../support/command.ts'
import { newFolder } from '../../support/folders.ts'

const MANIFEST = { name: '@ada/Escape Room', dependencies: { lyre: 'file:lyre.tgz' } }
const NODE = 'await startLyre()'

async function init(t: Test, files: Record<string, string | object>, flags = ['--skip-install']) {
  const root = newFolder(t)
  for (const [path, content] of Object.entries({ 'package.json': MANIFEST, ...files })) {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), typeof content === 'string' ? content : JSON.stringify(content))
  }
  const before = readdirSync(root)
  // No package manager is on this path.
  const ended = await lyre(['init', root, ...flags], { variables: { PATH: root } })
  return {
    ...ended,
    added: readdirSync(root).filter((name) => !before.includes(name)),
    read: (path: string) => readFileSync(join(root, path), 'utf8'),
    project: () => readProject(join(root, 'lyre.jsonc')),
  }
}

t.test('a new project has the name of its package, and the tools of these tests', async (t) => {
  const { code, read, project } = await init(t, {})
  t.equal(code, 0)
  t.match(project(), { name: 'escape-room', build: 'tsc', machines: { length: 2 } })

  const { type, scripts, dependencies, devDependencies } = JSON.parse(read('package.json'))
  const own = JSON.parse(readFileSync(new URL('../../../package.json', import.meta.url), 'utf8'))
  t.equal(type, 'module')
  t.has(own.devDependencies, { ...devDependencies, zod: dependencies.zod })
  t.match(read('.github/workflows/simulate.yml'), scripts.sim)
})

t.test('files, scripts and packages that exist stay as they are', async (t) => {
  const own = { ...MANIFEST, scripts: { dev: 'vite' }, devDependencies: { typescript: '5.9.0' } }
  const files = { '.gitignore': 'mine', 'tsconfig.json': '{}', 'test/heating.scenario.ts': 'mine' }
  const { read, project } = await init(t, { ...files, 'package.json': own })
  for (const [path, text] of Object.entries(files)) t.equal(read(path), text)
  t.has(JSON.parse(read('package.json')), own)
  t.equal(project().build, 'tsc -p tsconfig.lyre.json')
})

t.test('nothing is written beside a project file or a damaged package.json', async (t) => {
  t.match(await init(t, { 'lyre.jsonc': '{' }), { code: 2, added: { length: 0 } })
  for (const text of ['{', 'null', '[]']) {
    const ended = await init(t, { 'package.json': text })
    t.match(ended, { code: 2, errors: /package\.json is damaged/, added: { length: 0 } })
  }
})

t.test('it fails if the package manager of the project fails', async (t) => {
  const ended = await init(t, { 'yarn.lock': '' }, [])
  t.match(ended, { code: 1, errors: /its packages are missing: run yarn install again/ })
})

for (const [kind, files, wanted] of [
  [
    'a module that starts the node, tests and tools',
    {
      'node.js': NODE,
      'door.js': "require('./node')",
      'door/index.mjs': "import '../node.js'",
      'my light.js': NODE,
      'door.test.js': "import './door.js'",
      'faults.mjs': "import 'lyre/sim'; import './door.js'",
      'tools/clean.js': '',
    },
    [undefined, '', 'door: door.js', 'door-2: door/index.mjs', 'my-light: my light.js'],
  ],
  [
    'compiled TypeScript',
    {
      'package.json': { scripts: { build: 'tsc' } },
      'tsconfig.json': '{ "compilerOptions": { "outDir": "./lib/" }, /* mine */ }',
      'src/index.ts': NODE,
      'src/lock/main.mts': NODE,
      'lib/index.js': NODE,
    },
    ['npm run build', 'lib', 'index: index.js', 'lock: lock/main.mjs'],
  ],
  ...['nest build', 'tsc -p tsconfig.build.json'].map(
    (build) =>
      [
        `the build ${build}`,
        {
          'package.json': { scripts: { build } },
          'tsconfig.json': { compilerOptions: { outDir: './dist', rootDir: '.' } },
          'tsconfig.build.json': {
            extends: './tsconfig.json',
            compilerOptions: { rootDir: './src' },
          },
          'src/main.ts': NODE,
        },
        ['npm run build', 'dist', 'main: main.js'],
      ] as const,
  ),
  [
    'TypeScript that is only checked',
    { 'tsconfig.json': { compilerOptions: { noEmit: true } }, 'src/door.ts': NODE },
    [
      'tsc --noEmit false --rewriteRelativeImportExtensions --rootDir src --outDir dist',
      'dist',
      'door: door.js',
    ],
  ],
  [
    'Python modules',
    {
      'camera.py':
        'import os, lens as l\nfrom parts import (\n  flash,\n)\nfrom picamera import camera',
      'lens.py': '',
      'parts/__init__.py': '',
      'parts/flash.py': 'from .pins import LED\nfrom . import bus',
      'parts/pins.py': '',
      'parts/bus.py': '',
    },
    [undefined, '', 'camera: pipe,--,python3,camera.py'],
  ],
  [
    'Next.js',
    { 'package.json': { scripts: { build: 'next build' } }, 'app/door/route.ts': NODE },
    ['npm run build', '', 'next: node_modules/next/dist/bin/next,start'],
  ],
  ['Python', { 'camera.py': '' }, [undefined, '', 'camera: pipe,--,python3,camera.py']],
] as const) {
  t.test(`a project with ${kind} gets only a file that lists its programs`, async (t) => {
    const { added, read, project } = await init(t, files)
    t.same(added, ['lyre.jsonc'])
    t.equal(read('package.json'), JSON.stringify(files['package.json'] ?? MANIFEST))

    const { build, root, app, machines } = project()
    const programs = machines[0].programs.map(({ name, command }) => `${name}: ${command}`)
    t.same([build, relative(root, app), ...programs], wanted)
  })
}
