/** A node on a machine with a key is sealed, unless somebody chooses an open network. */

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import {
  createCollector,
  createLyre,
  createNetworkKey,
  saveNetworkKey,
  startLyre,
  userKeyFile,
} from '../../../../src/index.ts'
import { newFolder } from '../../../support/folders.ts'

const KEY = await createNetworkKey()
const LOCAL = { interface: '127.0.0.1', beacon: false }
const NAMES = [
  'XDG_CONFIG_HOME',
  'LYRE_KEY_FILE',
  'LYRE_OPEN',
  'LYRE_KEY',
  'LYRE_DEV_NETWORK',
  'SUDO_USER',
]

/** Gives the process a new home folder. */
function setUp(t, { hasKey = true, ...variables } = {}) {
  for (const name of NAMES) delete process.env[name]
  Object.assign(process.env, { XDG_CONFIG_HOME: newFolder(t) }, variables)
  if (hasKey) saveNetworkKey(userKeyFile(), KEY)
}

const keyOf = (options) => createLyre(options).headers['X-PUBLICKEY']

async function run(options) {
  const lyre = createLyre(options)
  await lyre.start()
  await lyre.stop()
}

t.test('a node that other machines can reach, or that dials one, uses the saved key', async (t) => {
  setUp(t)
  for (const options of [
    {},
    { interface: '!eth0' },
    { interface: ['127.0.0.1', 'eth0'] },
    { interface: 'l*' },
    { interface: '127.0.0.1/0' },
    { ...LOCAL, gossipBind: 'tcp://*:5679' },
    { ...LOCAL, seeds: ['tcp://192.0.2.1:5679'] },
  ]) {
    t.equal(keyOf(options), KEY.publicKey, JSON.stringify(options))
  }
})

t.test('a node that its options keep on loopback stays open, except under lyre dev', async (t) => {
  setUp(t)
  for (const name of ['127.0.0.1', 'localhost', 'lo', '::1', '127.0.0.0/8', ['lo', '!eth0']])
    t.equal(keyOf({ interface: name }), undefined, String(name))
  t.equal(keyOf({ ...LOCAL, seeds: 'tcp://127.0.0.1:5679', gossipBind: 'inproc://a' }), undefined)

  process.env.LYRE_DEV_NETWORK = JSON.stringify({ beaconPort: 5679, networkKey: userKeyFile() })
  t.equal(keyOf(LOCAL), KEY.publicKey)
})

t.test('an option comes before the variable, and that before the saved key', async (t) => {
  const named = await createNetworkKey()
  setUp(t, { LYRE_KEY_FILE: named.format() })
  t.equal(keyOf({}), named.publicKey)
  t.equal(keyOf({ networkKey: KEY }), KEY.publicKey)
  t.equal(keyOf({ networkKey: false }), undefined)
  process.env.LYRE_OPEN = '1'
  t.equal(keyOf({}), undefined)
})

t.test('only a missing key means an open network', async (t) => {
  setUp(t, { hasKey: false })
  t.equal(keyOf({}), undefined)
  setUp(t, { hasKey: false, LYRE_KEY: 'network.key' })
  t.throws(() => createLyre(), /rename it to LYRE_KEY_FILE/)
  setUp(t)
  writeFileSync(userKeyFile(), 'damaged')
  t.throws(() => createLyre(), /no network key.*networkKey: false/)
})

t.test('a state folder that has run sealed needs a key until it is opened once', async (t) => {
  const options = { ...LOCAL, state: join(newFolder(t), 'state') }
  setUp(t)
  await run({ ...options, networkKey: KEY })
  t.equal(keyOf(options), KEY.publicKey, 'also on loopback')

  setUp(t, { hasKey: false })
  const refusal = /has run in a sealed network.*LYRE_KEY_FILE or in .*network\.key/
  t.throws(() => createLyre(options), refusal)
  t.throws(() => createCollector({ node: options }), refusal)
  await t.rejects(startLyre({ ...options, handleSignals: false }), refusal)

  await run({ ...options, networkKey: false })
  t.equal(keyOf(options), undefined)
})

t.test('a collector finds the key too', async (t) => {
  setUp(t)
  const collector = createCollector({ node: { ...LOCAL, advertise: 'tcp://192.0.2.1:5679' } })
  t.teardown(() => collector.stop())
  await collector.start()
  t.equal(collector.lyre.headers['X-PUBLICKEY'], KEY.publicKey)
})
