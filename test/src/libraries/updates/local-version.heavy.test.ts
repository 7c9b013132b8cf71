/** Versions that are installed from a folder of the machine. */

import { chownSync, readFileSync, realpathSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import t from 'tap'
import { createStore } from '../../../../src/libraries/files/file-store.ts'
import { deploy, findOffers, installVersion } from '../../../../src/libraries/files/index.ts'
import { installFolder } from '../../../../src/libraries/updates/machine/local-version.ts'
import { createSite } from '../../../support/deploy.ts'
import { hash } from '../../../support/installer.ts'
import { NEEDS_LINKS, NEEDS_ROOT } from '../../../support/platform.ts'

/** Switches a machine off, and begins to install this text there. */
function begin(site, name, text, isCut = true, options = {}) {
  const { simulation, nodes } = site
  if (isCut) {
    simulation.crash(nodes[name])
    nodes[name] = simulation.restart(nodes[name])
  }
  const { disk, host } = nodes[name]
  simulation.disk(nodes[name]).writeFile('/new/app/main', text)
  const tools = { store: createStore(disk, hash), storage: host.storage }
  return installFolder(tools, host.clock, '/new/app', { to: '/opt', group: 'G', ...options })
}

async function install(site, name, text, options = {}) {
  const result = await site.simulation.runUntil(
    begin(site, name, text, true, options).catch((error) =>
      options.trial ? error : Promise.reject(error),
    ),
  )
  site.off(name)
  await site.on(name)
  await site.simulation.run(90_000)
  return result
}

t.test('a first version gives way to a deploy, which keeps its local files', async (t) => {
  const site = await createSite(['a', 'b'])
  for (const name of ['a', 'b']) await install(site, name, `local ${name}`)
  t.same([site.texts(), site.problemsOf('a'), site.tried], [['local a', 'local b'], [], []])
  site.simulation.disk(site.nodes.a).writeFile('/opt/app/.env', 'secret')
  await site.deploy('one')
  t.same([site.texts(), site.read('a', '.env')], [['one', 'one'], 'secret'])
})

t.test('a version stays beside peers with the one before, and does not spread', async (t) => {
  const site = await createSite(['a', 'b'])
  await site.deploy({ main: 'one', db: 'rows' }, { data: ['db'] })
  await site.deploy('broken')
  t.has(await install(site, 'a', 'local'), {
    isNew: true,
    putAside: { length: 0 },
    warnings: { length: 0 },
  })
  t.same([site.texts(), site.read('a', 'db'), site.problemsOf('a')], [['local', 'one'], 'rows', []])
  t.has(await install(site, 'a', 'local'), { isNew: false })
  await site.deploy('two')
  t.same(site.texts(), ['two', 'two'])
})

t.test('a failed deploy returns to the installed version, and so does --back', async (t) => {
  const site = await createSite(['a'])
  await install(site, 'a', 'local')
  t.type(await site.deploy('broken'), Error)
  t.equal(site.read('a'), 'local')
  await site.deploy('one')
  await site.deploy(undefined)
  t.equal(site.read('a'), 'local')
})

t.test('a rollback does not spread what was installed on one of the machines', async (t) => {
  const site = await createSite(['a', 'b'])
  await site.deploy('good')
  await install(site, 'b', 'experiment')
  await site.deploy('bad')
  await site.deploy(undefined)
  t.same(site.texts(), ['good', 'good'])
})

t.test('a fetcher that only serves its version keeps the installation out', async (t) => {
  const site = await createSite(['a'])
  await install(site, 'a', 'local')
  await t.rejects(
    site.simulation.runUntil(begin(site, 'a', 'other', false)),
    /updates \/opt: end it/,
  )
})

t.test('a deploy whose trial was interrupted does not hold it up', async (t) => {
  const site = await createSite(['a'])
  await site.deploy('one')
  const laptop = await site.laptop('two')
  deploy(laptop, 'G', '/app').catch(() => {})
  await site.simulation.runUntil(() => site.tried.includes('a two'))
  await site.simulation.runUntil(begin(site, 'a', 'local'))
  t.equal(site.read('a'), 'local')
})

t.test('the power may fail after each step, and the next call finishes', async (t) => {
  const wrong = []
  let steps = 0
  for (let isCut = true; isCut; steps++) {
    const site = await createSite(['a'], { seed: steps + 1 })
    const { simulation } = site
    await simulation.runUntil(begin(site, 'a', 'old'))
    simulation.disk(site.nodes.a).writeFile('/opt/app/.env', 'secret')
    let count = 0
    simulation.observe({ disk: ({ call }) => /rename|link|fsync/.test(call) && count++ })
    begin(site, 'a', 'new').then(() => {
      isCut = false
    })
    await simulation.runUntil(() => count > steps || !isCut)
    const again = begin(site, 'a', 'new')
    if (![isCut ? 'old' : 'new', 'new'].includes(site.read('a'))) wrong.push(`after step ${steps}`)
    await simulation.runUntil(again)
    if (site.read('a') + site.read('a', '.env') !== 'newsecret') wrong.push(`end of ${steps}`)
  }
  t.same(wrong, [])
  t.ok(steps > 15, `${steps} steps`)
})

t.test('it takes over a plain folder on a real disk', NEEDS_LINKS, async (t) => {
  const root = t.testdir({ app: { main: 'new' }, opt: { app: { main: 'old', '.env': 'secret' } } })
  const folder = join(root, 'app')
  const to = join(root, 'opt')
  const read = (name) => readFileSync(join(to, 'app', name), 'utf8')
  await installVersion(folder, { to, group: 'G' })
  t.same([read('main'), read('.env')], ['new', 'secret'])
  await t.rejects(installVersion(folder, { to }), /needs the option group/)
  await t.rejects(installVersion(join(folder, 'main'), { to, group: 'G' }), /is a file/)
})

t.test('the folders of the data', NEEDS_ROOT, async (t) => {
  /** Installs a version as root, and gives the folder of its data to the user 4711. */
  async function prepare(t) {
    const root = t.testdir({ app: { main: 'one', db: 'rows', logs: { a: 'a', b: 'b' } } })
    const to = join(root, 'opt')
    const install = (...data) => installVersion(join(root, 'app'), { to, group: 'G', data })
    const folderOf = (name) => dirname(realpathSync(join(to, 'app', name)))
    await install('db')
    chownSync(folderOf('db'), 4_711, 4_711)
    return { root, install, folderOf, ownerOf: (name) => statSync(folderOf(name)).uid }
  }

  t.test('stay with their user when the same or another version is installed', async (t) => {
    const { root, install, ownerOf } = await prepare(t)
    await install('db')
    t.equal(ownerOf('db'), 4_711)
    writeFileSync(join(root, 'app', 'main'), 'two')
    await install('db')
    t.equal(ownerOf('db'), 4_711)
  })

  t.test('belong to that user also if they are new, or become data as a whole', async (t) => {
    const { install, ownerOf } = await prepare(t)
    await install('db', 'logs/a')
    t.equal(ownerOf('logs/a'), 4_711)
    await install('db', 'logs/')
    t.equal(ownerOf('logs/b'), 4_711)
  })

  t.test('follow the folder of the application to another user', async (t) => {
    const { install, folderOf, ownerOf } = await prepare(t)
    chownSync(folderOf('main'), 4_712, 4_712)
    await install('db')
    t.equal(ownerOf('db'), 4_712)
  })
})

t.test('a fetcher does not report the failure of an application beside its own', async (t) => {
  const site = await createSite(['a'])
  await site.deploy('broken')
  const { disk, host } = site.nodes.a
  site.simulation.disk(site.nodes.a).writeFile('/new/camera/main', 'one')
  const tools = { store: createStore(disk, hash), storage: host.storage }
  await site.simulation.runUntil(
    installFolder(tools, host.clock, '/new/camera', { to: '/opt', group: 'G' }),
  )
  site.off('a')
  await site.on('a', { accept: ({ name }) => name === 'camera' })
  await site.simulation.run(5_000)
  t.same(site.problemsOf('a'), [])
})

t.test('a failed trial leaves the current version, and the one before it', async (t) => {
  const site = await createSite(['a', 'b'])
  await site.deploy('one')
  await site.deploy('two')
  const trial = () => Promise.reject(new Error(`${site.read('a')} crashes`))
  for (const text of ['local', 'two']) {
    t.match(await install(site, 'a', text, { trial }), { message: `${text} crashes` })
    t.same([site.read('a'), site.problemsOf('a')], ['two', []])
  }
  await site.deploy(undefined)
  t.equal(site.read('a'), 'one')
})

t.test('the updater finishes a trial that a power cut has interrupted', async (t) => {
  const site = await createSite(['a'])
  await site.deploy('one')
  void begin(site, 'a', 'broken', true, { trial: () => new Promise(() => {}) })
  await site.simulation.runUntil(() => site.read('a') === 'broken')
  await site.simulation.run(5_000)
  site.off('a')
  await site.on('a')
  await site.simulation.run(90_000)
  t.equal(site.read('a'), 'one')
})

t.test('a deploy that a machine has missed does not replace a later installation', async (t) => {
  const site = await createSite(['new', 'other', 'same', 'holder'])
  site.off('new')
  await site.simulation.run(90_000)
  await site.deploy('one')
  for (const name of ['other', 'same']) site.off(name)
  await site.simulation.run(90_000)
  await site.deploy('two')
  const laptop = await site.laptop()
  laptop.join('G')
  const { items } = await site.simulation.runUntil(findOffers(laptop))
  const replaces = items.map(({ metadata }) => metadata)

  for (const [name, text] of Object.entries({ new: 'local', other: 'local', same: 'one' })) {
    site.nodes[name] = site.simulation.restart(site.nodes[name])
    await install(site, name, text, { replaces })
  }
  t.same(site.texts(), ['local', 'local', 'one', 'two'])
  t.same(['new', 'other', 'same'].flatMap(site.problemsOf), [])
  await site.deploy('three')
  t.same(site.texts(), ['three', 'three', 'three', 'three'])
})

t.test('data paths outlast a deploy that ships them, also if they are named later', async (t) => {
  const site = await createSite(['a'])
  for (const path of ['logs', 'app/orders']) await install(site, 'a', 'local', { data: [path] })
  const files = ['logs/first', 'orders/first']
  for (const file of files) site.simulation.disk(site.nodes.a).writeFile(`/opt/app/${file}`, 'kept')
  await site.deploy({ main: 'one', 'logs/first': 'sample', 'orders/first': 'sample' })
  t.same(
    ['main', ...files].map((file) => site.read('a', file)),
    ['one', 'kept', 'kept'],
  )
})

t.test('the same files from another sender are no new version (facts.md 4.3)', async (t) => {
  const site = await createSite(['a'])
  const installWith = (facts) => {
    site.simulation.disk(site.nodes.a).writeFile('/new/app/.lyre-facts.json', JSON.stringify(facts))
    return install(site, 'a', 'local')
  }
  await installWith({ origin: { sender: 'one' } })
  t.has(await installWith({ origin: { sender: 'two' } }), { isNew: false })
  t.has(await installWith({ origin: { sender: 'two' }, private: ['main'] }), { isNew: true })
})
