/** The folder of a page is served without the token, but not the secrets in it. */

import { linkSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { createNetworkKey } from '../../src/index.ts'
import { SecretFiles } from '../../web/server/http/secret-files.ts'
import { serveWeb } from '../../web/server/index.ts'
import { createNodes } from '../support/nodes.ts'
import { NEEDS_LINKS } from '../support/platform.ts'
import { ask } from '../support/web-requests.ts'

t.test('keys, tokens and state are missing, also through links', NEEDS_LINKS, async (t) => {
  const root = t.testdir({
    app: {
      'index.html': 'panel',
      'cert.pem': '-----BEGIN CERTIFICATE-----\nAAAA\n',
      'logo.png': (await createNetworkKey()).format(),
      link: 'http://pi:5680/#token=abc\n',
      other: { 'lyre-identity.json': '{}', maps: { cards: '4711' } },
      moved: { visits: '4711' },
    },
  })
  const app = join(root, 'app')
  const state = join(root, 'state')
  const [{ lyre }] = await createNodes(t, ['host'], { state })
  mkdirSync(join(state, 'feeds'))
  symlinkSync(join(app, 'moved'), join(state, 'feeds', 'door'))
  symlinkSync(join(app, 'other', 'maps'), join(app, 'short'))
  linkSync(join(state, 'lyre-identity.json'), join(app, 'hard.json'))
  linkSync(join(app, 'index.html'), join(app, 'copy.html'))
  const server = await serveWeb(lyre, { port: 0, app })
  t.teardown(() => server.close())

  for (const name of [
    'logo.png',
    'link',
    'other/maps/cards',
    'short/cards',
    'moved/visits',
    'hard.json',
  ])
    t.match(await ask(server, `/app/${name}`), { status: 404 }, name)
  t.match(await ask(server, '/logo.png'), { status: 404 })
  for (const name of ['', 'cert.pem', 'copy.html'])
    t.match(await ask(server, `/app/${name}`), { status: 200 }, name)

  writeFileSync(join(state, 'index.html'), 'panel')
  await t.rejects(serveWeb(lyre, { port: 0, app: state }), /in the state folder.*of its own/)
})

t.test("the server's own key is secret, however its file begins", async (t) => {
  const keyFile = join(t.testdir({ key: 'The key of the shop:\n' }), 'key')
  t.equal(await new SecretFiles({ keyFile }).reasonOf(keyFile), 'it is a private key')
})
