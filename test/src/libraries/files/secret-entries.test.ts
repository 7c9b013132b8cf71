/** A folder's secrets are handed out only if its user asks for that. */

import t from 'tap'
import { createNetworkKey } from '../../../../src/index.ts'
import { deploy, publish } from '../../../../src/libraries/files/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { startNodes } from '../../../support/simulation.ts'

const PEM = '-----BEGIN PRIVATE KEY-----\nAAAA\n'
const SECRETS = { '.env': 'A=1', 'a/.env.local': '', '.git/config': '', 'a/.npmrc': '', tls: PEM }
const HARMLESS = {
  'main.js': `const sample = \`${PEM}\``,
  '.env.example': 'A=',
  '.gitignore': '',
  'cert.pem': '-----BEGIN CERTIFICATE-----\nAAAA\n',
  'python/.env/pyvenv.cfg': '',
}
const NAMED =
  /app\/\.env, app\/\.git, app\/a\/\.env\.local, app\/a\/\.npmrc, app\/tls \(a private key\)\./

async function start(t, files, options = {}) {
  const { simulation, nodes } = await startNodes(t, { name: 'ada', lonelyAfterMs: 0, ...options })
  const [ada] = nodes
  const disk = simulation.disk(ada)
  for (const [name, text] of Object.entries(files)) disk.writeFile(`/app/${name}`, text)
  const share = (paths, options) => simulation.runUntil(publish(ada, 'G', paths, options))
  return { simulation, ada, disk, share }
}

t.test('a folder with secrets is refused, with their names and both remedies', async (t) => {
  const { share } = await start(t, { ...SECRETS, ...HARMLESS })
  await t.rejects(share(['/app']), { name: 'UsageError', message: NAMED })
  await t.rejects(
    share(['/app'], { allowSecrets: 'false' }),
    /--allow-secrets.*--exclude.*--delete/,
  )
  t.equal((await share(['/app'], { allowSecrets: true })).files, 10)
  const exclude = ['/.env', '.env.local', '.git', '.npmrc', 'tls']
  t.equal((await share(['/app'], { exclude })).files, 5)
})

t.test('a key inside a text is a secret, except in a package', async (t) => {
  const json = JSON.stringify({ key: `${PEM}${'A'.repeat(64)}\n-----END PRIVATE KEY-----` })
  const { share } = await start(t, { 'account.json': json, 'node_modules/a/sample.json': json })
  await t.rejects(share(['/app']), /secrets: app\/account\.json \(a private key\)\. /)
})

t.test('a file that is named is meant', async (t) => {
  const { share } = await start(t, { '.env': 'A=1', tls: PEM, main: '' })
  t.equal((await share(['/app/.env', '/app/tls'])).files, 2)
  await t.rejects(share(['/app', '/app/.env']), /secrets: app\/tls \(/)
})

t.test('a secret that appears holds the offer at its last version until it is gone', async (t) => {
  const { simulation, ada, disk, share } = await start(t, { main: '1', notes: '' })
  ada.on('warning', () => {})
  const running = await share(['/app'])
  const { id } = running

  disk.writeFile('/app/notes', PEM)
  await simulation.run(120_000)
  t.equal(running.id, id)
  t.match(ada.problems(), wholeList([{ code: 'offer-outdated', text: /last version.*app\/notes/ }]))

  disk.writeFile('/app/notes', 'harmless')
  await simulation.run(10_000)
  t.not(running.id, id)
  t.same(ada.problems(), [])
})

t.test('a deploy refuses secrets only in an open network', async (t) => {
  const empty = { name: 'TimeoutError' }
  for (const [node, options, outcome] of [
    [{}, {}, { message: NAMED }],
    [{}, { allowSecrets: true }, empty],
    [{ networkKey: await createNetworkKey() }, {}, empty],
  ]) {
    const { simulation, ada } = await start(t, SECRETS, node)
    const deploying = deploy(ada, 'G', '/app', { waitMs: 1_000, ...options })
    await t.rejects(simulation.runUntil(deploying), outcome)
  }
})
