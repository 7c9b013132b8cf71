/** `lyre services` and `lyre call`. */

import t from 'tap'
import { z } from 'zod'
import type { Lyre } from '../../../src/index.ts'
import { defineService, serve } from '../../../src/libraries/services/index.ts'
import { lyre } from '../../support/command.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { startNodes } from '../../support/simulation.ts'

interface Lamp {
  set(on: unknown, name: unknown): unknown
  level(): AsyncIterable<number>
  photo(): Uint8Array
  reset(): void
}

t.test('services lists them, and call calls them', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  const [ada, bob] = nodes as [Lyre, Lyre]

  const none = await lyre(['services'], { simulation })
  t.match(none, { code: 0, text: '', errors: /none of 2 peers serves anything/ })

  for (const node of [ada, bob]) {
    serve(node, defineService<Lamp>('desk.lamp'), {
      set: (on, name) => ({ on, name, by: node.name }),
      async *level() {
        yield* [1, 2]
      },
      photo: () => Uint8Array.of(1, 2, 3),
      reset() {},
    })
  }

  const list = await lyre(['services'], { simulation })
  t.match(
    list.text,
    /^NAME +UUID +SERVICES +METHODS\nada +\w{32} +desk\.lamp +level, photo, reset, set\nbob +/,
  )

  const json = await lyre(['services', '--json'], { simulation })
  t.match(JSON.parse(json.text), {
    reply: 'services',
    servers: wholeList([
      {
        uuid: ada.uuid,
        name: 'ada',
        services: wholeList(['desk.lamp']),
        methods: { 'desk.lamp': wholeList(['level', 'photo', 'reset', 'set']) },
      },
      { name: 'bob' },
    ]),
  })

  const call = (...args: string[]) => lyre(['call', ...args], { simulation })
  const set = await call('desk.lamp.set', 'true', 'a text', '--peer', 'bob')
  t.same([set.code, set.text, set.errors], [0, '{"on":true,"name":"a text","by":"bob"}', ''])
  t.same((await call('desk.lamp.level')).lines, ['1', '2'])
  t.same((await call('desk.lamp.reset')).lines, [])

  const photo = await call('desk.lamp.photo', '--json', '--peer', 'ada')
  t.same(JSON.parse(photo.text), {
    reply: 'value',
    value: { base64: 'AQID' },
    uuid: ada.uuid,
    name: 'ada',
  })

  t.match(await call('desk.lamp.glow'), { code: 1, errors: /desk\.lamp has no method glow/ })
  t.match(await call('desk.lamp.then'), { code: 1, errors: /has no method then/ })
  t.match(await call('fan.stop'), { code: 1, errors: /no peer serves fan\.stop/ })
  t.match(await call('fan.stop', '--peer', 'eve'), { code: 1, errors: /eve is not here/ })
  t.match(await call('fan'), { code: 2, errors: /such as lamp\.set/ })
})

t.test('call warns of almost JSON, and reads arguments from a file', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' })
  serve(nodes[0], defineService('echo'), { all: (...args) => args })
  const call = (args, input = '') => lyre(['call', 'echo.all', ...args], { simulation, input })
  t.match(await call(['1', '{copies:2}']), {
    code: 0,
    text: '[1,"{copies:2}"]',
    errors: /argument 2 is not JSON/,
  })
  t.match(await call(['[9007199254740993]']), { code: 2, text: /^$/, errors: /would become/ })
  const json = '[{"copies":2},{"base64":"AQ=="}]'
  t.match(await call(['--args', '-'], Buffer.from(`\ufeff${json}\r\n`, 'utf16le')), { text: json })
  t.match(await call(['--args', '-'], '\ufeff{}'), { code: 2, errors: /have to be an array/ })
  t.match(await call(['--args', '-', '1']), { code: 2, errors: /either/ })
})

t.test('call prints results that JSON cannot hold', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' })
  serve(nodes[0], defineService('sim'), { read: () => ({ id: 2n ** 64n, tags: new Set(['a']) }) })
  const json = '{"id":18446744073709551616,"tags":["a"]}'
  t.equal((await lyre(['call', 'sim.read'], { simulation })).text, json)
  const { text } = await lyre(['call', 'sim.read', '--json'], { simulation })
  t.equal(text, `{"reply":"value","value":${json},"uuid":"${nodes[0]?.uuid}","name":"ada"}`)
})

t.test('call gives advice about the network only if it has reached no server', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' })
  serve(nodes[0], defineService('lamp'), {
    dim: () => Promise.reject(new Error('too bright')),
    hang: () => new Promise(() => {}),
  })
  // The hub does not exist, so the node has advice to give.
  const flags = ['--gossip-connect', 'tcp://127.0.0.1:9', '--timeout', '20s']
  const call = (words: string) => lyre(['call', ...words.split(' '), ...flags], { simulation })
  t.match(await call('fan.stop'), { code: 1, errors: 'check that the hub runs' })
  for (const words of ['lamp.dim', 'lamp.dim --all', 'lamp.hang', 'fan.stop --peer ada']) {
    t.match(await call(words), { code: 1, errors: /^(lyre: .*\n)+$/ }, words)
  }
})

t.test('call passes digits as a string if that is described, and else says how to', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' })
  const safe = defineService('safe', {
    label: { arguments: z.tuple([z.string(), z.number(), z.string().nullable()]) },
    open: { arguments: z.array(z.string()) },
  })
  serve(nodes[0], safe, { label: (...args) => args, open() {} })
  t.has(await lyre(['call', 'safe.label', '1.50', '1.50', 'null'], { simulation }), {
    text: '["1.50",1.5,null]',
  })
  t.match(await lyre(['call', 'safe.open', '1234'], { simulation }), {
    code: 1,
    errors: `'"1234"'`,
  })
})
