/** deploy() and the order of versions, in a simulated network. */

import t from 'tap'
import { deploy, offers, RolloutError, updates } from '../../../../src/libraries/files/index.ts'
import { createSite } from '../../../support/deploy.ts'
import { wholeList } from '../../../support/list-patterns.ts'

const statesOf = ({ machines }) => machines.map(({ state }) => state)

t.test('one machine passes first, then batches', async (t) => {
  const site = await createSite(['a', 'b', 'c', 'd'])
  const seen = new Set()
  const onRollout = ({ stage, machines }) => {
    const trying = machines.filter(({ state }) => state === 'trying').map(({ peer }) => peer.name)
    seen.add(`${stage} ${trying}`.trim())
  }
  const rollout = await site.deploy('one', { batch: 2, probationMs: 5_000, onRollout })
  t.same(
    [...seen].filter((one) => !/ [bc]$/.test(one)),
    ['staged', 'staged a', 'staged b,c', 'staged d', 'open'],
  )
  t.same([statesOf(rollout), site.texts()], [Array(4).fill('done'), Array(4).fill('one')])
})

t.test(
  'a version that dies after 15 s stops at the first machine, also for later ones',
  async (t) => {
    const site = await createSite(['a', 'b'])
    await site.deploy('one')
    const error = await site.deploy('dies', { probationMs: undefined })
    t.same(
      [statesOf(error.rollout), site.texts()],
      [
        ['failed', 'waiting'],
        ['one', 'one'],
      ],
    )
    t.match(
      error.message,
      /reached 0 of 2 machines; the rollout has stopped, because it has failed on a/,
    )
    await site.on('c')
    await site.simulation.run(30_000)
    t.same(site.tried.slice(2), ['a dies', 'a one', 'c one'])
    t.same([site.problemsOf('a'), site.problemsOf('b')], [['update-failed'], []])
  },
)

t.test('a machine whose program is down goes last, so it holds up no other', async (t) => {
  const site = await createSite(['a', 'b', 'c'])
  await site.deploy('one')
  site.nodes.a.report('monitor-failed', 'its sensor is gone')
  t.match((await site.deploy('not a')).message, /reached 2 of 3 machines.*failed on a/)
  t.same(site.texts(), ['one', 'not a', 'not a'])
})

t.test('a machine can be expected by its host name in the domain .local', async (t) => {
  const site = await createSite(['a'])
  const error = await site.deploy('one', { expect: ['a.local', 'b.local'] })
  t.same(error.rollout.missing, ['b.local'])
})

t.test('machines serve a release after a power cut, and a latecomer takes it', async (t) => {
  const site = await createSite(['a', 'b'])
  await site.deploy('one')
  site.off('b')
  const error = await site.deploy('two', { expect: ['a', 'b'], waitMs: 20_000 })
  t.match(error.rollout, { stage: 'open', missing: wholeList(['b']) })
  site.off('a')
  await Promise.all([site.on('a'), site.on('b')])
  await site.simulation.run(30_000)
  t.same(site.texts(), ['two', 'two'])
})

t.test(
  'the failure of a latecomer stops the release for good (releases.md 3.3 and 3.4)',
  async (t) => {
    const site = await createSite(['a'])
    await site.deploy('not b')
    await site.on('b')
    await site.simulation.run(30_000)
    site.off('a', 'b')
    await Promise.all([site.on('a'), site.on('c')])
    await site.simulation.run(30_000)
    t.same(
      [site.texts(), site.problemsOf('a')],
      [['not b', undefined, undefined], ['update-unfinished']],
    )
    t.same(site.problemsOf('c'), ['update-waiting'])
  },
)

t.test('a deploy that ends halfway reaches no further machine', async (t) => {
  const site = await createSite(['a', 'b'])
  const ending = new AbortController()
  const onRollout = (rollout) => statesOf(rollout).includes('trying') && ending.abort('ended')
  t.equal(
    await site.deploy('one', { probationMs: 5_000, signal: ending.signal, onRollout }),
    'ended',
  )
  await site.simulation.run(90_000)
  t.same([site.texts(), site.problemsOf('a')], [['one', undefined], ['update-unfinished']])
  await site.deploy('one')
  t.same([site.texts(), site.problemsOf('a')], [['one', 'one'], []])
})

t.test('a machine that goes down in its turn holds the rollout up', async (t) => {
  const site = await createSite(['a', 'b'])
  const onRollout = ({ machines: [a] }) => a?.state === 'trying' && a.isHere && site.off('a')
  const error = await site.deploy('one', { probationMs: 5_000, onRollout })
  t.match(error.message, /no machine has made progress in time/)
  t.same(site.tried, ['a one'])
})

t.test(
  'a machine that comes back from its turn with another address is the same one',
  async (t) => {
    const site = await createSite(['a', 'b'])
    let isMoved = false
    const onRollout = ({ machines: [a] }) => {
      if (a?.state !== 'trying' || isMoved) return
      isMoved = true
      site.simulation.moveTo(site.nodes.a)
      site.off('a')
      void site.on('a')
    }
    t.same(statesOf(await site.deploy('one', { probationMs: 5_000, onRollout })), ['done', 'done'])
  },
)

t.test('a namesake does not stand in for a machine that went down on trial', async (t) => {
  const site = await createSite(['a'])
  const twin = await site.node('a')
  let isDown = false
  const onRollout = ({ machines }) => {
    if (isDown || !statesOf({ machines }).includes('trying')) return
    isDown = true
    site.off('a')
    updates(twin, 'G', { to: '/opt' })
  }
  const error = await site.deploy('one', { probationMs: 5_000, onRollout })
  t.same(statesOf(error.rollout).sort(), ['trying', 'waiting'])
})

t.test('a machine that only switches does not go first', async (t) => {
  const site = await createSite([])
  await site.on('a', { trial: undefined, check: undefined })
  for (const name of ['b', 'c']) await site.on(name, { check: undefined })
  await site.deploy('broken')
  t.same([site.tried, site.read('a')], [['b broken'], undefined])
})

t.test('a machine that meets its peers before the publisher gets its turn', async (t) => {
  const site = await createSite(['a', 'b'])
  await site.deploy('one')
  site.off('b')
  const laptop = await site.laptop('two')
  let stage = 'staged'
  const onRollout = (rollout) => {
    stage = rollout.stage
  }
  const running = deploy(laptop, 'G', '/app', { probationMs: 0, expect: ['b'], onRollout })
  await site.simulation.runUntil(() => stage === 'open')
  site.simulation.partition([[laptop], [site.nodes.b]])
  await site.on('b')
  await site.simulation.run(100)
  site.simulation.heal()
  t.same(statesOf(await site.simulation.runUntil(running, { timeoutMs: 60_000 })), ['done', 'done'])
})

t.test(
  'data stays on a machine that the deploy has not seen, and a new folder is refused',
  async (t) => {
    const site = await createSite(['a'])
    await site.deploy({ main: 'one', 'shop.db': 'seed' }, { data: ['shop.db'] })
    site.simulation.disk(site.nodes.a).writeFile('/opt/app/shop.db', 'orders')
    const laptop = await site.laptop()
    site.simulation.disk(laptop).writeFile('/app-2/main', 'two')
    const refusal = deploy(laptop, 'G', '/app-2', { name: 'app' }).catch(({ message }) => message)
    t.match(await site.simulation.runUntil(refusal), /deploy a link that is called app/)
    await site.simulation.runUntil(laptop.stop())
    site.off('a')
    await site.on('b')
    let isOn = false
    const onRollout = () => {
      if (!isOn) void site.on('a')
      isOn = true
    }
    await site.deploy({ main: 'two', 'shop.db': 'seed' }, { expect: ['a'], onRollout })
    t.same([site.read('a'), site.read('a', 'shop.db')], ['two', 'orders'])
  },
)

t.test('a node that fetches without turns gets a release only in the last stage', async (t) => {
  const site = await createSite(['a'])
  const plain = await site.node('plain')
  const before = []
  offers(plain, 'G', (offer) => before.push(site.read('a')) && offer.fetch({ to: '/in' }))
  await site.deploy('broken')
  const { machines } = await site.deploy('one', { probationMs: 5_000 })
  t.same(before, ['one'])
  t.match(machines, wholeList([{ isStaged: true }, { isStaged: false, state: 'done' }]))
})

t.test('a release stays staged until a machine has passed, however late they come', async (t) => {
  for (const expect of [undefined, ['a', 'b']]) {
    const site = await createSite([])
    const bystander = await site.node('bystander')
    bystander.join('G')
    site.simulation.schedule(() => void Promise.all([site.on('a'), site.on('b')]), 20_000)
    await site.deploy('broken', { expect })
    t.same(site.tried, ['a broken'])
  }
})

t.test('a fleet in which no machine takes turns gets a release at once', async (t) => {
  const site = await createSite([])
  const plain = await site.node('plain')
  offers(plain, 'G', (offer) => offer.fetch({ to: '/in' }))
  await site.simulation.runUntil((await site.share('one')).stop())
  t.match(await site.deploy('two'), { stage: 'open', machines: wholeList([{ state: 'done' }]) })
})

t.test('a deploy fails if a member of the group does not answer, and names it', async (t) => {
  const site = await createSite(['a', 'b'])
  await site.simulation.run(5_000)
  site.off('b')
  const error = await site.deploy('one')
  t.match(error, { message: /missing: b/, rollout: { stage: 'open', missing: wholeList(['b']) } })
})

t.test('a deploy does not miss a member that has nothing to do with files', async (t) => {
  const site = await createSite(['a'])
  const watcher = await site.node('watcher')
  watcher.join('G')
  await site.simulation.run(5_000)
  t.equal(watcher.peers().length, 1)
  site.simulation.crash(watcher)
  t.same(statesOf(await site.deploy('one')), ['done'])
})

t.test('the wait for an unreachable member does not use up the time of a deploy', async (t) => {
  const site = await createSite(['a', 'b'])
  await site.simulation.run(5_000)
  const laptop = await site.laptop('one')
  site.simulation.partition([[laptop], [site.nodes.b]])
  const options = { probationMs: 0, waitMs: 3_000 }
  const error = await site.simulation.runUntil(deploy(laptop, 'G', '/app', options).catch((e) => e))
  t.match(error, { rollout: { stage: 'open' } })
})

t.test('going back needs no files, and reaches a machine that never had them', async (t) => {
  const site = await createSite(['b'])
  t.match(await site.deploy(undefined), { message: /no machine of G says which versions/ })
  await site.deploy('one')
  t.match(await site.deploy(undefined), { message: /has the previous version of app/ })
  await site.deploy('two')
  await site.on('a')
  await site.simulation.run(10_000)
  t.same(statesOf(await site.deploy(undefined)), ['done', 'done'])
  t.same(site.tried.slice(-2), ['b one', 'a one'])
})

t.test('going back after a stopped rollout gives all machines the version before it', async (t) => {
  const site = await createSite(['a', 'b'])
  for (const text of ['one', 'two', 'not b']) await site.deploy(text)
  t.same(site.texts(), ['not b', 'two'])
  await site.deploy(undefined)
  t.same([site.texts(), site.problemsOf('a'), site.problemsOf('b')], [['two', 'two'], [], []])
})

t.test(
  'going back after a deploy that took its first machine down keeps the last good version',
  async (t) => {
    const site = await createSite(['a', 'b'])
    for (const text of ['one', 'two']) await site.deploy(text)
    const onRollout = ({ machines: [a] }) => a?.state === 'trying' && a.isHere && site.off('a')
    await site.deploy('three', { probationMs: 5_000, onRollout })
    site.off('b')
    await site.on('b')
    await site.deploy(undefined)
    t.equal(site.read('b'), 'two')
  },
)

t.test('going back skips each version whose rollout has failed', async (t) => {
  for (const texts of [
    ['one', 'not b', 'still not b'],
    ['one', 'not b', 'two'],
    ['one', 'not b', 'broken'],
    ['one', 'two', 'not b', undefined],
  ]) {
    const site = await createSite(['a', 'b'])
    for (const text of [...texts, undefined]) await site.deploy(text)
    t.same(site.texts(), ['one', 'one'], texts.join())
  }
})

t.test('going back is refused if the machines here have only failed versions', async (t) => {
  const site = await createSite(['a', 'b'])
  for (const text of ['one', 'not b', 'still not b']) await site.deploy(text)
  site.off('b')
  await site.simulation.run(60_000)
  t.match(await site.deploy(undefined), { message: /has the previous version of app/ })
})

t.test('a data path can be taken back, and stays so beside a machine that was off', async (t) => {
  const site = await createSite(['a', 'b'])
  await site.deploy({ main: 'one', 'lib/x': 'one' }, { data: ['lib', 'db.json'] })
  site.off('b')
  t.match(await site.deploy('two', { notData: ['lbi'] }), { message: /app\/lbi\/ is no data path/ })
  await site.deploy({ main: 'two', 'lib/x': 'two' }, { notData: ['lib'] })
  await site.on('b')
  t.same((await site.deploy({ main: 'three', 'lib/x': 'three' })).data, ['app/db.json'])
  t.same([site.read('a', 'lib/x'), site.read('b', 'lib/x')], ['three', 'three'])
})

t.test('a path that was taken back is data again once a machine has it as such', async (t) => {
  const site = await createSite(['a', 'b'])
  await site.deploy('one', { data: ['up/'] })
  await site.deploy('two', { notData: ['up/'] })
  await site.deploy('not b', { data: ['up/'] })
  t.same((await site.deploy('four')).data, ['app/up/'])
})

t.test('a new deploy tries files again that have failed', async (t) => {
  const site = await createSite([])
  const results = [false, true]
  await site.on('a', { trial: () => results.shift() })
  t.ok((await site.deploy('one')) instanceof RolloutError)
  t.same(statesOf(await site.deploy('one')), ['done'])
})

t.test(
  'of two versions that ignore each other none wins, until the next deploy (releases.md 2.2)',
  async (t) => {
    const site = await createSite(['a', 'b'])
    await site.deploy('one')
    site.off('b')
    await site.deploy('two')
    site.off('a')
    await site.on('b')
    await site.deploy('three')
    await site.on('a')
    await site.simulation.run(30_000)
    t.same([site.texts(), site.problemsOf('a')], [['two', 'three'], ['update-conflict']])
    await site.deploy('four')
    t.same([site.texts(), site.problemsOf('a')], [['four', 'four'], []])
  },
)

t.test('a deploy continues what was shared, and a forgotten share stays replaced', async (t) => {
  const site = await createSite(['a'])
  await site.share('one')
  site.simulation.disk(site.nodes.a).writeFile('/opt/app/readings', 'mine')
  await site.deploy('two')
  await site.simulation.run(30_000)
  t.same([site.read('a'), site.read('a', 'readings')], ['two', 'mine'])
})

t.test('a later deploy keeps the data paths, however they were written', async (t) => {
  const site = await createSite(['a'])
  await site.deploy({ main: 'one', 'v1.2/x': '' }, { data: ['./logs', 'app/shop.db', '/app/v1.2'] })
  t.same((await site.deploy('two')).data, ['app/logs/', 'app/shop.db', 'app/v1.2/'])
})

t.test('the files are those of the moment of the call', async (t) => {
  const site = await createSite([])
  const laptop = await site.laptop('one')
  const running = deploy(laptop, 'G', '/app', { probationMs: 0 })
  await site.simulation.run(5_000)
  site.simulation.disk(laptop).writeFile('/app/main', 'half of two')
  await site.on('a')
  await site.simulation.runUntil(running)
  t.equal(site.read('a'), 'one')
})

t.test('a second deploy is refused while one is under way', async (t) => {
  const site = await createSite(['a'])
  const first = deploy(await site.laptop('one'), 'G', '/app')
  await site.simulation.run(10_000)
  t.match(await site.deploy('two'), { message: /laptop1 is deploying version \w{8} of app/ })
  await site.simulation.runUntil(first)
})

t.test('a machine that accepts another publisher only is named, and stops nothing', async (t) => {
  const site = await createSite(['b'])
  await site.on('a', { accept: ({ from }) => from === 'laptop1' })
  await site.deploy('one')
  t.match((await site.deploy('two')).rollout, {
    stage: 'open',
    machines: wholeList([{ state: 'refused' }, { state: 'done' }]),
  })
})

t.test('what would arrive incomplete, and wrong options, are refused', async (t) => {
  const site = await createSite([])
  const laptop = await site.laptop({ main: 'one', db: '', 'db-wal': '' })
  await site.simulation.runUntil(laptop.disk.symlink('../lib', '/app/lib'))
  const errorOf = (options, folder = '/app') =>
    site.simulation.runUntil(deploy(laptop, 'G', folder, options).catch(({ message }) => message))
  const exclude = ['lib', 'db*']
  t.match(await errorOf({}), /entries that cannot be sent: app\/lib/)
  t.match(await errorOf({ exclude: ['lib'] }), /database app\/db is open/)
  t.match(await errorOf({}, '/app/main'), /is a file/)
  for (const path of ['../x', '/etc', '.', '*.db']) {
    t.match(await errorOf({ exclude, data: [path] }), /one path inside/, path)
  }
  t.match(await errorOf({ data: 'db' }), /data is a list/)
  t.match(await errorOf({ excludes: [] }), /excludes/)
  t.match(await errorOf({ exclude, waitMs: 1_000 }), /no machine is in the group G/)
})

t.test('a pattern of exclude that matches nothing is reported', async (t) => {
  const site = await createSite(['a'])
  const laptop = await site.laptop({ main: 'one', '.env': 'secret' })
  const texts = []
  laptop.on('warning', ({ text }) => texts.push(text))
  await site.simulation.runUntil(
    deploy(laptop, 'G', '/app', { exclude: ['app/.env', '.evn'], probationMs: 0 }),
  )
  t.match(texts, wholeList([/".evn" matches nothing/]))
  t.same([texts.length, site.read('a', '.env')], [1, undefined])
})

t.test(
  'a publisher whose clock is a day behind still replaces the version before (releases.md 2.4)',
  async (t) => {
    const site = await createSite(['a', 'b'])
    await site.simulation.runUntil((await site.share('one')).stop())
    site.off('a', 'b')
    await site.on('a')
    await site.simulation.runUntil((await site.share('two', -86_400_000)).stop())
    await site.on('b')
    await site.simulation.run(30_000)
    t.same(site.texts(), ['two', 'two'])
  },
)

t.test('a fetch whose laptop has left gives way to a deploy in another series', async (t) => {
  const site = await createSite(['a', 'b'])
  const { simulation, nodes } = site
  const first = await site.laptop('1'.repeat(500_000))
  const second = await site.laptop('two')
  const heal = simulation.partition([[nodes.a, first]])
  simulation.setLink(first, nodes.a, { bandwidthBytes: 10_000 })
  void deploy(first, 'G', '/app', { probationMs: 0 })
  await simulation.run(15_000)
  simulation.crash(first)
  const deploying = deploy(second, 'G', '/app', { probationMs: 0, expect: ['a', 'b'] })
  await simulation.run(15_000)
  heal()
  await simulation.runUntil(
    deploying.catch(() => {}),
    { timeoutMs: 600_000 },
  )
  t.same(site.texts(), ['two', 'two'])
})

t.test('each report of a long failure keeps its end, where the error stands', async (t) => {
  const site = await createSite(['a'])
  await site.deploy('one')
  await site.on('b', {
    trial() {
      throw new Error(`it printed: ${'21.5 C | '.repeat(200)}Error: boom`)
    },
  })
  await site.simulation.run(30_000)
  const reason = /it printed: 21.*….*Error: boom/
  for (const name of ['a', 'b']) t.match(site.nodes[name].problems()[0].text, reason, name)
  t.match((await site.deploy('two')).message, reason)
})
