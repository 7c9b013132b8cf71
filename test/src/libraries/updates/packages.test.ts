/** The packages that travel with a version. */

import fs from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import t from 'tap'
import { deploy, listVersion } from '../../../../src/libraries/files/index.ts'
import { createSite } from '../../../support/deploy.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { NEEDS_LINKS } from '../../../support/platform.ts'

/**
 * Writes a project. An object is a package that exports its folder and its dependencies, and `-> x`
 * is a link.
 */
function write(t, entries): string {
  const root = fs.realpathSync(t.testdir())
  const put = (name, text) => {
    fs.mkdirSync(dirname(join(root, name)), { recursive: true })
    if (text.startsWith('-> ')) fs.symlinkSync(join(root, text.slice(3)), join(root, name))
    else fs.writeFileSync(join(root, name), text)
  }
  for (const [name, entry] of Object.entries({ 'app/main.js': '', ...entries })) {
    if (typeof entry === 'string') put(name, entry)
    else {
      put(`${name}/package.json`, JSON.stringify(entry))
      put(`${name}/index.js`, `exports.from = '${name}'; exports.require = require`)
    }
  }
  return root
}

/**
 * Builds the version of `app` in a place without packages.
 * @returns a function that follows a chain of imports there.
 */
async function arrive(t, entries) {
  const root = write(t, Object.fromEntries(Object.entries(entries).map(inProject)))
  const to = join(root, 'machine')
  fs.mkdirSync(to)
  for (const entry of await listVersion(join(root, 'project/app'))) {
    const path = join(to, entry.name)
    if (entry.kind === 'folder') fs.mkdirSync(path)
    else if (entry.kind === 'link') fs.symlinkSync(entry.target, path)
    else fs.copyFileSync(entry.path, path)
  }
  fs.rmSync(join(root, 'project'), { recursive: true })
  const start = { require: createRequire(join(to, 'main.js')) }
  return (chain) => chain.split(' ').reduce((one, name) => one.require(name), start)
}

const inProject = ([name, entry]) => [
  `project/${name}`,
  typeof entry === 'string' ? entry.replace('-> ', '-> project/') : entry,
]
const uses = (...names) => ({ dependencies: Object.fromEntries(names.map((one) => [one, '*'])) })

async function filesOf(t, entries, options = {}) {
  const listed = await listVersion(join(write(t, entries), 'app'), options)
  return listed.flatMap(({ name, kind }) => (kind === 'folder' ? [] : name))
}

async function packagesOf(t, entries, options = {}) {
  const names = await filesOf(t, entries, options)
  return names.flatMap((name) => /^node_modules\/(.*)\/package.json/.exec(name)?.[1] ?? [])
}

t.test('development dependencies stay behind, also if they are optional peers', async (t) => {
  const peers = {
    peerDependencies: { needed: '*', tool: '*' },
    peerDependenciesMeta: { tool: { optional: true } },
  }
  const packages = await packagesOf(t, {
    '.': {
      ...uses('@scope/a'),
      devDependencies: { tool: '*' },
      optionalDependencies: { absent: '*', present: '*' },
    },
    'node_modules/@scope/a': { ...uses('b'), ...peers, devDependencies: { tool: '*' } },
    ...Object.fromEntries(
      ['b', 'needed', 'present', 'tool'].map((name) => [`node_modules/${name}`, {}]),
    ),
  })
  t.same(packages, ['@scope/a', 'b', 'needed', 'present'])
})

t.test(
  'each package gets the versions that it had, and each exists once',
  NEEDS_LINKS,
  async (t) => {
    const store = (name) => `node_modules/.pnpm/${name}/node_modules`
    const load = await arrive(t, {
      '.': uses('a', 'b', 'x'),
      'app/main.js': '',
      'node_modules/a': `-> ${store('a')}/a`,
      'node_modules/b': '-> packages/b',
      'node_modules/x': {},
      [`${store('a')}/a`]: uses('x'),
      [`${store('a')}/x`]: `-> ${store('x@2')}/x`,
      [`${store('x@2')}/x`]: uses('a'),
      [`${store('x@2')}/a`]: `-> ${store('a')}/a`,
      'packages/b': uses('x'),
      'packages/b/node_modules/x': `-> ${store('x@2')}/x`,
    })
    t.same(
      [load('x').from, load('a x').from],
      ['project/node_modules/x', `project/${store('x@2')}/x`],
    )
    t.equal(load('b x'), load('a x'))
    t.equal(load('b x a'), load('a'))
  },
)

t.test(
  'a linked package brings what it would publish, and its commands',
  NEEDS_LINKS,
  async (t) => {
    const files = await filesOf(t, {
      '.': uses('a'),
      'node_modules/a': '-> a',
      a: { files: ['./dist'], bin: 'cli.js' },
      ...{ 'a/dist/x.js': '', 'a/cli.js': '', 'a/.env': '', 'a/test/dist/y.js': '' },
    })
    const own = ['cli.js', 'dist/x.js', 'index.js', 'package.json']
    t.same(files, [
      ...['main.js', 'node_modules/.bin/a'],
      ...own.map((name) => `node_modules/a/${name}`),
      'package.json',
    ])
  },
)

t.test('only patterns that name node_modules exclude parts of packages', async (t) => {
  const project = { '.': uses('a', 'b'), 'node_modules/a': {}, 'node_modules/b': {} }
  const exclude = ['*.json', 'node_modules', 'node_modules/b']
  t.same(await packagesOf(t, project, { exclude }), ['a'])
})

t.test('a folder with its own packages gets no others', async (t) => {
  const project = { '.': uses('a'), 'node_modules/a': {}, 'app/node_modules/b': {} }
  t.same(await packagesOf(t, project), ['b'])
})

t.test('a folder that names its dependencies gets those, wherever they lie', async (t) => {
  const app = { ...uses('hoisted', 'nested'), devDependencies: { tool: '*' } }
  const inner = { 'app/node_modules/nested': {}, 'app/node_modules/tool': {} }
  const workspace = { '.': {}, 'node_modules/hoisted': {}, app, ...inner }
  t.same(await packagesOf(t, workspace), ['hoisted', 'nested'])
})

t.test('a service can read all files, whatever modes they have here', NEEDS_LINKS, async (t) => {
  const app = join(write(t, { 'app/secret': '', 'app/run': '' }), 'app')
  fs.chmodSync(join(app, 'secret'), 0o600)
  fs.chmodSync(join(app, 'run'), 0o770)
  const modes = Object.fromEntries((await listVersion(app)).map(({ name, mode }) => [name, mode]))
  t.has(modes, { secret: 0o644, run: 0o755 })
})

t.test('a package.json without dependencies stays, and does not hide the project', async (t) => {
  const root = write(t, { '.': uses('a'), 'node_modules/a': {}, app: { type: 'module' } })
  const listed = await listVersion(join(root, 'app'))
  t.match(
    listed.slice(-2),
    wholeList([
      { name: 'node_modules/a/package.json' },
      { name: 'package.json', path: join(root, 'app/package.json') },
    ]),
  )
})

t.test('a package that is not installed is named', async (t) => {
  await t.rejects(filesOf(t, { '.': uses('not-installed') }), {
    name: 'UsageError',
    message: /needs the package not-installed, which is not installed: run npm install/,
  })
})

t.test('a link that leaves the version is refused', NEEDS_LINKS, async (t) => {
  const project = { '.': uses('a'), 'node_modules/a': {}, 'node_modules/a/x': '-> app' }
  await t.rejects(filesOf(t, project), /cannot be sent: app\/node_modules\/a\/x/)
})

t.test('packages travel if a machine asks for them, unless the deploy decides', async (t) => {
  const site = await createSite([])
  const run = async (text, options = {}) => {
    const lyre = await site.laptop(text)
    const disk = site.simulation.disk(lyre)
    disk.writeFile('/package.json', JSON.stringify(uses('a')))
    disk.writeFile('/node_modules/a/package.json', '{}')
    await site.simulation.runUntil(deploy(lyre, 'G', '/app', { probationMs: 0, ...options }))
    await site.simulation.runUntil(lyre.stop())
    return site.read('a', 'node_modules/a/package.json') !== undefined
  }
  await site.on('a', { packages: ['other'] })
  t.same([await run('one'), await run('two', { packages: true })], [false, true])
  await site.on('b', { packages: ['app'] })
  t.same([await run('three'), await run('four', { packages: false })], [true, false])
})

t.test('of Lyre itself, only the files that run travel', async (t) => {
  const names = ['LICENSE', 'dist/a.js', 'dist/a.js.map', 'dist/a.d.ts', 'dist/a.d.mts', 'src/a.ts']
  const files = await filesOf(t, {
    'package.json': JSON.stringify(uses('lyre')),
    'node_modules/lyre/package.json': '{ "name": "lyre" }',
    ...Object.fromEntries(names.map((name) => [`node_modules/lyre/${name}`, ''])),
  })
  t.same(
    files.flatMap((name) => /^node_modules\/lyre\/(.*)/.exec(name)?.[1] ?? []),
    ['LICENSE', 'dist/a.js', 'package.json'],
  )
})

t.test(
  'a package that the project does not name is the same as on its machine',
  NEEDS_LINKS,
  async (t) => {
    const follow = await arrive(t, {
      '.': uses('old', 'young'),
      'app/main.js': '',
      'node_modules/old': uses('ms'),
      'node_modules/old/node_modules/ms': {},
      'node_modules/young': uses('ms'),
      'node_modules/ms': {},
    })
    t.equal(follow('ms').from, 'project/node_modules/ms')
    t.equal(follow('old ms').from, 'project/node_modules/old/node_modules/ms')
  },
)

t.test('no .env of a linked package travels, even if it is published', NEEDS_LINKS, async (t) => {
  const names = await filesOf(t, {
    '.': uses('a', 'b', 'copied', 'installed'),
    'node_modules/a': '-> a',
    'node_modules/b': '-> b',
    a: { dependencies: { copied: 'file:../copied' } },
    'a/.env': '',
    'a/.envrc': '',
    'a/.lyre/network.key': '',
    b: { files: ['lib'] },
    'b/lib/.env.local': '',
    'node_modules/copied': {},
    'node_modules/copied/.env': '',
    'node_modules/installed': {},
    'node_modules/installed/.env': '',
  })
  t.same(
    names.filter((name) => name.includes('/.')),
    ['node_modules/installed/.env'],
  )
})
