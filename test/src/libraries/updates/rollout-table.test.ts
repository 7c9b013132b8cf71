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
