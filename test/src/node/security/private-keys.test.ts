import { generateKeyPairSync } from 'node:crypto'
import t from 'tap'
import { createNetworkKey } from '../../../../src/index.ts'
import { formatPublic } from '../../../../src/node/security/network-key.ts'
import { beginsAsPrivateKey } from '../../../../src/node/security/private-keys.ts'

const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const PEM = privateKey.export({ type: 'pkcs8', format: 'pem' })
const CERTIFICATE = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n'
const KEY = await createNetworkKey()
const TEXT = KEY.format()

t.test('private keys of PEM, CZMQ and Lyre are recognized as people save them', async (t) => {
  for (const [form, content] of Object.entries({
    PKCS8: PEM,
    SEC1: privateKey.export({ type: 'sec1', format: 'pem' }),
    SSH: '-----BEGIN OPENSSH PRIVATE KEY-----\nAAAA\n',
    'after its certificate': CERTIFICATE + PEM,
    'after a long chain': CERTIFICATE.repeat(200) + PEM,
    'from PKCS #12': `Bag Attributes\n  localKeyID: 01\n${PEM}`,
    'from Windows': Buffer.from(`\ufeff\r\n${PEM.replaceAll('\n', '\r\n')}`, 'utf16le'),
    'network key': TEXT,
    'without comments': TEXT.replace(/^#.*\n/gm, ''),
    'in one line': JSON.stringify(TEXT),
    base64: Buffer.from(TEXT).toString('base64'),
    device: '{\n  "lyre": "device",\n  "secretKey": "00"\n}',
    invitation: '{"lyre":"invitation","code":"00"}',
  })) {
    t.ok(beginsAsPrivateKey(Buffer.from(content)), form)
  }
})

t.test('certificates, public keys and texts that quote a key are none', async (t) => {
  for (const [form, content] of Object.entries({
    certificate: CERTIFICATE,
    'public PEM': publicKey.export({ type: 'spki', format: 'pem' }),
    'public certificate of CZMQ': formatPublic(KEY),
    program: `const sample = \`\n${PEM}\``,
    manual: `# Keys\n\nA key looks like this:\n\n${TEXT}\n${PEM}`,
    dependencies: '{ "lyre": "^1.0.0" }',
    empty: '',
  })) {
    t.notOk(beginsAsPrivateKey(Buffer.from(content)), form)
  }
})
