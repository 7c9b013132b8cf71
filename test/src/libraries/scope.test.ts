import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { Scope } from '../../../src/libraries/scope.ts'
import { LibraryListeners } from '../../../src/node/events/library-listeners.ts'
import { startNodes } from '../../support/simulation.ts'

const wait = (lyre, ms) => new Promise((resolve) => lyre.clock.schedule(ms, resolve))

async function startNode(t) {
  const { simulation, nodes } = await startNodes(t, {})
  return { simulation, lyre: nodes[0], story: [] }
}

t.test(
  'closing undoes everything once, in reverse order, and what comes late at once',
  async (t) => {
    const { lyre, story } = await startNode(t)
    const scope = new Scope(lyre)
    const undos = ['first', 'early', 'last'].map((name) => scope.own(() => story.push(name)))
    undos[1]()
    scope.close()
    scope.close()
    scope.own(() => story.push('late'))
    t.same([story, scope.signal.aborted], [['early', 'last', 'first', 'late'], true])
  },
)

t.test('a closed scope leaves no handler, timer, channel or metric in its node', async (t) => {
  const { simulation, lyre, story } = await startNode(t)
  const scope = new Scope(lyre)
  const timer = scope.timer(() => story.push('alarm'))
  scope.on(lyre, 'enter', () => story.push('enter'))
  scope.after(10, () => story.push('after'))
  scope.defer(() => story.push('defer'))
  scope.beforeStop(() => story.push('hook'))
  scope.addMetrics(() => ({ lyre_leading: [{ labels: { role: 'pump' }, value: 1 }] }))
  scope.channel('acme')
  scope.close()
  timer.within(10)
  await simulation.run(100)
  t.same([lyre.metrics().lyre_leading.samples, lyre.diagnostics().groups], [[], []])
  await simulation.runUntil(lyre.stop())
  t.same([story, LibraryListeners.of(lyre)?.count], [[], 0])
})

t.test('an undo that throws does not stop the others, and its error surfaces', async (t) => {
  t.plan(2)
  const deferred = []
  const scope = Scope.overRestarts({ clock: { defer: (callback) => deferred.push(callback) } })
  scope.own(() => t.pass('the other one runs'))
  scope.own(() => {
    throw new Error('broken')
  })
  scope.close()
  t.throws(deferred[0], /broken/)
})

t.test('a thing that cannot be set up closes its scope', async (t) => {
  const { lyre } = await startNode(t)
  const scope = new Scope(lyre)
  t.throws(() => scope.setUp(() => scope.channel('')), /name of a channel/)
  t.equal(scope.isClosed, true)
})

t.test('a signal closes the scope with its reason, also one that is aborted already', async (t) => {
  const { lyre } = await startNode(t)
  const caller = new AbortController()
  const early = new Scope(lyre, caller.signal)
  caller.abort('enough')
  for (const { isClosed, signal } of [early, new Scope(lyre, caller.signal)]) {
    t.same([isClosed, signal.reason], [true, 'enough'])
  }
})

t.test('stop() aborts the signal, and waits for the job, the hooks and the undos', async (t) => {
  const { simulation, lyre, story } = await startNode(t)
  const scope = new Scope(lyre)
  const tellAfter = (ms, word) => wait(lyre, ms).then(() => story.push(word))
  scope.own(() => tellAfter(100, 'undo'))
  scope.beforeStop(() => tellAfter(100, 'hook'))
  scope.run(async () => {
    await new Promise((resolve) => scope.signal.addEventListener('abort', resolve))
    await tellAfter(200, 'job')
  })
  lyre.on('stop', () => story.push('stop'))
  await simulation.runUntil(lyre.stop())
  t.same(story, ['hook', 'job', 'undo', 'stop'])
})

t.test('stop() also waits for the undos of a scope that has just closed', async (t) => {
  const { simulation, lyre, story } = await startNode(t)
  const scope = new Scope(lyre)
  scope.own(() => wait(lyre, 100).then(() => story.push('undo')))
  scope.close()
  await simulation.runUntil(lyre.stop())
  t.same(story, ['undo'])
})

t.test(
  'a job that hangs keeps its scope open after the signal, but not after the node',
  async (t) => {
    const { simulation, lyre } = await startNode(t)
    const caller = new AbortController()
    const scope = new Scope(lyre, caller.signal)
    scope.run(() => new Promise(() => {}))
    caller.abort()
    t.equal(scope.isClosed, false)
    await simulation.runUntil(lyre.stop())
    t.equal(scope.isClosed, true)
  },
)

t.test('a scope over restarts stays open, and has its hook called at each stop', async (t) => {
  const { simulation, lyre, story } = await startNode(t)
  const scope = Scope.overRestarts(lyre)
  scope.beforeStop(() => story.push(scope.signal.aborted))
  for (const step of ['stop', 'start', 'stop']) await simulation.runUntil(lyre[step]())
  t.same([story, scope.isClosed], [[false, false], false])
})

t.test('started() ends with the start or the signal, and fails after ten seconds', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  t.teardown(() => simulation.stop())
  const lyre = simulation.createLyre()
  const never = new Scope(lyre).started('no role')
  await t.rejects(simulation.runUntil(never), { message: 'no role: call start() first' })
  t.equal(simulation.now, 10_000)
  await new Scope(lyre, AbortSignal.abort()).started('no role')
  await Promise.all([new Scope(lyre).started('no role'), lyre.start()])
  t.same([lyre.state, simulation.now], ['started', 10_000])
})
