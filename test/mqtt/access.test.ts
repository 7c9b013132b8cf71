/** Passwords, certificates and ACLs of a real mosquitto, and brokers that a bridge cannot use. */

import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { type AddressInfo, createServer, type Server } from 'node:net'
import t, { type Test } from 'tap'
import { use } from '../../src/libraries/services/index.ts'
import { ended } from '../support/command.ts'
import { createCertificates, startBroker } from './mosquitto.ts'
import { createSite, LAMP, sees, serveLamp, warned } from './site.ts'

const PASSWORD = 'p@ss/w#rd: 100%'
const USERS = { house: PASSWORD, barn: PASSWORD, homeassistant: PASSWORD }
const LOGIN = { LYRE_MQTT_PASSWORD: PASSWORD }
const clientFlags = ['-u', 'homeassistant', '-P', PASSWORD]

t.jobs = 4

/** @returns the URL of a server that stands in for a broker. */
async function listen(t: Test, server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => void server.close())
  return `mqtt://127.0.0.1:${(server.address() as AddressInfo).port}`
}

t.test('a password comes from its variable or the URL, and is in no output', async (t) => {
  const broker = await startBroker(t, { users: USERS })
  const house = await createSite(t)
  const urlWith = (password: string) => broker.url.replace('//', `//house:${password}@`)
  for (const [url, flags, variables] of [
    [broker.url, '--user house --json', { LYRE_MQTT_PASSWORD: 'hunter2' }],
    [urlWith('hunter2'), '', {}],
    [urlWith('hunter2'), '--forget kitchen', {}],
  ] as const) {
    const { code, text, errors } = await ended(house.bridge(url, flags, variables))
    t.equal(code, 1)
    t.match(errors, /password/)
    t.notMatch(text + errors, 'hunter2')
  }
  for (const [url, flags, variables] of [
    [broker.url, '--user house', LOGIN],
    [urlWith(encodeURIComponent(PASSWORD)), '', {}],
  ] as const) {
    const bridge = house.bridge(url, flags, variables)
    await bridge.next('is connected')
    bridge.process.kill('SIGINT')
    const { text, errors } = await ended(bridge)
    t.notMatch(text + errors, /p(@|%40)ss/)
  }
})

t.test('TLS works with a CA of your own and a client certificate', async (t) => {
  const folder = t.testdir()
  await createCertificates(folder)
  const [ca, cert, key] = ['ca.crt', 'client.crt', 'client.key'].map((name) => `${folder}/${name}`)
  const own = [`certfile ${folder}/broker.crt`, `keyfile ${folder}/broker.key`]
  const broker = await startBroker(t, {
    lines: [`cafile ${ca}`, ...own, 'require_certificate true'],
    clientFlags: ['--cafile', ca, '--cert', cert, '--key', key],
  })

  const house = await createSite(t)
  const url = broker.url.replace('mqtt:', 'mqtts:')
  const client = `--cert ${cert} --cert-key ${key}`

  for (const [given, flags, message] of [
    [url, client, /certificate.*--ca/],
    [url, `--ca ${ca}`, /certificate required/],
    [url.replace('127.0.0.1', 'localhost'), `--ca ${ca} ${client}`, /localhost/],
    [url, `--ca ${ca} ${client} --server-name other.test`, /other\.test/],
    [url, `--ca ${ca} --cert ${cert} --cert-key ${folder}/ca.key`, /key/],
  ] as const) {
    t.match(await ended(house.bridge(given, flags)), { code: /^[12]$/, errors: message }, flags)
  }

  await house.node('kitchen', { temperature: 21.5 })
  const named = url.replace('127.0.0.1', 'localhost')
  house.bridge(named, `--ca ${ca} ${client} --server-name broker.test --value *`)
  await (await broker.subscribe('#')).has('lyre/house/node/kitchen/value/temperature', '21.5')
})

t.test('DEBUG=* prints no password', async (t) => {
  const broker = await startBroker(t, { users: USERS })
  const house = await createSite(t)
  const bridge = house.bridgeProcess(broker.url, '--user house', { ...LOGIN, DEBUG: '*' })
  await bridge.next('is connected')
  t.match(bridge.errors, 'mqtt-packet')
  t.notMatch(bridge.errors, /p@ss|70 40 73 73/)
})

t.test(
  'an ACL pattern lets the visits of a bridge pass, such as its trial of a size',
  async (t) => {
    const acl = 'pattern readwrite lyre/%u/#\n'
    const lines = ['message_size_limit 2048']
    const broker = await startBroker(t, { acl, lines, clientFlags: ['-u', 'house'] })
    const house = await createSite(t)
    const kitchen = await house.node('kitchen', { report: 'x'.repeat(3_000), door: 'open' })
    const all = await broker.subscribe('lyre/house/#')
    await warned(house.bridge(broker.url, '--user house --value *'), /report is too large.* 2048/)
    await all.has('lyre/house/node/kitchen/value/door', '"open"')
    await kitchen.lyre.stop()
    await all.has('lyre/house/node/kitchen/status', 'offline')
    t.has(await ended(house.bridge(broker.url, '--user house --forget kitchen')), { code: 0 })
    t.notOk(all.texts('lyre/house/status').includes('offline'))
  },
)

t.test('a refused topic is named, and the other topics go on', async (t) => {
  const allowed = 'topic readwrite lyre/#\ntopic deny lyre/house/node/+/value/secret\n'
  const broker = await startBroker(t, { acl: allowed })
  const house = await createSite(t)
  const { lyre } = await house.node('kitchen', { secret: 1 })
  await warned(house.bridge(broker.url, '--value *'), /refuse.*value\/secret.*authorized/i)
  lyre.set('door', 'open')
  await (await broker.subscribe('lyre/#')).has('lyre/house/node/kitchen/value/door', '"open"')
})

t.test('the ACLs of the guide allow what two sites and Home Assistant need', async (t) => {
  const page = readFileSync(new URL('../../docs/guide/mqtt.md', import.meta.url), 'utf8')
  const [, acl = ''] = /```\n(# \/etc\/mosquitto\/acl\n.*?)```/s.exec(page) ?? []
  const broker = await startBroker(t, { users: USERS, acl, clientFlags })

  const house = await createSite(t)
  const barn = await createSite(t, 'barn')
  const display = await house.node('display')
  const calls = serveLamp((await barn.node('door', { on: false })).lyre)
  const all = await broker.subscribe('#')

  const flags = '--value on --call lamp.set --group CHAT --home-assistant'
  const bridges = [
    house.bridge(broker.url, `${flags} --user house --link barn --device tele/+/SENSOR`, LOGIN),
    barn.bridge(broker.url, `${flags} --user barn`, LOGIN),
  ]

  await sees(display, 'barn/door', 'on', false)
  const remote = use(display.lyre, { ...LAMP, name: 'barn/lamp' }, { findMs: 60_000 })
  t.equal(await remote.set(true), 'door is on')
  await sees(display, 'barn/door', 'on', true)
  await all.next('a discovery message', ({ topic }) => topic.endsWith('/config'))

  await broker.publish('lyre/barn/node/door/status', 'forged')
  await broker.publish('lyre/barn/node/door/call/lamp/set', '[false]')
  await sees(display, 'barn/door', 'on', false)
  t.same(calls, [true, false])
  t.notOk(all.items.some(({ text }) => text === 'forged'))
  for (const { errors } of bridges) t.notMatch(errors, /refuse/)
})

t.test('a broker without MQTT 5 is named as the cause', async (t) => {
  // mosquitto cannot be told to refuse MQTT 5. This is the answer that MQTT 3.1.1 prescribes, in
  // its section 3.1.2.2.
  const server = createServer((socket) => {
    socket.on('error', () => {}).once('data', () => socket.end(Uint8Array.of(0x20, 2, 0, 1)))
  })
  const url = await listen(t, server)
  t.match(await ended((await createSite(t)).bridge(url)), { code: 1, errors: /MQTT 5/ })
})

t.test('Ctrl-C ends with 0 while the broker does not answer', async (t) => {
  const server = createServer((socket) => socket.on('error', () => {}).resume())
  const asked = once(server, 'connection')
  const bridge = (await createSite(t)).bridge(await listen(t, server))
  await asked
  bridge.process.kill('SIGINT')
  t.equal(await bridge.exited, 0)
})
