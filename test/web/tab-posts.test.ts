/** How many requests a tab needs. The client runs in Node.js here, beside a real server. */

import t from 'tap'
import { defineService, serve } from '../../src/libraries/services/index.ts'
import { join, use } from '../../web/client/index.ts'
import { serveWeb } from '../../web/server/index.ts'
import { createNodes } from '../support/nodes.ts'
import { pretendBrowser } from '../support/pretended-browser.ts'

t.test('a call takes one post, which also confirms the last result', async (t) => {
  const [{ lyre }] = await createNodes(t, ['host'])
  const service = defineService('lamp')
  serve(lyre, service, { dim: (percent) => percent })
  pretendBrowser(t, await serveWeb(lyre, { port: 0 }))
  const tab = await join()
  t.teardown(() => tab.stop())
  const lamp = use(tab, service)
  await lamp.dim(0)

  const posts = t.capture(globalThis, 'fetch', globalThis.fetch)
  const startedAt = performance.now()
  for (let percent = 1; percent <= 20; percent++) await lamp.dim(percent)
  const heartbeatsMax = Math.ceil((performance.now() - startedAt) / 1_000) + 1
  t.ok(posts.calls.length <= 20 + heartbeatsMax, `${posts.calls.length} posts`)
})
