/** What a publisher offers, and when, on simulated disks. */

import { createHash } from 'node:crypto'
import t from 'tap'
import { createNetworkKey } from '../../../../src/index.ts'
import { createStore } from '../../../../src/libraries/files/file-store.ts'
import { offers, updates } from '../../../../src/libraries/files/index.ts'
import { internalsOfOffer } from '../../../../src/libraries/files/offer.ts'
import { Share } from '../../../../src/libraries/files/share.ts'
import { failure } from '../../../support/files.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { startNodes } from '../../../support/simulation.ts'

/** Updates need a sealed network. */
const networkKey = await createNetworkKey()

const sha256 = (bytes) => createHash('sha256').update(bytes).digest()
const namesOf = (entries) => entries.map(({ name }) => name)

/**
 * Ada has these files. The test can replace the functions of her `disk`, and `calls` counts her
 * looks at entries.
 */
async function start(t, files) {
  const { simulation, nodes } = await startNodes(
    t,
    { name: 'ada', networkKey },
    { name: 'bob', networkKey },
  )
  const [ada, bob] = nodes
  for (const path of files) simulation.disk(ada).writeFile(path, path)

  const calls = { looks: 0, watchers: 0 }
  const disk = {
    ...ada.disk,
    lstat(path) {
      calls.looks++
      return ada.disk.lstat(path)
    },
    watch(path, callback) {
      const end = ada.disk.watch(path, callback)
      calls.watchers++
      return () => {
        calls.watchers--
        end()
      }
    },
  }

  const seen = []
  const warnings = []
  ada.on('warning', ({ text }) => warnings.push(text))
  offers(bob, 'G', (offer) => seen.push(offer))

  const run = (promise) => simulation.runUntil(promise)
  const share = async (options = {}) => {
    const made = new Share(createStore(disk, sha256), ada, {
      group: 'G',
      paths: ['/app'],
      ...options,
    })
    await run(made.open())
    return made
  }

  let taken = 0
  /** The manifest of the next version, which has to come in this time. */
  const next = async (timeoutMs = 3_000) => {
    await simulation.runUntil(() => seen.length > taken, { timeoutMs })
    return run(internalsOfOffer(seen[taken++]).manifest(undefined))
  }

  return { simulation, ada, bob, disk, calls, seen, warnings, run, share, next }
}

/** So many files that a look without a report is rare. */
const MANY = Array.from({ length: 300 }, (_, index) => `/app/lib/${index}`)

t.test('a manifest has modes, dates, empty folders, links and odd names', async (t) => {
  const { disk, run, share, next } = await start(t, ['/app/07:15', '/app/run', '/app/RUN'])
  await run(disk.chmod('/app/run', 0o4755))
  await run(disk.utimes('/app/run', 1, 1.5))
  await run(disk.mkdir('/app/empty', 0o700))
  await run(disk.symlink('../run', '/app/empty/link'))
  await share()
  const manifest = await next()
  t.same(namesOf(manifest.files), ['app/RUN', 'app/07:15', 'app/run'], 'plain files come first')
  t.has(manifest.files[2], { mode: 0o755, modifiedAt: 1_500 })
  t.has(manifest.folders, wholeList([{ name: 'app' }, { name: 'app/empty', mode: 0o700 }]))
  t.has(manifest.links, wholeList([{ name: 'app/empty/link', target: '../run' }]))
})

t.test('both sides learn what cannot be offered, and why', async (t) => {
  const files = ['/app/a', '/app/secret', '/app/lost/b', '/app/Geb\udcfchr']
  const { disk, run, share, next } = await start(t, files)
  for (const path of ['/app/secret', '/app/lost']) await run(disk.chmod(path, 0))
  await run(disk.symlink('../etc', '/app/out'))
  const { omissions, leftOut } = await share()
  const manifest = await next()
  t.same(manifest.leftOut, [
    { name: 'app/Geb\ufffdhr', reason: 'its name is not UTF-8' },
    { name: 'app/lost', reason: 'the publisher may not read it' },
    { name: 'app/secret', reason: 'the publisher may not read it' },
    { name: 'app/out', reason: 'the link leads out of the shared folder' },
  ])
  t.same([omissions.slice(1), leftOut], [manifest.leftOut.slice(1), namesOf(omissions)])
  t.same(namesOf([...manifest.files, ...manifest.folders, ...manifest.links]), ['app/a', 'app'])
  await run(disk.chmod('/app/secret', 0o644))
  t.same(namesOf((await next()).files), ['app/a', 'app/secret'])
})

t.test('a file that another program has locked is offered when it is free', async (t) => {
  const { ada, disk, share, next } = await start(t, ['/app/a', '/app/b'])
  disk.open = (path) => (path === '/app/b' ? Promise.reject(failure('EBUSY')) : ada.disk.open(path))
  await share()
  t.same((await next()).leftOut, [{ name: 'app/b', reason: 'it cannot be read (EBUSY)' }])
  disk.open = ada.disk.open
  t.same((await next()).leftOut, [])
})

t.test('patterns work like a .gitignore, and what they name makes no version', async (t) => {
  const kept = ['/app/A.LOG', '/app/keep.log', '/app/lib/cache/a', '/app/tmp']
  const excluded = ['/app/a.log', '/app/cache/a', '/app/lib/b.log', '/app/lib/tmp/a', '/top.log']
  const { simulation, disk, seen, run, share, next } = await start(t, [...kept, ...excluded])
  const exclude = ['*.log\n!keep.log', '/cache', 'tmp/']
  await share({ paths: ['/app', '/top.log'], exclude })
  const { files, leftOut } = await next()
  t.same([files.map(({ name }) => `/${name}`), leftOut], [kept, []])
  await run(disk.writeFile('/app/lib/cache/new.log', ''))
  await run(disk.rm('/app/lib/tmp', { recursive: true }))
  await simulation.run(20_000)
  t.equal(seen.length, 1)
  await t.rejects(share({ exclude: '*.log' }), /exclude is a list/)
})

t.test('publishing fails if nothing can be offered, and leaves no watcher', async (t) => {
  const { disk, calls, run, share } = await start(t, ['/app/a', '/other/a'])
  await t.rejects(share({ paths: ['/app/a', '/other/a'] }), /need the same place/)
  await t.rejects(share({ paths: ['/'] }), /has no name/)
  await t.rejects(share({ exclude: ['*'] }), /no files to share$/)
  await run(disk.chmod('/app/a', 0))
  await t.rejects(share(), /no files to share: app.a .the publisher may not read it/)
  t.equal(calls.watchers, 0)
})

t.test('each kind of change is on offer after its rest, without looks in between', async (t) => {
  const { simulation, disk, calls, run, share, next } = await start(t, ['/app/a', ...MANY])
  const shared = await share()
  await next()
  calls.looks = 0
  await simulation.run(2_100)
  t.equal(calls.looks, 0)
  await run(disk.chmod('/app/a', 0o700))
  t.equal((await next()).files[0].mode, 0o700)
  t.ok(calls.looks < MANY.length, 'files without a report are not looked at')
  await run(disk.utimes('/app/lib', 1, 1))
  t.equal((await next()).folders[1].modifiedAt, 1_000)
  await run(disk.mkdir('/app/new/in', { recursive: true }))
  await run(disk.writeFile('/app/new/in/b', 'b'))
  t.equal((await next()).files.at(-1).bytes, 1)
  await run(disk.appendFile('/app/new/in/b', 'b'))
  t.equal((await next()).files.at(-1).bytes, 2)
  await run(disk.rm('/app/new', { recursive: true }))
  t.equal((await next()).folders.length, 2)
  shared.close()
  t.equal(calls.watchers, 0)
})

t.test('files that change without a report of their own are in the next version', async (t) => {
  const { disk, run, share, next } = await start(t, ['/app/a', '/app/in/b', '/new/b', ...MANY])
  await run(disk.link('/app/a', '/app/lib/twin'))
  await share()
  await next()
  const sizeOf = ({ files }, name) => files.find((file) => file.name === name).bytes
  await run(disk.writeFile('/app/a', 'x'))
  t.equal(sizeOf(await next(6_000), 'app/lib/twin'), 1)
  await run(disk.rename('/app/in', '/old'))
  await run(disk.rename('/new', '/app/in'))
  t.equal(sizeOf(await next(6_000), 'app/in/b'), '/new/b'.length)
})

t.test('a shared link that is switched to another folder is followed', async (t) => {
  const files = [...MANY.map((path) => `/1${path}`), '/2/app/b']
  const { disk, run, share, next } = await start(t, files)
  await run(disk.symlink('/1/app', '/app'))
  await share()
  await next()
  await run(disk.symlink('/2/app', '/next'))
  await run(disk.rename('/next', '/app'))
  t.same(namesOf((await next(5_000)).files), ['app/b'])
})

t.test('the former version stays on offer while the folder is gone or empty', async (t) => {
  const { simulation, disk, seen, warnings, run, share, next } = await start(t, ['/app/a'])
  await share()
  await next()
  await run(disk.rm('/app', { recursive: true }))
  await simulation.run(70_000)
  await run(disk.mkdir('/app'))
  await simulation.run(70_000)
  t.same([seen.length, warnings.length], [1, 2])
  t.match(warnings, wholeList([/^app: cannot share .app/, /^app: there are no files/]))
  await run(disk.writeFile('/app/b', ''))
  t.same(namesOf((await next()).files), ['app/b'])
})

t.test('a copy in progress is not offered (files.md 6.1)', async (t) => {
  const { simulation, disk, run, share, next } = await start(t, MANY)
  await share()
  await next()
  for (let index = 0; index < 20; index++) {
    await run(disk.mkdir(`/app/copy/${index}`, { recursive: true }))
    await run(disk.writeFile(`/app/copy/${index}/file`, ''))
    await simulation.run(1_000)
  }
  t.equal((await next()).files.length, MANY.length + 20)
})

for (const [how, write] of Object.entries({
  grows: (disk) => disk.appendFile('/app/log', 'line'),
  'is replaced': async (disk, count) => {
    await disk.writeFile(`/app/log.${count}`, 'state')
    await disk.rename(`/app/log.${count}`, '/app/log')
  },
})) {
  t.test(`a file that ${how} all the time is left out until it rests`, async (t) => {
    const { ada, simulation, disk, calls, seen, warnings, run, share, next } = await start(t, [
      '/app/log',
      ...MANY,
    ])
    await share()
    await next()

    let count = 0
    const writeFor = async (ms) => {
      for (let done = 0; done < ms; done += 500) {
        await run(write(disk, count++))
        await simulation.run(500)
      }
    }

    await writeFor(10_000)
    t.same((await next()).leftOut, [{ name: 'app/log', reason: 'it changes all the time' }])
    t.same(warnings, ['app: left out app/log (it changes all the time)'])

    await run(disk.writeFile('/app/a', ''))
    await writeFor(3_000)
    t.equal((await next(1)).files[0].name, 'app/a')

    calls.looks = 0
    await writeFor(3_000)
    t.ok(calls.looks < MANY.length, 'it causes no look at all entries')

    await writeFor(70_000)
    t.equal(seen.length, 3)
    t.match(ada.problems(), wholeList([{ code: 'offer-outdated', subject: 'app/log' }]))
    t.same([(await next()).leftOut, ada.problems()], [[], []])
  })
}

t.test('a file that changes whenever it is read is left out of the first version', async (t) => {
  const { ada, disk, share } = await start(t, ['/app/a', '/app/log'])
  disk.open = async (path) => {
    if (path === '/app/log') await disk.appendFile(path, 'line')
    return ada.disk.open(path)
  }
  t.same((await share()).omissions, [{ name: 'app/log', reason: 'it changes all the time' }])
})

t.test('the first version tells that a file is still being copied (files.md 6.3)', async (t) => {
  const { ada, disk, share } = await start(t, ['/app/a', '/app/copy'])
  disk.open = async (path) => {
    if (path === '/app/copy') await disk.appendFile(path, new Uint8Array(100_000))
    return ada.disk.open(path)
  }
  t.same((await share()).omissions, [{ name: 'app/copy', reason: 'it is still being written' }])
})

t.test('changes are found without reports, and the user learns if watching fails', async (t) => {
  const refuse = () => {
    throw failure('ENOSPC')
  }
  for (const watch of [() => () => {}, refuse]) {
    const { disk, warnings, run, share, next } = await start(t, ['/app/a'])
    disk.watch = watch
    await share()
    await next()
    await run(disk.writeFile('/app/a', 'new'))
    t.equal((await next(10_000)).files[0].bytes, 3)
    t.equal(
      warnings.filter((text) => /max_user_watches/.test(text)).length,
      watch === refuse ? 1 : 0,
    )
  }
})

t.test('a stopped node watches nothing, and finds the changes when it runs again', async (t) => {
  const { ada, disk, calls, run, share, next } = await start(t, ['/app/a', ...MANY])
  await share()
  await next()
  await run(ada.stop())
  t.equal(calls.watchers, 0)
  await run(disk.writeFile('/app/a', 'new'))
  await run(ada.start())
  t.equal((await next(5_000)).files[0].bytes, 3)
})

t.test('a share follows its files from the start of its node, also without a peer', async (t) => {
  const { simulation, ada, bob, run, share } = await start(t, ['/app/a'])
  await run(Promise.all([ada.stop(), bob.stop()]))
  const made = await share()
  await ada.start()
  simulation.disk(ada).writeFile('/app/b', 'b')
  await simulation.run(10_000)
  t.equal(made.files, 2)
})

t.test('many small files take few messages, and the publisher opens none again', async (t) => {
  const { simulation, ada, bob, disk, seen, run, share, next } = await start(t, MANY)
  await share()
  await next()
  disk.open = () => Promise.reject(failure('EIO'))
  let messages = 0
  ada.channel('lyre/files').on('message', () => messages++)
  bob.channel('lyre/files').on('message', () => messages++)
  await run(seen[0].fetch({ to: '/in' }))
  t.same(
    MANY.map((path) => simulation.disk(bob).readFile(`/in${path}`, 'utf8')),
    MANY,
  )
  t.ok(messages > 0 && messages < MANY.length / 2, `${messages} messages`)
})

t.test('a folder that may be empty is offered from its first file on', async (t) => {
  const { simulation, disk, run, seen, warnings, share } = await start(t, [])
  await t.rejects(share({ mayBeEmpty: true }), /app/, 'it has to exist')
  await run(disk.mkdir('/app'))
  await t.rejects(share(), /no files to share$/)
  const waiting = await share({ mayBeEmpty: true })
  await simulation.run(20_000)
  t.same([waiting.id, seen, warnings], [undefined, [], []])
  await run(disk.writeFile('/app/log', 'first'))
  await run(() => seen.length > 0)
  t.match(seen, wholeList([{ id: waiting.id, name: 'app', files: 1 }]))
})

t.test('one empty folder of several deletes no copies', async (t) => {
  const paths = ['/docs', '/photos']
  const { simulation, bob, disk, run, warnings, share } = await start(t, ['/docs/a', '/photos/b'])
  let count = 0
  offers(bob, 'G', (offer) => offer.fetch({ to: '/copy', delete: true }).then(() => count++))
  updates(bob, 'G', { to: '/atomic' })
  const copies = async (wanted: number) => {
    await run(() => count === wanted)
    await simulation.run(10_000)
    return ['/copy', '/atomic'].map((to) => simulation.disk(bob).readFile(`${to}/photos/b`, 'utf8'))
  }
  const first = await share({ paths, name: 'both' })
  await copies(1)
  await run(disk.rm('/photos/b'))
  t.same(await copies(2), ['/photos/b', '/photos/b'])
  t.match(warnings, wholeList([/photos is empty/]))
  first.close()
  await run(disk.writeFile('/docs/a', 'new'))
  await share({ paths, name: 'both' })
  t.same(await copies(3), ['/photos/b', '/photos/b'], 'also if the offer begins without the disk')
})
