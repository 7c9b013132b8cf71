/** A key is found wherever and however people store it, and a former key stays ended. */

import { existsSync, readFileSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import {
  createLyre,
  NetworkKey,
  readNetworkKey,
  replaceNetworkKey,
  savedNetworkKey,
  saveNetworkKey,
  UsageError,
} from '../../../../src/index.ts'
import { Membership } from '../../../../src/node/security/membership.ts'
import { drawNetworkKey, formatPublic, succeed } from '../../../../src/node/security/network-key.ts'
import { StateFolder } from '../../../../src/node/state/state-folder.ts'
import { testCiphers } from '../../../support/ciphers.ts'
import { World } from '../../../support/world.ts'

const DAY_MS = 86_400_000
const OLD = drawNetworkKey(testCiphers)
const KEY = succeed(testCiphers, OLD, Date.now() + DAY_MS)
const TEXT = KEY.format()
const [, SECRET] = /secret-key = "(.*)"/.exec(TEXT)

/** Sets variables of this process until the end of the test. */
function setVariables(t, variables) {
  const set = (name, value) => {
    if (value === undefined) delete process.env[name]
    else process.env[name] = value
  }
  for (const [name, value] of Object.entries(variables)) {
    const before = process.env[name]
    t.teardown(() => void set(name, before))
    set(name, value)
  }
}

t.test('the text of a key survives variables, editors and encodings', async (t) => {
  const base64 = Buffer.from(TEXT).toString('base64')
  const wide = Buffer.from(`\ufeff${TEXT}`, 'utf16le')
  const file = join(t.testdir({}), 'key')

  for (const [form, content] of Object.entries({
    'carriage returns': TEXT.replaceAll('\n', '\r'),
    'backslash-n': TEXT.replaceAll('\n', '\\n'),
    'JSON, twice': JSON.stringify(JSON.stringify(TEXT)),
    'JSON for HTML': JSON.stringify(TEXT).replace(
      /[<>&]/g,
      (sign) => `\\u00${sign.charCodeAt(0).toString(16)}`,
    ),
    'one line': TEXT.replace(/\s+/g, ' '),
    'no line feeds': TEXT.replaceAll('\n', ''),
    'no quotes': TEXT.replace(/["\s]+/g, ' '),
    'no indentation': TEXT.replace(/^ +/gm, ''),
    'indented in YAML': TEXT.replace(/^/gm, '  '),
    'curled quotes': TEXT.replace(/"(.*)"/g, '“$1”').replaceAll(' ', '\u00a0'),
    comments: TEXT.replace(/(secret-key.*)/, '$1 # for "lab"\n#   secret-key = "x"'),
    base64,
    'base64 in lines': base64.replace(/.{76}/g, '$&\n'),
    'base64 of UTF-16': wide.toString('base64url'),
    'byte-order mark': `\ufeff${TEXT}`,
    'UTF-16': wide,
    'UTF-16, big-endian': Buffer.from(wide).swap16(),
  })) {
    t.equal(NetworkKey.parse(content).format(), TEXT, form)
    writeFileSync(file, content)
    t.equal(readNetworkKey(file).format(), TEXT, `${form}, in a file`)
    if (typeof content === 'string')
      t.equal(createLyre({ networkKey: content }).headers['X-PUBLICKEY'], KEY.publicKey)
  }
  t.throws(() => NetworkKey.parse(Buffer.from(TEXT, 'utf16le')), /save it as UTF-8/)
})

t.test('half a key and a damaged one are refused with their reason', async (t) => {
  const cut = TEXT.replace(SECRET, SECRET.slice(5))
  t.throws(() => createLyre({ networkKey: cut }), /damaged.*base64/)
  t.throws(
    () => createLyre({ networkKey: 'rq:rM>}U?@Lns47E1%kR.o@n%FcmmsL/@{H8]yf7' }),
    /half of a key/,
  )
  t.throws(() => NetworkKey.parse(undefined), { name: 'UsageError' })
})

t.test('a key never becomes the name of a file, and a file may be called secret-key', async (t) => {
  const refusal = /has to be a path, but looks like a key$/
  t.throws(() => saveNetworkKey(TEXT, KEY), refusal)
  t.throws(() => readNetworkKey(TEXT), refusal)
  t.throws(() => createLyre({ state: TEXT }), refusal)
  const networkKey = join(t.testdir({ 'secret-key': TEXT }), 'secret-key')
  t.equal(createLyre({ networkKey }).headers['X-PUBLICKEY'], KEY.publicKey)
})

t.test("CZMQ's pair of files is read and replaced as a pair", async (t) => {
  const file = join(t.testdir({ cert: formatPublic(OLD), cert_secret: OLD.format() }), 'cert')
  t.equal(readNetworkKey(file).format(), OLD.format())
  for (const [path, key] of [
    [file, KEY],
    [`${file}_secret`, OLD],
  ]) {
    saveNetworkKey(path, key)
    t.equal(readFileSync(`${file}_secret`, 'utf8'), key.format())
    t.equal(readFileSync(file, 'utf8'), formatPublic(key))
  }
})

t.test('a program finds the key as the command does, or fails', async (t) => {
  const home = t.testdir({})
  const none = { XDG_CONFIG_HOME: undefined, APPDATA: undefined, LYRE_KEY_FILE: undefined }
  setVariables(t, { ...none, HOME: home, USERPROFILE: home })
  t.throws(savedNetworkKey, /there is no network key in .*lyre secure/)
  saveNetworkKey('~/.config/lyre/network.key', KEY)
  t.ok(existsSync(join(home, '.config/lyre/network.key')), 'the tilde is the home folder')
  t.equal(savedNetworkKey().format(), TEXT)
  process.env.LYRE_KEY_FILE = OLD.format()
  t.equal(savedNetworkKey().format(), OLD.format())
})

t.test('a key that ends at once leaves no trace in its successor', async (t) => {
  t.notMatch((await replaceNetworkKey(KEY, { acceptFormerMs: 0 })).format(), 'former')
})

t.test('a file that was written after the end of its former key loses that key', async (t) => {
  const file = join(t.testdir({ key: TEXT }), 'key')
  const later = new Date(Date.now() + 2 * DAY_MS)
  utimesSync(file, later, later)
  t.notMatch(readNetworkKey(file).format(), 'former')
  t.notMatch(readFileSync(file, 'utf8'), 'former')
})

/** A machine with a key file whose former key ends after a day. */
function machine() {
  const world = new World()
  const host = world.host()
  const key = succeed(testCiphers, OLD, host.clock.wall() + DAY_MS)
  world.disk.writeFile('./key', key.format())
  const start = async (networkKey, state) => {
    const membership = new Membership(host, networkKey, state)
    await membership.prepare()
    return membership
  }
  return { world, host, key, start }
}

t.test('a clock that goes back does not revive a former key', async (t) => {
  for (const savedIn of ['the key file', 'the state folder']) {
    const { world, host, key, start } = machine()
    const fresh = { id: 'a'.repeat(32), uuid: 'b'.repeat(32) }
    const state = () => new StateFolder(host.storage, { path: '/state', remember: false, fresh })
    const boot = () => (savedIn === 'the key file' ? start('key') : start(key.format(), state()))
    const running = await boot()
    t.ok(running.accepts(OLD.publicKey))
    world.wallAheadMs = DAY_MS
    running.handleTimeout()
    world.wallAheadMs = 0
    t.notOk(running.accepts(OLD.publicKey), 'in the running node')
    const next = await boot()
    t.strictSame([next.accepts(OLD.publicKey), next.accepts(key.publicKey)], [false, true], savedIn)
  }
})

t.test('a former key ends in time although the clock is behind and the disk is full', async (t) => {
  const { world, start } = machine()
  world.wallAheadMs = -365 * DAY_MS
  world.storageError = new UsageError('no space left')
  const running = await start('key')
  await world.advance(7 * DAY_MS)
  t.notOk(running.accepts(OLD.publicKey))
})

t.test('the end of a former key does not overwrite a newer key file', async (t) => {
  const { world, start } = machine()
  const running = await start('key')
  world.disk.writeFile('./key', TEXT)
  world.wallAheadMs = DAY_MS
  running.handleTimeout()
  t.equal(world.disk.readFile('./key', 'utf8'), TEXT)
})
