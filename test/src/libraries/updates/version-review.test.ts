/** Patterns, private files and scripts on their way from a laptop to a machine. */

import fs from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { localStore } from '../../../../src/fleet/common/versions.ts'
import { withSlashes } from '../../../../src/libraries/files/exclude-patterns.ts'
import { installVersion, listVersion } from '../../../../src/libraries/files/index.ts'
import { reviewFolder } from '../../../../src/libraries/updates/deploy/version-review.ts'
import { createSite } from '../../../support/deploy.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { NEEDS_MODES } from '../../../support/platform.ts'

t.test('a review makes patterns portable, and names those that leave out nothing', async (t) => {
  const root = t.testdir({
    'package.json': '{ "dependencies": { "a": "*" } }',
    node_modules: { a: { 'package.json': '{}' } },
    app: { main: '', one: '', two: '' },
  })
  const exclude = ['app/one', join(root, 'app/two'), './node_modules/a', 'tree', 'node_modules/b']
  const review = await reviewFolder(localStore(), join(root, 'app'), { exclude })
  t.same(review.exclude, ['/one', '/two', '/node_modules/a', 'tree', 'node_modules/b'])
  t.same(
    review.patternWarnings.map((text) => /"(.*)" matches nothing/.exec(text)?.[1]),
    ['tree', 'node_modules/b'],
  )
})

t.test('a review warns of a .env that is neither shipped again nor excluded', async (t) => {
  const folder = join(t.testdir({ app: { main: '' } }), 'app')
  const keptFiles = ['.env.example', '.env']
  t.match(
    (await reviewFolder(localStore(), folder, { keptFiles })).warnings,
    wholeList([/app\/.env stays/]),
  )
  t.same((await reviewFolder(localStore(), folder, { keptFiles, exclude: keptFiles })).warnings, [])
})

t.test('on Windows, a backslash separates folders unless it is an escape', async (t) => {
  const paths = ['.\\config\\*.json', '!logs\\', 'C:\\app\\#1']
  t.same(paths.map(withSlashes), ['./config/*.json', '!logs/', 'C:/app/#1'])
  const escapes = ['\\#a', '\\!a', 'a\\,b\\ ', '\\[id\\]']
  t.same(escapes.map(withSlashes), escapes)
})

t.test('a script arrives runnable, with the line ends of Unix', async (t) => {
  const site = await createSite([])
  await site.on('a', { packages: true })
  const script = `#!/bin/sh\n${'echo é\n'.repeat(150_000)}`
  const windows = `\uFEFF${script.replaceAll('\n', '\r\n')}`
  await site.deploy({ main: 'one\r\n', unix: '#!/bin/sh\n', windows })
  t.equal(site.read('a'), 'one\r\n')
  t.ok(site.read('a', 'windows') === script)
  for (const [name, mode] of Object.entries({ main: 0o644, unix: 0o755, windows: 0o755 })) {
    const stats = await site.simulation.runUntil(site.nodes.a.disk.stat(`/opt/app/${name}`))
    t.equal(stats.mode & 0o777, mode, name)
  }
})

t.test('the facts name the outermost private entries', NEEDS_MODES, async (t) => {
  const folder = join(t.testdir({ app: { main: '', '.env': '', keys: { a: '' } } }), 'app')
  for (const name of ['', '.env', 'keys', 'keys/a']) fs.chmodSync(join(folder, name), 0o700)
  fs.chmodSync(join(folder, 'main'), 0o644)
  fs.writeFileSync(join(folder, '../package.json'), '{}')
  const [, facts] = await listVersion(folder, { facts: {} })
  t.has(facts, { text: '{"private":[".env","keys"]}\n' })
})

t.test('other users can read no copy of a private file', NEEDS_MODES, async (t) => {
  const root = t.testdir({ app: { main: 'one', '.env': 'secret' }, opt: {} })
  const programGid = process.getgid() || 4_242
  const install = () =>
    installVersion(join(root, 'app'), { to: join(root, 'opt'), group: 'G', programGid })
  const openCopiesIn = (path: string): number => {
    const stats = fs.lstatSync(path)
    if ((stats.mode & 0o005) === 0) return 0
    if (!stats.isDirectory()) return Number(stats.isFile() && path.endsWith('.env'))
    return fs.readdirSync(path).reduce((sum, name) => sum + openCopiesIn(join(path, name)), 0)
  }
  const check = (when: string): void => {
    t.has(fs.statSync(join(root, 'opt/app/.env')), { mode: 0o100640, gid: programGid }, when)
    t.equal(openCopiesIn(join(root, 'opt')), 0, when)
  }
  await install()
  t.equal(openCopiesIn(join(root, 'opt')), 1)

  fs.writeFileSync(join(root, 'opt/app/.env'), 'changed on the machine')
  fs.writeFileSync(join(root, 'app/.lyre-facts.json'), '{"private":[".env"]}')
  await install()
  check('when it has become private')

  fs.rmSync(join(root, 'app/.lyre-facts.json'))
  fs.writeFileSync(join(root, 'app/.env'), 'from an earlier Lyre')
  await install()
  check('when a version without facts has replaced it')

  fs.chmodSync(join(root, 'opt/app/.env'), 0o644)
  fs.writeFileSync(join(root, 'app/.lyre-facts.json'), '{"exclude":[".env"]}')
  await install()
  check('when it has become a file of the machine')
})

t.test('an installation keeps a .env that its version no longer ships', NEEDS_MODES, async (t) => {
  const root = t.testdir({ app: { main: '', '.env': 'secret' }, opt: {} })
  const install = () => installVersion(join(root, 'app'), { to: join(root, 'opt'), group: 'G' })
  await install()
  fs.rmSync(join(root, 'app/.env'))
  await install()
  t.equal(fs.readFileSync(join(root, 'opt/app/.env'), 'utf8'), 'secret')
})

t.test('an installation ships its .env only to a machine without one', NEEDS_MODES, async (t) => {
  const root = t.testdir({ app: { '.env': 'laptop' }, opt: { app: { '.env': 'own' } } })
  const install = () => installVersion(join(root, 'app'), { to: join(root, 'opt'), group: 'G' })
  const path = join(root, 'opt/app/.env')
  await install()
  t.equal(fs.readFileSync(path, 'utf8'), 'own')
  fs.rmSync(path)
  await install()
  t.equal(fs.readFileSync(path, 'utf8'), 'laptop')
})

t.test('a version names its git-ignored files, except code and whole folders', async (t) => {
  const root = t.testdir({
    '.git': {},
    '.gitignore': '/app/config.json\r\n*.pem\n*.js\n*.log\ndist/\napp/out/*\n',
    app: {
      ...{ 'config.json': '', 'key.pem': '', 'main.js': '', 'debug.log': '', tracked: '' },
      dist: { 'a.pem': '' },
      out: { 'a.json': '' },
      web: { '.gitignore': 'token\n!ca.pem', token: '', 'ca.pem': '' },
    },
  })
  const entries = await listVersion(join(root, 'app'), { facts: {} })
  const facts = entries.find(({ name }) => name === '.lyre-facts.json')
  t.has(facts, { text: '{"ignored":["config.json","key.pem","web/token"]}\n' })
})
