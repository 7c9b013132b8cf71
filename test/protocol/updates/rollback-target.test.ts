/** The version to which a rollback returns. */

import t from 'tap'
import { rollbackOf } from '../../../protocol/updates/rollback-target.ts'

/**
 * `3:stopped 2` is a machine with version 3, whose rollout has stopped, and version 2 before it. An
 * earlier Lyre names no stage.
 */
function choose(machines: string[], offered = []) {
  const keptOf = (word) => {
    const [id, stage] = word?.split(':') ?? []
    return id && { id, at: Number(id), files: 1, stage }
  }
  const values = machines.map((text) => {
    const [current, previous] = text.split(' ')
    return { current: keptOf(current), previous: keptOf(previous) }
  })
  return rollbackOf(values, offered)?.id
}

t.test('it is the last one that was open, before the latest (releases.md 4.3)', async (t) => {
  t.equal(choose(['3:open 2:open', '1:open']), '2')
  t.equal(choose(['3:stopped 2:stopped', '1:open']), '1')
  t.equal(choose(['3:open 2:staged', '3:open 1:open']), '1')
  t.equal(choose(['3:open 2:staged', '3:open 2:open', '3:open 1:open']), '2')
})

t.test('an unfinished one counts only if all of several machines ran it', async (t) => {
  t.equal(choose(['3:open 2:stopped', '3:open 2:stopped']), '2')
  t.equal(choose(['3:stopped 2:stopped']), undefined)
})

t.test('without stages, the offers decide, and then the number of machines', async (t) => {
  t.equal(choose(['4 3', '2 1', '2 1', '3 2'], [{ id: '3' }]), '3')
  t.equal(choose(['3 2', '2 1', '1'], [{ id: '2', release: { stage: 'stopped' } }]), '1')
  t.equal(choose(['3 2', '3 2', '3 1']), '2')
  t.equal(choose(['3 2', '3 1']), '1')
})

t.test(
  'it is no installed copy of the latest, although other dates give that another id',
  async (t) => {
    const keptOf = (id, files, at, stage) => ({ id, plain: { id: files }, at, files: 1, stage })
    const current = keptOf('deployed', 'new', 5, 'open')
    const first = { current, previous: keptOf('first', 'old', 1) }
    const later = { current, previous: keptOf('copy', 'new', 1) }
    t.equal(rollbackOf([later, later, first], [])?.id, 'first')
    const otherModes = { current, previous: keptOf('before', 'new', 4, 'open') }
    t.equal(rollbackOf([otherModes, first], [])?.id, 'before')
  },
)

t.test('a rollback skips the twin of a version that a new machine has got', async (t) => {
  const kept = (id, at, stage) => ({ id, at, stage, files: 1 })
  const machines = [
    { current: kept('bad', 2, 'open'), previous: kept('good', 1, 'open') },
    { current: kept('twin', 3) },
  ]
  const contents = new Map(Object.entries({ bad: 'same', twin: 'same' }))
  t.equal(rollbackOf(machines, [], contents).id, 'good')
})
