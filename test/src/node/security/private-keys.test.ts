import { generateKeyPairSync } from 'node:crypto'
import t from 'tap'
import { createNetworkKey } from '../../../../src/index.ts'
import { formatPublic } from '../../../../src/node/security/network-key.ts'
import { hasPrivateKey, KEY_HEAD_BYTES } from '../../../../src/node/security/private-keys.ts'

const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const PEM = privateKey.export({ type: 'pkcs8', format: 'pem' })
const CERTIFICATE = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n'
const KEY = await createNetworkKey()
const TEXT = KEY.format()
const PACKAGE_FILE = '/app/node_modules/jose/file'

const isFound = (content, path = '/app/file') => hasPrivateKey(Buffer.from(content), path)
const blockOf = (body, kind = 'PRIVATE KEY') =>
  `key:\n-----BEGIN ${kind}-----\n${body}\n-----END ${kind}-----\n`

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
    t.ok(isFound(content, PACKAGE_FILE), form)
  }
})

t.test('a key is found inside a small text, except in a package', async (t) => {
  const pem = blockOf(`${'Ab+/'.repeat(16)}\n+/8=`)
  const json = JSON.stringify({ type: 'service_account', private_key: pem })
  const lines = pem.split('\n')
  const encryption = { cipher: 'aes-128-cbc', passphrase: 'made-up' }

  for (const [form, content] of Object.entries({
    JSON: json,
    'JSON in JSON': JSON.stringify({ account: json }),
    'JSON of PHP': json.replaceAll('/', '\\/'),
    'JSON of Java and .NET': json.replaceAll('=', '\\u003d').replaceAll('+', '\\u002B'),
    OpenVPN: `client\n<ca>\n${CERTIFICATE}</ca>\n<key>\n${PEM}</key>\n`,
    YAML: `key: |\n${PEM.replace(/^/gm, '  ')}`,
    XML: `<tls key="${PEM.replaceAll('\n', '&#xD;&#10;')}"/>`,
    'one line': pem.replaceAll('\n', ' '),
    template: `const key = \`${PEM}\``,
    'sum of strings': lines.map((line) => `'${line}\\n'`).join(' +\n  '),
    comment: lines.map((line) => `// ${line}`).join('\n'),
    encrypted: `shop\n${privateKey.export({ type: 'sec1', format: 'pem', ...encryption })}`,
    PGP: blockOf(`Comment: Ada's key\n\n${'A'.repeat(66)}==\n=AbCd`, 'PGP PRIVATE KEY BLOCK'),
    'from Windows': Buffer.from(`\ufeff${pem.replaceAll('\n', '\r\n')}`, 'utf16le'),
    'after a mention': `It begins with -----BEGIN PRIVATE KEY-----.\n${PEM}`,
    shortest: blockOf('A'.repeat(60)),
  })) {
    t.strictSame([isFound(content), isFound(content, PACKAGE_FILE)], [true, false], form)
  }
})

t.test('certificates, public keys, placeholders and large files are none', async (t) => {
  for (const [form, content] of Object.entries({
    certificate: CERTIFICATE,
    'public PEM': publicKey.export({ type: 'spki', format: 'pem' }),
    'public certificate of CZMQ': formatPublic(KEY),
    manual: `# Keys\n\nA key looks like this:\n\n${TEXT}`,
    short: blockOf('A'.repeat(56)),
    shortened: blockOf(`${'A'.repeat(64)}\n...`),
    placeholder: blockOf('YOUR_KEY_HERE_'.repeat(6)),
    sentence: blockOf('then paste all lines of your key '.repeat(4)),
    large: blockOf('A'.repeat(64)).padEnd(KEY_HEAD_BYTES),
    binary: `\0${blockOf('A'.repeat(64))}`,
    dependencies: '{ "lyre": "^1.0.0" }',
    empty: '',
  })) {
    t.notOk(isFound(content), form)
  }
})
