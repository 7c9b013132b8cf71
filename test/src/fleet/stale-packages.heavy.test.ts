/** Packages that differ from package.json or from the lock file do not travel. */

import { mkdirSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import t from 'tap'
import { checkPackages } from '../../../src/fleet/common/stale-packages.ts'
import { newFolder } from '../../support/folders.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { NEEDS_LINKS } from '../../support/platform.ts'

const ONE = { version: '1.0.0' }
const NEXT = { version: '1.0.1' }

/** The project needs dates, which needs zones. Only its tests need tester. */
function createSite(t, files = {}) {
  const root = newFolder(t)
  for (const [path, content] of Object.entries({
    'package.json': { dependencies: { dates: '^1' }, devDependencies: { tester: '^2' } },
    'node_modules/dates/package.json': { ...ONE, dependencies: { zones: '^1' } },
    'node_modules/zones/package.json': ONE,
    'node_modules/tester/package.json': ONE,
    'dist/main.js': '',
    ...files,
  })) {
    const text = typeof content === 'string' ? content : JSON.stringify(content)
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text)
  }
  return root
}

const check = (t, files, options = {}) => checkPackages(join(createSite(t, files), 'dist'), options)
const lockWith = (packages) => ({ packages: { 'node_modules/dates': ONE, ...packages } })
const STALE_ZONES = { 'package-lock.json': lockWith({ 'node_modules/zones': NEXT }) }

t.test('a package outside its range is refused, with the command of its manager', async (t) => {
  const files = { 'package.json': { dependencies: { dates: '0.9.0' } } }
  await t.rejects(check(t, files), {
    name: 'UsageError',
    message: /dates 1.0.0, .* 0.9.0: run npm/,
  })
  await t.rejects(check(t, { ...files, 'pnpm-lock.yaml': '' }), /run pnpm install/)
})

t.test('an indirect package is compared with each form of the lock file', async (t) => {
  const first = { dependencies: { dates: { ...ONE, dependencies: { zones: NEXT } } } }
  for (const files of [
    STALE_ZONES,
    { 'npm-shrinkwrap.json': lockWith({ 'node_modules/dates/node_modules/zones': NEXT }) },
    { 'package-lock.json': first },
  ])
    await t.rejects(check(t, files), /zones 1.0.0, but \S+json has 1.0.1/)
})

t.test('a package is compared with the versions in the lock file of pnpm', async (t) => {
  const filesWith = (...keys) => ({
    'node_modules/.modules.yaml': '',
    'node_modules/zones/package.json': { name: '@time/zones', ...ONE },
    'pnpm-lock.yaml': `packages:\n${keys.map((key) => `\n  '@time/zones@${key}':\n`).join('')}`,
  })
  await t.rejects(check(t, filesWith('1.0.1')), /pnpm-lock.yaml has 1.0.1: run pnpm install/)
  t.same(await check(t, filesWith('1.0.1', '1.0.0(peer@2.0.0)')), [])
  t.same(await check(t, filesWith('1.0.1', 'file:zones.tgz')), [])
})

t.test('a member of a workspace is compared with the lock file at the top', async (t) => {
  const root = createSite(t, {
    'apps/shed/package.json': { dependencies: { dates: '^1' } },
    'package-lock.json': lockWith({ 'apps/shed': {}, 'node_modules/dates': NEXT }),
  })
  await t.rejects(checkPackages(join(root, 'apps/shed')), /dates 1.0.0, but package-lock/)
})

t.test('another commit or packed file of the same version is refused', async (t) => {
  for (const sourceOf of [
    (id) => ({ resolved: `git+ssh://git@example.org/dates#${id}` }),
    (id) => ({ resolved: 'file:dates.tgz', integrity: `sha512-${id}` }),
  ]) {
    const lockOf = (id) => lockWith({ 'node_modules/dates': { ...ONE, ...sourceOf(id) } })
    const files = { 'node_modules/.package-lock.json': lockOf('a') }
    t.same(await check(t, { ...files, 'package-lock.json': lockOf('a') }), [])
    await t.rejects(check(t, { ...files, 'package-lock.json': lockOf('b') }), /has another/)
  }
})

t.test('an accepted package and a damaged lock file give warnings', async (t) => {
  t.match(
    await check(t, STALE_ZONES, { isAccepted: true }),
    wholeList([/^this computer has zones/]),
  )
  t.match(
    await check(t, { 'package-lock.json': '<<<<<<<' }),
    wholeList([/not compared .* is damaged/]),
  )
})

t.test('packages that stay behind do not count', async (t) => {
  t.same(await check(t, { 'package-lock.json': lockWith({ 'node_modules/tester': NEXT }) }), [])
  t.same(await check(t, STALE_ZONES, { exclude: ['node_modules/dates'] }), [])
  t.same(await check(t, { ...STALE_ZONES, 'dist/node_modules/own/index.js': '' }), [])
})

t.test('an overridden range and the lock file of a former manager do not count', async (t) => {
  const manifest = { dependencies: { dates: '^2' }, resolutions: { dates: '1.0.0' } }
  t.same(await check(t, { 'package.json': manifest }), [])
  t.same(await check(t, { ...STALE_ZONES, 'node_modules/.yarn-integrity': '' }), [])
})

t.test('a linked package does not count', NEEDS_LINKS, async (t) => {
  const root = createSite(t, {
    'package.json': { dependencies: { own: '^2' } },
    'package-lock.json': lockWith({ 'node_modules/own': { version: '2.0.0' } }),
    'own/package.json': ONE,
  })
  symlinkSync(join(root, 'own'), join(root, 'node_modules/own'))
  t.same(await checkPackages(root), [])
})

const importing = (version, importer = '.') =>
  `importers:\n  ${importer}:\n    dependencies:\n      dates:\n        version: ${version}\n`
const withPnpm = (lock) => ({ 'node_modules/.modules.yaml': '', 'pnpm-lock.yaml': lock })

t.test('a direct package of pnpm is stale even if a tool still uses its version', async (t) => {
  const packages = 'packages:\n  dates@1.0.0: {}\n  dates@1.0.1: {}\n'
  for (const lock of [
    importing('1.0.1') + packages,
    importing("'@real/dates@1.0.1(peer@1.0.0)'").replaceAll('\n', '\r\n'),
    `---\n${importing('1.0.0')}${packages}---\n${importing('1.0.1')}`,
    'dependencies:\n  dates:\n    version: 1.0.1\n',
  ])
    await t.rejects(check(t, withPnpm(lock)), /dates 1.0.0, but pnpm-lock.yaml has 1.0.1: run pnpm/)

  const member = { 'apps/shed/package.json': { dependencies: { dates: '^1' } } }
  const root = createSite(t, { ...member, ...withPnpm(importing('1.0.1', 'apps/shed')) })
  await t.rejects(checkPackages(join(root, 'apps/shed')), /has 1.0.1/)
  t.same(await checkPackages(root), [])
})

t.test('each form in which pnpm notes a right package passes', async (t) => {
  for (const version of ['1.0.0(peer@2.0.0)', 'real@1.0.0', 'file:a@2.0.0.tgz', 'link:../dates'])
    t.same(await check(t, withPnpm(importing(version))), [], version)
})

t.test('the range of a name that pnpm overrides does not count', async (t) => {
  const overriding = (key) => ({
    'package.json': { dependencies: { dates: '^2' } },
    ...withPnpm(`overrides:\n  '${key}': 1.0.0\n${importing('1.0.0')}`),
  })
  for (const key of ['dates', 'dates@<3', 'dates@>=2 <3 || >4', 'site@>1>dates'])
    t.same(await check(t, overriding(key)), [], key)
  await t.rejects(check(t, overriding('dates>zones')), /asks for \^2/)
})

t.test('only the manager that has installed last is believed', async (t) => {
  const files = { ...STALE_ZONES, ...withPnpm(importing('1.0.1')) }
  for (const [older, said] of [
    ['.package-lock.json', /has dates [^;]*: run pnpm/],
    ['.modules.yaml', /has zones [^;]*: run npm/],
  ]) {
    const root = createSite(t, { ...files, 'node_modules/.package-lock.json': {} })
    utimesSync(join(root, 'node_modules', older), 1, 1)
    await t.rejects(checkPackages(root), said)
  }
})

t.test("packages in pnpm's store outweigh a later record of npm", NEEDS_LINKS, async (t) => {
  const stored = 'node_modules/.pnpm/own@1.0.0/node_modules/own'
  const root = createSite(t, {
    'package.json': { dependencies: { own: '^1' } },
    'package-lock.json': lockWith({ 'node_modules/own': NEXT }),
    'node_modules/.package-lock.json': {},
    [`${stored}/package.json`]: ONE,
  })
  symlinkSync(join(root, stored), join(root, 'node_modules/own'))
  t.same(await checkPackages(root), [])
})
