/** Event streams that would keep a forwarding site from shutting down. */

import t from 'tap'
import { Tabs } from '../../web/server/tabs/tabs.ts'
import { ask, POST, start, TOKEN } from '../support/web-requests.ts'

t.test('a stream counts as unused only when its tabs have stopped posting', async (t) => {
  let beat = () => {}
  const schedule = (_ms: number, callback: () => void) => {
    beat = callback
  }
  const tabs = new Tabs({ clock: { now: () => 0, uptime: () => 0, schedule }, peersMax: 0 })
  const events: string[] = []
  const handleUnused = t.captureFn(() => {})
  tabs.addStream((event) => events.push(event), undefined, handleUnused)
  const { stream } = JSON.parse(events[0].slice('data:'.length))

  for (let count = 0; count < 20; count++) {
    beat()
    tabs.handlePost({ tab: 'a', isNew: true, stream, attempt: 1, seen: 0, first: 1, commands: [] })
  }
  t.equal(handleUnused.calls.length, 0)

  for (let count = 0; count < 8; count++) beat()
  t.equal(handleUnused.calls.length, 1)
})

t.test('posts keep no connection to a forwarding site alive', async (t) => {
  const { server } = await start(t, { token: TOKEN })
  const post = (headers: object) =>
    ask(server, '/lyre/post', { 'lyre-token': TOKEN, connection: 'keep-alive', ...headers }, POST)
  t.equal((await post({})).headers.connection, 'keep-alive')
  t.equal((await post({ 'x-forwarded-host': 'localhost:3000' })).headers.connection, 'close')
})
