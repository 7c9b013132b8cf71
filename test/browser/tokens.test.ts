/** The token that a browser remembers. */

import t from 'tap'
import { openSite, shows } from '../support/browser.ts'
import { TOKEN } from '../support/web-requests.ts'

t.test('a wrong link does not erase a token that works', async (t) => {
  const { server, open } = await openSite(t, { token: TOKEN })
  const root = new URL('/', server.url).href
  const wrong = `${root}#token=${'x'.repeat(20)}`
  const opensWithoutLink = async () => shows(await open(root), 'Overview', 'ada')
  await shows(await open(server.url), 'Overview', 'ada')

  await t.test('if the server refuses that link', async (t) => {
    await (await open(wrong)).getByText('This page cannot be opened').waitFor()
    await t.resolves(opensWithoutLink())
  })

  await t.test('if a page only stores the token of that link', async (t) => {
    const page = await open(wrong.replace('#', 'lyre.js#'))
    await page.evaluate("import('/lyre.js').then((client) => client.rememberToken())")
    await t.resolves(opensWithoutLink())
  })
})
