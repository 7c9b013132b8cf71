/** What the client needs when it is in a user's bundle, and does not come from its server. */

import t from 'tap'
import { defineService, join, use } from '../../web/client/index.ts'
import { findRoot } from '../../web/client/server-url-and-token.ts'
import { checkServerVersion } from '../../web/client/server-version.ts'
import { SERVED_VERSIONS, TAB_VERSION } from '../../web/shared/tab-protocol.ts'
import { wholeList } from '../support/list-patterns.ts'

t.test('a page finds its server above app/, or else at the root of its site', async (t) => {
  for (const [page, root] of [
    ['/app/#token=a', '/'],
    ['/house/app/rooms/a.html?b', '/house/'],
    ['/app/app/', '/app/'],
    ['/rooms/myapp/a', '/'],
  ]) {
    t.equal(findRoot('', `http://127.0.0.1${page}`).href, `http://127.0.0.1${root}`)
  }
})

t.test('a page says which side to upgrade', async (t) => {
  const warnings = t.capture(console, 'warn')
  t.equal(checkServerVersion(SERVED_VERSIONS), undefined)
  t.equal(checkServerVersion(`0-${TAB_VERSION + 1}`), undefined)
  t.match(checkServerVersion(`${TAB_VERSION + 1}-${TAB_VERSION + 1}`), /in the page's project/)
  t.same(warnings.args(), [])

  t.equal(checkServerVersion('yes'), undefined)
  t.match(warnings.args(), wholeList([[/upgrade lyre on the server/]]))
  checkServerVersion('yes')
  t.same(warnings.args(), [])
})

t.test('on a server, the client names the remedy', async (t) => {
  await t.rejects(join(), { name: 'UsageError', message: /useEffect/ })
  t.throws(() => use({}, defineService('lamp')), { message: /result of await join/ })
})
