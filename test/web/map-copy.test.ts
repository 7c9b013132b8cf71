/** The copy of a map in a browser, beside a scripted server. */

import t from 'tap'
import { MapCopy } from '../../web/client/map-replica.ts'

t.test('after a restart of the server, keys go only when it has the whole map', async (t) => {
  const changes = []
  let reply = {}
  const copy = new MapCopy('doors', {
    request: async () => reply,
    change: ({ key, value }) => changes.push([key, value]),
    answered() {},
  })
  const answer = (opening, isCaughtUp, keys) => {
    const entries = keys.map((key) => ({ key, value: 1, writer: 'ada', writtenAt: 1 }))
    reply = { cursor: { opening, count: keys.length }, entries, status: { isCaughtUp } }
    return copy.update()
  }
  await answer('first', true, ['kept', 'deleted'])
  changes.length = 0
  await answer('second', false, [])
  t.same(copy.keys(), ['deleted', 'kept'])
  await answer('second', true, ['kept'])
  t.same(changes, [['deleted', undefined]])
})

t.test('a tab hears only of conflicts about keys that it has written', async (t) => {
  const failure = { code: 'conflict', message: 'limit has lost', keys: ['limit'] }
  const copy = new MapCopy('doors', {
    request: async (command) => ('mapSynced' in command ? { failure } : undefined),
    change() {},
    answered() {},
  })
  await copy.change({ mapDelete: 'doors', key: 'card/9' })
  await t.resolves(copy.change({ mapSynced: 'doors' }))
  await copy.change({ mapDelete: 'doors', key: 'limit' })
  await t.rejects(copy.change({ mapSynced: 'doors' }), { reason: 'conflict' })
})
