/** The paths that belong to a machine, through deploys and rollbacks. */

import t from 'tap'
import { deploy } from '../../../../src/libraries/files/index.ts'
import { createSite } from '../../../support/deploy.ts'
import { createMachine } from '../../../support/installer.ts'
import { wholeList } from '../../../support/list-patterns.ts'

const excluding = (...exclude: string[]) => ({ installation: { name: 'app', exclude } })

/**
 * Deploys from a new laptop.
 * @returns the warnings that come before the rollout.
 */
async function warningsOf(site, files): Promise<string[]> {
  const lyre = await site.laptop(files)
  const warnings: string[] = []
  const collect = ({ text }) => warnings.push(text)
  const onRollout = () => lyre.off('warning', collect)
  lyre.on('warning', collect)
  await site.simulation.runUntil(deploy(lyre, 'G', '/app', { probationMs: 0, onRollout }))
  await site.simulation.runUntil(lyre.stop())
  return warnings
}

t.test('a deploy leaves out what a machine excludes, and says so', async (t) => {
  const site = await createSite(['a'])
  await site.deploy({ main: 'one', '.env': 'first' })
  await site.on('b', excluding('.env', 'open.db*', 'absent'))
  const files = { main: 'two', '.env': 'laptop', 'open.db': '', 'open.db-wal': '' }
  const [warning, ...others] = await warningsOf(site, files)
  t.match(warning, /leaving out .env, open.db\*, absent, .* on b. To undo that/)
  t.same(others, [])
  t.same([site.read('a', '.env'), site.read('b', '.env')], ['first', undefined])
})

t.test('a deploy states the patterns of the project as an installation does', async (t) => {
  const site = await createSite([])
  const installed = ['*.csv', '!a.csv', '/key']
  for (const name of ['a', 'b']) await site.on(name, excluding(...installed))
  const statedFor = async (...exclude: string[]): Promise<string[]> => {
    await site.deploy({ main: exclude.join(), key: '' }, { facts: { exclude } })
    return JSON.parse(site.read('a', '.lyre-facts.json')).exclude
  }
  for (const key of ['/key', './key', 'app/key'])
    t.same(await statedFor('*.csv', '!a.csv', key), installed)
  t.same(await statedFor(...installed, 'new'), [...installed, 'new'])
  t.same(await statedFor('new'), ['new', ...installed], 'the machines exclude more')
  t.same(await statedFor(...installed, '!b.csv'), [...installed, '!b.csv', ...installed])
})

t.test('a deploy warns of .git, and of a .env that it ships or lacks', async (t) => {
  const site = await createSite(['a'])
  const files = { main: 'one', '.git/config': '', '.env': '', '.env.example': '' }
  const [env, git, ...others] = await warningsOf(site, files)
  t.match([env, git], [/ships app\/.env,/, /ships app\/.git,/])
  t.same(others, [])
  t.match(await warningsOf(site, 'two'), wholeList([/app\/.env stays on a,/]))
})

t.test('excluded files survive a publisher that ships them', async (t) => {
  const machine = await createMachine({ overwrite: true })
  await machine.open()
  const first = await machine.publish({ main: 'one', 'brought.key': 'first', 'logs/a': 'first' })
  await machine.install(first, [])
  Object.assign(machine.options, excluding('*.key', 'logs/', '*.json'))
  const own = ['app/deep/in/own.key', 'app/logs/b']
  machine.write(...own)
  const check = (when: string): void => {
    t.same(['app/brought.key', 'app/logs/a'].map(machine.read), ['first', 'first'], when)
    t.same(own.map(machine.read), own, when)
    t.same(machine.steps.at(-1).putAside, [], when)
  }

  const laptop = { 'brought.key': 'laptop', 'deep/in/own.key': 'laptop', 'logs/b': 'laptop' }
  const { trial } = machine.options
  machine.options.trial = () => {
    if (!trial()) machine.write('app/late.key')
    return trial()
  }
  own.push('app/late.key')
  await machine.update({ main: 'broken', ...laptop }, [])
  check('after a failed trial')
  await machine.update({ main: 'two', 'package.json': 'two', 'node_modules/a/a.key': 'two' }, [])
  check('after a deploy from a clone')
  t.same(['app/package.json', 'app/node_modules/a/a.key'].map(machine.read), ['two', 'two'])
  await machine.install(first, [])
  check('after a rollback')
  t.same(['app/main', 'app/node_modules/a/a.key'].map(machine.read), ['one', undefined])
  await machine.update({ main: 'three', ...laptop }, [])
  check('after a deploy that ships them')
})

t.test('a rollback restores what its version had displaced', async (t) => {
  const machine = await createMachine({ overwrite: true })
  await machine.open()
  const first = await machine.publish({ main: 'one', changed: 'one', dropped: 'one' })
  await machine.install(first, [])
  const own = ['changed', 'dropped', 'replaced', 'left/over', '.env'].map((name) => `app/${name}`)
  machine.write(...own)
  await machine.update({ main: 'two', changed: 'two', replaced: 'two', '.env': 'app/.env' }, [])
  t.same(own.map(machine.read), ['two', undefined, 'two', undefined, 'app/.env'])
  await machine.install(first, [])
  t.same(own.map(machine.read), own)
})

t.test('a rollback also restores after a power cut before the clean-up', async (t) => {
  const machine = await createMachine({ overwrite: true })
  await machine.open()
  const first = await machine.publish({ main: 'one' })
  await machine.install(first, [])
  machine.write('app/main')
  machine.begin(await machine.publish({ main: 'two' }), []).catch(() => {})
  await machine.run(() => machine.state.previous !== undefined)
  machine.crash()
  await machine.resume()
  await machine.install(first, [])
  t.equal(machine.read('app/main'), 'app/main')
})

t.test('a .env that was written on a machine stays, also without a pattern', async (t) => {
  const machine = await createMachine()
  await machine.open()
  await machine.update({ main: 'one' }, [])
  machine.write('app/.env')
  await machine.update({ main: 'two' }, [])
  t.equal(machine.read('app/.env'), 'app/.env')
})

t.test('a shipped .env stays until a version ships another one', async (t) => {
  const site = await createSite(['a'])
  const read = () => ['main', '.env', 'web/.env'].map((name) => site.read('a', name))
  await site.deploy({ main: 'one', '.env': 'first', 'web/.env': 'web' })
  await site.deploy('broken')
  t.same(read(), ['one', 'first', 'web'], 'after a failed trial')
  await site.deploy('two')
  t.same(read(), ['two', 'first', 'web'])
  await site.deploy(undefined)
  t.same(read(), ['one', 'first', 'web'], 'after a rollback')
  await site.deploy('three')
  await site.deploy('four')
  t.same(read(), ['four', 'first', 'web'])
  await site.deploy({ main: 'five', '.env': 'second' })
  t.same(read(), ['five', 'second', 'web'])
  await site.deploy({ main: 'six', 'web/.env': 'third' })
  t.same(read(), ['six', 'second', 'third'])
})

for (const [how, files] of Object.entries({ written: {}, changed: { '.env': 'first' } })) {
  t.test(`no version replaces a .env that was ${how} on the machine`, async (t) => {
    const machine = await createMachine({ overwrite: true })
    await machine.open()
    const first = await machine.publish({ main: 'one', ...files })
    await machine.install(first, [])
    machine.write('app/.env')
    const read = () => ['app/main', 'app/.env'].map(machine.read)

    await machine.update({ main: 'undone', '.env': 'undone' }, [])
    await machine.install(first, [])
    t.same(read(), ['one', 'app/.env'])
    for (const main of ['broken', 'two', 'three']) {
      await machine.update({ main, '.env': main }, [])
      t.same(read(), [main === 'broken' ? 'one' : main, 'app/.env'])
    }
    await machine.update({ main: 'clone' }, [])
    t.same(read(), ['clone', 'app/.env'])
  })
}

t.test('a git-ignored file stays through deploys from a clone', async (t) => {
  const site = await createSite(['a'])
  const read = () => ['main', 'config.json', 'old.json'].map((name) => site.read('a', name))
  const gitignore = { '.gitignore': 'config.json' }
  await site.deploy({ main: 'one', ...gitignore, 'config.json': 'first', 'old.json': '' })
  await site.deploy('broken')
  t.match(await warningsOf(site, 'two'), wholeList([/app\/config.json stays on a,/]))
  await site.deploy('three')
  t.same(read(), ['three', 'first', undefined])
  await site.deploy({ main: 'four', ...gitignore, 'config.json': 'second' })
  await site.deploy('five')
  t.same(read(), ['five', 'second', undefined])
})

t.test('a rollback restores the kept files that its version had inherited', async (t) => {
  const site = await createSite(['a'])
  const names = ['.env', 'web/.env', 'config.json']
  const read = () => names.map((name) => site.read('a', name)).join()
  const ship = (main: string) => {
    const files = Object.fromEntries(names.map((name) => [name, main]))
    return site.deploy({ main, '.gitignore': 'config.json', ...files })
  }
  await ship('live')
  await site.deploy('clone')
  await ship('dev')
  t.equal(read(), 'dev,dev,dev')
  await site.deploy(undefined)
  t.equal(read(), 'live,live,live')
  await site.deploy('another clone')
  await site.deploy(undefined)
  t.equal(read(), 'live,live,live', 'they stay')
  await ship('new')
  t.equal(read(), 'new,new,new', 'until a version ships them')
})

t.test('a rollback removes the kept files that only the undone version has brought', async (t) => {
  const site = await createSite(['a'])
  const read = () => ['.env', '.env.local', 'mock.json'].map((name) => site.read('a', name))
  await site.deploy('one')
  site.simulation.disk(site.nodes.a).writeFile('/opt/app/.env', 'own')
  const files = { '.env': 'own', '.env.local': 'dev', 'mock.json': 'dev' }
  await site.deploy({ main: 'two', '.gitignore': 'mock.json', ...files })
  await site.deploy(undefined)
  t.same(read(), ['own', undefined, undefined])
  await site.deploy('three')
  t.same(read(), ['own', undefined, undefined])
})
