/** Runs /lyre.js in Node.js, beside a real server. */

import type { Test } from 'tap'
import { ROOT } from '../../web/client/server-url-and-token.ts'
import type { WebServer } from '../../web/server/index.ts'

/** Gives the client the little that it needs of a browser. */
export function pretendBrowser(t: Test, server: WebServer): void {
  const { fetch } = globalThis
  const added = { location: { hash: '' }, addEventListener() {} }
  Object.assign(globalThis, added)
  t.teardown(() => {
    for (const name of Object.keys(added)) Reflect.deleteProperty(globalThis, name)
  })
  t.capture(globalThis, 'fetch', (url, init) =>
    fetch(url.href.replace(ROOT.href, server.url), init),
  )
}
