import t from 'tap'
import { asVisitor } from '../../../src/fleet/common/visitor-headers.ts'
import {
  awaitHealth,
  describeSplit,
  programProblemsOf,
} from '../../../src/fleet/laptop/health-check.ts'
import { startNodes } from '../../support/simulation.ts'

t.test('a node that does not appear is a warning, or a fault if its cause is known', async (t) => {
  const { simulation } = await startNodes(t)
  const start = (options) => simulation.createLyre(options, { machine: 'pi' }).start()
  await start(asVisitor({ name: 'pi' }))
  const look = (causes = []) => {
    const lyre = simulation.createLyre()
    const visit = {
      lyre,
      network: simulation,
      hints: () => [],
      pause: (ms) => simulation.sleep(ms),
    }
    const machine = { name: 'pi', addresses: ['10.0.0.1'], programCount: 1, causes }
    return simulation.runUntil(awaitHealth(visit, machine, 20_000))
  }
  t.match(await look(), { faults: { length: 0 }, warnings: [/does not find its node/] })
  t.same(await look(['loopback']), { faults: ['loopback'], warnings: [] })
  simulation.schedule(() => void start({ name: 'pi/app' }), 10_000)
  t.same(await look(['loopback']), { faults: [], warnings: [] }, 'a late node is found')
})

t.test('a problem from before the run, or of a neighbour, is no fault', async (t) => {
  const { simulation } = await startNodes(t)
  const [updater, other] = ['pi', 'other'].map((name) =>
    simulation.createLyre({ name }, { machine: 'pi' }),
  )
  await Promise.all([updater.start(), other.start()])
  other.report('sensor', 'it is unplugged')
  const faultsWith = async (more) => {
    const visit = {
      lyre: simulation.createLyre(),
      network: simulation,
      pause: (ms) => simulation.sleep(ms),
      hints: () => [],
    }
    const machine = { name: 'pi', addresses: ['10.0.0.1'], programCount: 0, causes: [], ...more }
    return (await simulation.runUntil(awaitHealth(visit, machine, 5_000))).faults
  }

  t.match(await faultsWith({}), [/unplugged/])
  t.same(await faultsWith({ neighbours: ['other'] }), [])
  const formerProblems = programProblemsOf([{ peer: other, problems: other.problems() }], [])
  t.same(await faultsWith({ formerProblems }), [])
})

t.test('installed machines with different versions get a warning', async (t) => {
  const versions = { a: 'new', b: 'new', c: 'old', program: null }
  const all = Object.entries(versions).map(([name, version]) => ({ peer: { name }, version }))
  t.match(describeSplit(all, new Set('abc')), '(a new, b new, c old): send the same one')
  t.equal(describeSplit(all, new Set(['a', 'b', 'program'])), undefined)
})

t.test('the version of another application on the same machine gets no warning', async (t) => {
  const own = ['a', 'b'].map((name) => ({ peer: { name, uuid: name }, version: 'new' }))
  const other = { peer: { name: 'a', uuid: 'other' }, version: 'old' }
  t.equal(describeSplit([...own, other], new Set('ab'), own), undefined)
})

t.test('versions with the same content get no warning', async (t) => {
  const all = ['a', 'b'].map((name) => ({ peer: { name, uuid: name }, version: name }))
  const split = (...contents) =>
    describeSplit(
      all,
      new Set('ab'),
      all.map(({ peer }, index) => ({ peer, content: contents[index] })),
    )
  t.equal(split('one', 'one'), undefined)
  t.match(split('one', 'two'), /with lyre deploy$/)
  t.match(split('one', undefined), /may be the same/)
})
