/** The web server with a certificate. */

import { createPrivateKey } from 'node:crypto'
import { once } from 'node:events'
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { get } from 'node:https'
import { connect } from 'node:net'
import { join } from 'node:path'
import t from 'tap'
import { createNetworkKey } from '../../src/index.ts'
import { Addresses } from '../../web/server/http/addresses.ts'
import { Certificate } from '../../web/server/http/certificate.ts'
import { serveWeb } from '../../web/server/index.ts'
import { makeCertificate, NEEDS_OPENSSL } from '../support/certificates.ts'
import { callCommand, network } from '../support/command.ts'
import { wholeList } from '../support/list-patterns.ts'
import { createNodes } from '../support/nodes.ts'
import { ask, elsewhere, POST, start, TOKEN } from '../support/web-requests.ts'

const BOX = 'DNS:box.test'
const read = (path) => readFileSync(path, 'utf8')

/** Gets the page as box.test, and trusts only `ca`. */
async function statusOf({ port }, ca) {
  const place = { host: '127.0.0.1', port, headers: { host: 'box.test' } }
  const [response] = await once(get({ ...place, ca, agent: false }), 'response')
  return response.resume().statusCode
}

t.test(
  'a certificate lets the page of a sealed network leave loopback',
  NEEDS_OPENSSL,
  async (t) => {
    const [{ lyre }] = await createNodes(t, ['host'], { networkKey: await createNetworkKey() })
    const files = makeCertificate(t.testdir(), 'a', BOX)
    const host = elsewhere(t)
    await t.rejects(serveWeb(lyre, { port: 0, host }), /sealed.*--cert/)
    const server = await serveWeb(lyre, { port: 0, host, ...files })
    t.equal(await statusOf(server, read(files.cert)), 200)
    t.ok(server.code)
  },
)

t.test('a certificate and its key may be saved as UTF-16', NEEDS_OPENSSL, async (t) => {
  const files = makeCertificate(t.testdir(), 'a', BOX)
  const pem = { cert: read(files.cert), key: read(files.certKey) }
  for (const path of Object.values(files)) writeFileSync(path, `\ufeff${read(path)}`, 'utf16le')
  t.same((await Certificate.read(files)).pem, pem)
})

t.test('plain HTTP is led to HTTPS, and can do nothing else', NEEDS_OPENSSL, async (t) => {
  const { server } = await start(t, { ...makeCertificate(t.testdir(), 'a', BOX), token: TOKEN })
  const { headers } = await ask(server, '/?chat', { host: 'box.test:1' })
  t.equal(headers.location, 'https://box.test:1/?chat')
  t.match(await ask(server, '/lyre/post', { 'lyre-token': TOKEN }, POST), { status: 307 })
  t.match(await ask(server, '/', { host: 'other.test' }), { status: 403 })
  const mute = connect(server.port, '127.0.0.1').on('error', () => {})
  await ask(server, '/')
  await server.close()
  await t.resolves(once(mute, 'close'), 'a connection without a handshake ends with the server')
})

t.test(
  'a renewed certificate is used as soon as both files are there',
  NEEDS_OPENSSL,
  async (t) => {
    const folder = t.testdir()
    const [old, renewed] = ['old', 'new'].map((name) => makeCertificate(folder, name, BOX))
    const ca = read(old.cert)
    const warnings = t.capture(process, 'emitWarning')
    const { server } = await start(t, old)
    copyFileSync(renewed.cert, old.cert)
    for (const time of ['once', 'twice']) t.equal(await statusOf(server, ca), 200, time)
    t.match(
      warnings.args().map(String),
      wholeList([/keeps its earlier certificate.*does not belong/]),
    )
    copyFileSync(renewed.certKey, old.certKey)
    t.equal(await statusOf(server, read(renewed.cert)), 200)
  },
)

t.test('wrong files are explained, and no error repeats a key', NEEDS_OPENSSL, async (t) => {
  const folder = t.testdir({ junk: 'junk' })
  const junk = join(folder, 'junk')
  const locked = join(folder, 'locked')
  const { cert, certKey } = makeCertificate(folder, 'a', BOX)
  const key = read(certKey)
  const form = { type: 'pkcs8', format: 'pem', cipher: 'aes-128-cbc', passphrase: 'open' }
  writeFileSync(locked, createPrivateKey(key).export(form))
  const [, line] = key.split('\n')

  const { lyre } = await start(t)
  for (const [options, message] of [
    [{ certKey }, /needs cert/],
    [{ cert }, /no private key.*--cert-key/],
    [{ cert, certKey: junk }, /no private key/],
    [{ cert: junk, certKey }, /no certificate/],
    [{ cert, certKey: `${junk}s` }, /--cert-key.*ENOENT/],
    [{ cert: certKey, certKey: cert }, /swapped/],
    [{ cert, certKey: makeCertificate(folder, 'b', BOX).certKey }, /does not belong/],
    [{ cert, certKey: locked }, /passphrase/],
    [{ cert, certKey: key }, /not its text/],
    [{ cert, certKey: line }, /cannot be read/],
    [makeCertificate(folder, 'c'), /names no host/],
    [makeCertificate(folder, 'd', 'DNS:*.box.test'), /only wildcards.*--alias/],
  ]) {
    const error = await serveWeb(lyre, { port: 0, ...options }).catch((error) => error)
    t.match(error, { name: 'UsageError', message })
    t.notMatch(error.stack, line.slice(-16))
  }
})

t.test('links name a host that the certificate has', NEEDS_OPENSSL, async (t) => {
  const hosts = 'DNS:localhost,IP:0.0.0.0,IP:192.0.2.7,DNS:*.home.test,DNS:box.test,IP:2001:db8::1'
  const certificate = await Certificate.read(makeCertificate(t.testdir(), 'a', hosts))
  const lyre = { endpoint: 'tcp://192.0.2.8:1' }
  for (const [host, aliases, name] of [
    ['127.0.0.1', [], 'localhost'],
    ['192.0.2.7', [], '192.0.2.7'],
    ['2001:db8::1', [], '[2001:db8::1]'],
    ['0.0.0.0', [], 'box.test'],
    ['0.0.0.0', ['other.test', 'pi.home.test'], 'pi.home.test'],
  ]) {
    const addresses = new Addresses({ host, aliases, certificate, lyre })
    t.equal(addresses.linkRoot(host, 1), `https://${name}:1/`)
  }
})

t.test('lyre web takes one file with certificate and key', NEEDS_OPENSSL, async (t) => {
  const { cert, certKey } = makeCertificate(t.testdir(), 'a', BOX)
  writeFileSync(certKey, read(certKey) + read(cert))
  const web = callCommand(t, ['web', '--listen', '0', '--cert', certKey, ...(await network())])
  const url = new URL((await web.next('the network is at')).split(' ').at(-1))
  t.match(url.href, /^https:\/\/box.test:\d+\/#token=/)
  t.equal(await statusOf(url, read(cert)), 200)
})
