/** Errors repeat arguments, except those that may be secrets. */

import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { inspect } from 'node:util'
import t from 'tap'
import { encodeZ85 } from '../../../protocol/security/certificate.ts'
import { hideOwnSecrets, hideValues } from '../../../src/base/secret-redaction.ts'
import { createLyre, hideSecrets, NetworkError, UsageError } from '../../../src/index.ts'

const HIDDEN = '[hidden: may be a secret]'
const bytesOf = (seed: number) => createHash('sha256').update(String(seed)).digest()
const SECRET = encodeZ85(bytesOf(0))
const FILE = `# A key\ncurve\n    public-key = "${encodeZ85(bytesOf(1))}"\n    secret-key = "${SECRET}"\n`

t.test('keys and tokens are hidden in all encodings', async (t) => {
  const shown = new Set<string>()
  for (let seed = 0; seed < 500; seed++) {
    const bytes = bytesOf(seed)
    const token = bytes.subarray(16).toString('base64url')
    for (const secret of [
      encodeZ85(bytes),
      bytes.toString('base64'),
      bytes.toString('hex'),
      token,
    ]) {
      shown.add(hideSecrets(`cannot use '${secret}', sorry`))
    }
  }
  t.same([...shown], [`cannot use '${HIDDEN}', sorry`])
  const base64 = Buffer.from(FILE).toString('base64')
  t.equal(hideSecrets(base64), HIDDEN)
  t.equal(
    hideSecrets(Buffer.from(FILE.repeat(2)).toString('base64').replace(/.{76}/g, '$&\n')),
    HIDDEN,
  )
})

t.test('a secret that looks like words is hidden if it has a label or is known', async (t) => {
  t.equal(hideSecrets('http://pi/#token=open-sesame-please'), `http://pi/#token=${HIDDEN}`)
  t.equal(hideSecrets('secret-key = "cut"'), `secret-key = "${HIDDEN}"`)
  t.equal(hideSecrets('not open-sesame', ['open-sesame', '']), `not ${HIDDEN}`)
  t.equal(hideSecrets(hideSecrets(FILE)), hideSecrets(FILE), 'a second pass changes nothing')
})

t.test('paths, addresses, uuids and names stay', async (t) => {
  for (const text of [
    '/tmp/lyre-case-Qx3ZkP/config/network.key',
    '/run/secrets/secret-key',
    'C:\\Users\\Ada\\AppData\\Roaming\\lyre\\network.key',
    '/var/folders/zz/zyxvpxvq6csfxvn_n0000000000000/T/Photos/IMG_20240101_123456.JPG',
    '/home/Ada/node_modules/@acme/sensors/logs/00000001-20261218T165907Z.ndjson',
    'tcp://[fe80::a1b2:c3d4:e5f6:1a2b%eth0]:5670',
    '0123456789abcdef0123456789abcdef',
    'startBackgroundLogging limits.peerGroupsTotalMax LYRE_GOSSIP_CONNECT',
  ]) {
    t.equal(hideSecrets(text), text)
  }
})

t.test('a text of many megabytes is no problem', async (t) => {
  t.equal(hideSecrets('a'.repeat(20_000_000)), HIDDEN)
})

t.test('an error has no secret in its message, its stack or its cause', async (t) => {
  for (const Kind of [UsageError, NetworkError]) {
    try {
      readFileSync(SECRET)
    } catch (cause) {
      const error = new Kind(`cannot read ${SECRET}`, { cause })
      t.notOk(inspect(error).includes(SECRET))
      t.match(error, { message: `cannot read ${HIDDEN}`, cause: { code: 'ENOENT', path: HIDDEN } })
    }
  }
})

t.test('no option of a node repeats a key', async (t) => {
  for (const option of ['seeds', 'advertise', 'gossipBind', 'beaconPort', 'mdns', 'networkKey']) {
    for (const given of [SECRET, FILE.replace('public-key', 'damaged')]) {
      const error = t.throws(() => createLyre({ [option]: given }), { name: 'UsageError' })
      t.notOk(inspect(error).includes(SECRET), option)
    }
  }
})

t.test('the secrets of an installed program are hidden by their names, also in JSON', async (t) => {
  hideOwnSecrets({
    LYRE_SECRETS: 'HOOK,PIN',
    HOOK: 'hooks.example/a\\b',
    PIN: '1',
    ROOM: 'kitchen',
  })
  t.teardown(() => hideOwnSecrets({}))
  t.equal(
    hideSecrets('1 kitchen hooks.example/a\\b {"url":"hooks.example/a\\\\b"}'),
    '1 kitchen $HOOK {"url":"$HOOK"}',
  )
})

t.test('a value is also hidden where a URL has escaped it', async (t) => {
  const url = new URL('mqtt://app:Zk3v+Qp9==@broker')
  url.searchParams.set('key', 'Zk3v+Qp9==')
  t.equal(hideValues(url.href, [['KEY', 'Zk3v+Qp9==']]), 'mqtt://app:$KEY@broker?key=$KEY')
})

t.test('a value is hidden after the program has encoded it, also inside a URL', async (t) => {
  for (const value of ['Secr3t!&x', "it's a pä55/word?", '100%+(sure)~']) {
    const encoded = encodeURIComponent(value)
    for (const [text, shown] of [
      [`postgres://app:${encoded}@db`, 'postgres://app:$KEY@db'],
      [new URL(`mqtt://app:${encoded}@broker`).href, 'mqtt://app:$KEY@broker'],
      [new URL(`http://api/${encoded}?key=${encoded}`).href, 'http://api/$KEY?key=$KEY'],
      [String(new URLSearchParams({ key: encoded })), 'key=$KEY'],
      [encodeURI(`http://api/${value}`), 'http://api/$KEY'],
    ] as const) {
      t.equal(hideValues(text, [['KEY', value]]), shown)
    }
  }
  t.equal(hideValues('half \ud800 pair', [['KEY', 'half \ud800 pair']]), '$KEY')
})
