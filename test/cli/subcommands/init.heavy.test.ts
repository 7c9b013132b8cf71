/** `lyre init`. test/package/init.test.ts installs and runs what it writes. */

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import t, { type Test } from 'tap'
import { readProject } from '../../../src/project/read.ts'
import { lyre } from '../../support/command.ts'
import { newFolder } from '../../support/folders.ts'

const MANIFEST = { name: '@ada/Escape Room', dependencies: { lyre: 'file:lyre.tgz' } }
const NODE = 'await startLyre()'

async function init(
  t: Test,
  files: Record<string, string | object>,
  flags = ['--skip-install'],
  { folder = '.', variables = {} } = {},
) {
  const root = newFolder(t)
  for (const [path, content] of Object.entries({ 'package.json': MANIFEST, ...files })) {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), typeof content === 'string' ? content : JSON.stringify(content))
  }
  const before = readdirSync(root)
  // No package manager is on this path.
  const ended = await lyre(['init', join(root, folder), ...flags], {
    variables: { PATH: root, ...variables },
  })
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
  const { '@types/node': types, ...tools } = devDependencies
  t.match(types, /^\^22\./, 'npm refuses vitest beside older types')
  t.has(own.devDependencies, { ...tools, zod: dependencies.zod })
  t.match(read('.github/workflows/simulate.yml'), scripts.sim)
})

t.test('files, scripts and packages that exist stay as they are', async (t) => {
  const own = {
    ...MANIFEST,
    scripts: { dev: 'vite', test: 'vitest' },
    devDependencies: { typescript: '5.9.0' },
  }
  const files = { 'tsconfig.json': '{}', 'test/heating.scenario.ts': 'mine' }
  const { read, project } = await init(t, { ...files, 'package.json': own })
  for (const [path, text] of Object.entries(files)) t.equal(read(path), text)
  t.has(JSON.parse(read('package.json')), own)
  t.equal(project().build, 'tsc -p tsconfig.lyre.json')
})

t.test("the scenario replaces npm's placeholder for the tests", async (t) => {
  const test = 'echo "Error: no test specified" && exit 1'
  const { read } = await init(t, { 'package.json': { ...MANIFEST, scripts: { test } } })
  t.equal(JSON.parse(read('package.json')).scripts.test, 'lyre sim test/heating.scenario.ts')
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

t.test('a .gitignore gets only what it lacks, also in a project with programs', async (t) => {
  const own = 'node_modules\r\n/dist\r\n*.tgz\r\n!.env.example\r\nrepro-*'
  const whole = `${own}\r\n.env\r\n.env.development\r\n!/lyre.tgz\r\n`
  for (const files of [{}, { 'door.js': NODE }, { '.gitignore': whole }])
    t.equal((await init(t, { '.gitignore': own, ...files })).read('.gitignore'), whole)
})

for (const [command, files, agent] of [
  ['pnpm lyre', { 'pnpm-lock.yaml': '' }, 'npm/11.0.0'],
  [
    'pnpm lyre',
    { 'package.json': { ...MANIFEST, devEngines: { packageManager: { name: 'pnpm' } } } },
  ],
  ['yarn lyre', { 'package.json': { ...MANIFEST, packageManager: 'yarn@4.9.0' } }],
  ['bun run lyre', { 'bun.lockb': '' }],
  ['bun run lyre', {}, 'bun/1.3.0 npm/? node/v24.3.0'],
] as const) {
  t.test(`${Object.keys(files)[0] ?? agent} leads to ${command}, also in CI`, async (t) => {
    const variables = { npm_config_user_agent: agent }
    const { text, read } = await init(t, files, undefined, { variables })
    for (const one of [text, read('.github/workflows/simulate.yml')]) {
      t.match(one, `${command} sim`)
      t.notMatch(one, /\bnpx |\bnpm ci/)
    }
  })
}

t.test('the workflow of a project with npm does not let npx download Lyre', async (t) => {
  const { read } = await init(t, {})
  t.match(read('.github/workflows/simulate.yml'), 'run: npx --no -- lyre sim')
})

t.test(
  'a project with programs is told to install Lyre before it is told to use npx',
  async (t) => {
    const { text } = await init(t, { 'door.js': NODE, 'package.json': { name: 'door' } })
    t.match(text, /npm add PATH\/lyre-VERSION\.tgz.*npx lyre dev/s)
    t.notMatch((await init(t, { 'door.js': NODE })).text, 'PATH')
  },
)

t.test('only a member of a workspace uses its package manager and its workflows', async (t) => {
  const yaml = "packages:\n- 'apps/*' # ours\n- '!apps/old'\nallowBuilds:\n    sharp: true\n"
  const initIn = (folder: string) =>
    init(t, { 'pnpm-workspace.yaml': yaml, [`${folder}/package.json`]: MANIFEST }, undefined, {
      folder,
    })

  const { text, read } = await initIn('apps/shed')
  t.match(text, 'with pnpm install')
  t.has(JSON.parse(read('apps/shed/package.json')), { name: MANIFEST.name, version: '0.0.0' })
  t.match(read('.github/workflows/simulate-escape-room.yml'), 'working-directory: "apps/shed"')
  t.equal(read('pnpm-workspace.yaml'), yaml.replace('sharp', 'esbuild: false\n    sharp'))
  for (const folder of ['apps/old', 'tools'])
    t.match((await initIn(folder)).text, 'with npm install')
})

t.test('a project in a subfolder gets its workflow at the top of the repository', async (t) => {
  const files = { '.git/HEAD': '', 'heating/package.json': MANIFEST }
  const { read } = await init(t, files, undefined, { folder: 'heating' })
  t.match(read('.github/workflows/simulate-escape-room.yml'), 'working-directory: "heating"')
})

t.test('Yarn 1 installs from the top of a workspace', async (t) => {
  const files = {
    'package.json': { workspaces: ['*'] },
    'yarn.lock': '',
    'a/package.json': MANIFEST,
  }
  t.match((await init(t, files, undefined, { folder: 'a' })).text, 'yarn --cwd .. install')
})

t.test('Yarn is told to write node_modules, unless that would change a workspace', async (t) => {
  const top = { ...MANIFEST, packageManager: 'yarn@4.9.0' }
  t.equal(
    (await init(t, { 'package.json': top })).read('.yarnrc.yml'),
    'nodeLinker: node-modules\n',
  )

  const files = { 'package.json': { ...top, workspaces: ['./*/'] }, 'shed/package.json': MANIFEST }
  const { errors, added } = await init(t, files, undefined, { folder: 'shed' })
  t.match(errors, 'yarn config set nodeLinker node-modules')
  t.same(added, ['.github'])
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
