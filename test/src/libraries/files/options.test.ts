/** Options of files: misspelt ones, wrong ones, and instances of classes. */

import t from 'tap'
import { createNetworkKey } from '../../../../src/index.ts'
import { offers, publish, updates } from '../../../../src/libraries/files/index.ts'
import { startNodes } from '../../../support/simulation.ts'

/** Updates need a sealed network. */
const networkKey = await createNetworkKey()

t.test('each function refuses an unknown option', async (t) => {
  const { simulation, nodes } = await startNodes(
    t,
    { name: 'ada', networkKey },
    { name: 'bob', networkKey },
  )
  const [ada, bob] = nodes
  simulation.disk(ada).writeFile('/a', 'a')
  simulation.disk(bob).writeFile('/b', 'b')
  await simulation.runUntil(publish(ada, 'G', ['/a']))
  const offer = await simulation.runUntil(new Promise((found) => offers(bob, 'G', found)))

  const calls = {
    list: (options) => offer.list(options),
    read: (options) => offer.read('a', options).next(),
    fetch: (options) => offer.fetch({ to: '/in', ...options }),
    updates: (options) => updates(bob, 'U', { to: '/opt', ...options }).close(),
    publish: (options) => publish(bob, 'H', ['/b'], options),
  }

  for (const [name, call] of Object.entries(calls)) {
    const called = (async () => await call({ excludes: ['b'] }))()
    await t.rejects(simulation.runUntil(called), { message: `no option excludes of ${name}()` })
  }
})

/** ada has the folder /app, and bob knows the offer of it. */
async function startOffer(t, options) {
  const { simulation, nodes } = await startNodes(
    t,
    { name: 'ada', networkKey },
    { name: 'bob', networkKey },
  )
  const [ada, bob] = nodes
  for (const name of ['main', 'notes']) simulation.disk(ada).writeFile(`/app/${name}`, name)
  await simulation.runUntil(publish(ada, 'G', ['/app'], options))
  const offer = await simulation.runUntil(new Promise((found) => offers(bob, 'G', found)))
  return { simulation, ada, bob, offer }
}

t.test('publish() and fetch() read getters, and call methods with their this', async (t) => {
  class Options {
    #calls = 0
    get exclude() {
      return ['notes']
    }
    get to() {
      return '/in'
    }
    get calls() {
      return this.#calls
    }
    onProgress() {
      this.#calls++
    }
  }

  const { simulation, ada, offer } = await startOffer(t, new Options())
  const options = new Options()
  t.same(await simulation.runUntil(offer.fetch(options)), [{ path: '/in/app/main', bytes: 4 }])
  t.ok(options.calls > 0)

  const controller = new AbortController()
  controller.abort()
  await t.rejects(simulation.runUntil(publish(ada, 'H', ['/app'], controller)), {
    name: 'AbortError',
  })
})

t.test('a bytesMax that is no number is refused', async (t) => {
  const { simulation, bob, offer } = await startOffer(t, {})
  const error = { name: 'UsageError', message: /^bytesMax has to be a number/ }
  for (const bytesMax of ['1k', Number.NaN]) {
    await t.rejects(simulation.runUntil(offer.fetch({ to: '/in', bytesMax })), error)
    t.throws(() => updates(bob, 'G', { to: '/opt', bytesMax }), error)
  }
  t.ok(await simulation.runUntil(offer.fetch({ to: '/in', bytesMax: Number.POSITIVE_INFINITY })))
})

t.test('a text that means off does not turn on overwrite or mayBeEmpty', async (t) => {
  const { simulation, ada, bob, offer } = await startOffer(t, {})
  const disk = simulation.disk(bob)
  for (const to of ['/in', '/opt']) disk.writeFile(`${to}/app/main`, 'mine')
  await t.rejects(simulation.runUntil(offer.fetch({ to: '/in', overwrite: 'false' })))
  const states = []
  updates(bob, 'G', { to: '/opt', overwrite: '0', onUpdate: ({ state }) => states.push(state) })
  await simulation.run(5_000)
  t.equal(states.at(-1), 'failed')
  for (const to of ['/in', '/opt']) t.equal(disk.readFile(`${to}/app/main`, 'utf8'), 'mine')
  const empty = publish(ada, 'H', ['/app'], { exclude: ['*'], mayBeEmpty: 'no' })
  await t.rejects(simulation.runUntil(empty), /no files/)
})

t.test('publish() refuses a name that is no string', async (t) => {
  await t.rejects(startOffer(t, { name: 5 }), /name has to be a string, not 5/)
})

t.test('publish() excludes an entry that a pattern names by its path', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' })
  const [ada] = nodes
  const files = ['app/x.key', 'app/lib/x.key', 'web/x.key', 'web/web/x.key', 'web/web/main']
  for (const name of files) simulation.disk(ada).writeFile(`/srv/${name}`, name)
  const count = async (paths, pattern) =>
    (await simulation.runUntil(publish(ada, 'G', paths, { exclude: [pattern] }))).files
  for (const pattern of ['./x.key', 'app/x.key', './app/*.key', '/srv/app/x.key']) {
    t.equal(await count(['/srv/app/'], pattern), 1, pattern)
  }
  t.equal(await count(['/srv/app', '/srv/web'], 'app/x.key'), 4, 'only in that folder')
  t.equal(await count(['/srv/app/x.key', '/srv/web'], '/srv/app/x.key'), 3, 'a shared file')
  t.equal(await count(['/srv/web'], 'web/x.key'), 2, 'an inner folder of that name wins')
  await simulation.runUntil(ada.disk.symlink('/srv/app', '/shop'))
  t.equal(await count(['/srv/app'], '/shop/x.key'), 1, 'through a link')
})

t.test('publish() warns of a pattern that is quoted, a list, or matches nothing', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' })
  const [ada] = nodes
  const texts = []
  ada.on('warning', ({ text }) => texts.push(text))
  simulation.disk(ada).writeFile('/app/x.key', 'secret')
  for (const name of ['a,b', 'x.log']) simulation.disk(ada).writeFile(`/app/${name}`, '')
  const exclude = ["'*.key'", '*.{key,pem}', 'a\\,b', '*.log', '*.tmp', '# one, two']
  await simulation.runUntil(publish(ada, 'G', ['/app'], { exclude }))
  await simulation.run(100)
  t.match(texts, {
    length: 3,
    0: /"'\*\.key'" as part of a name/,
    1: /key,pem/,
    2: /tmp" matches nothing/,
  })
})

t.test('with mayBeEmpty, a pattern may be meant for files that come later', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' })
  const [ada] = nodes
  const texts: string[] = []
  ada.on('warning', ({ text }) => texts.push(text))
  simulation.disk(ada).writeFile('/logs/.draft', '')
  await simulation.runUntil(
    publish(ada, 'G', ['/logs'], { mayBeEmpty: true, exclude: ['.*', '*.tmp'] }),
  )
  await simulation.run(100)
  t.same(texts, [])
})
