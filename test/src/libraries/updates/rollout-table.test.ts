/** What a rollout says about its machines. */

import t from 'tap'
import { RolloutTable } from '../../../../src/libraries/updates/deploy/rollout-table.ts'

t.test('a disk that fills during the fetch is named until it has room again', async (t) => {
  const table = new RolloutTable({ id: 'new', mark: 'mark', name: 'app', batch: 1 })
  const peer = { uuid: 'A', name: 'pi', endpoint: 'tcp://127.0.0.1:1' }
  const value = { name: 'app', answer: { mark: 'mark', state: 'fetching' } }
  const reasons = [true, false].map((isDiskFull) => {
    table.update([{ peer, key: 'key', value }], [{ peer, progress: 0, isDiskFull }])
    return table.machines[0].reason
  })
  t.strictSame(reasons, ['its disk is full', undefined])
})

t.test('one copy of each program tries a version before its other copies', async (t) => {
  const programs = { a: ['fan'], b: ['fan'], c: ['pump'], d: ['pump', 'fan'], e: ['door'] }
  const programsOf = ({ name }) => programs[name]
  const table = new RolloutTable({ id: 'new', mark: 'mark', name: 'app', batch: 5, programsOf })
  const done: string[] = []
  const nextBatch = () => {
    const records = Object.keys(programs).map((name) => ({
      peer: { uuid: name, name, endpoint: 'tcp://127.0.0.1:1' },
      key: 'key',
      value: {
        name: 'app',
        hasCheck: true,
        hasTrial: true,
        answer: { mark: 'mark', state: done.includes(name) ? 'done' : 'waiting' },
      },
    }))
    table.update(records, [])
    table.advance(new Set())
    done.push(...table.turn)
    return table.turn.join('')
  }
  t.same([nextBatch(), nextBatch(), nextBatch()], ['a', 'bce', 'd'])
})

t.test('a rank replaces only the order by name, and adds no wait', async (t) => {
  const batchesOf = ({ broken = '', checked = 'abcd', keeper = '' }) => {
    const rankOf = ({ name }) => ('cd'.includes(name) ? 1 : 2)
    const table = new RolloutTable({ id: 'new', mark: 'mark', name: 'app', batch: 2, rankOf })
    const batches: string[] = []
    const recordOf = (name) => ({
      peer: { uuid: name, name, endpoint: 'tcp://127.0.0.1:1' },
      key: 'key',
      value: {
        name: 'app',
        hasCheck: checked.includes(name),
        hasTrial: true,
        previous: { id: name === keeper ? 'new' : 'old' },
        answer: { mark: 'mark', state: batches.join().includes(name) ? 'done' : 'waiting' },
      },
    })

    while (batches.length < 3) {
      table.update([...'abcd'].map(recordOf), [])
      table.advance(new Set(broken))
      batches.push(table.turn.join(''))
    }
    return batches.join(' ')
  }
  t.equal(batchesOf({}), 'c ad b')
  t.equal(batchesOf({ broken: 'c' }), 'd ab c')
  t.equal(batchesOf({ checked: 'b' }), 'b cd a')
  t.equal(batchesOf({ keeper: 'b' }), 'b cd a')
})
