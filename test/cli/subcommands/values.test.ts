/** `lyre values`, `lyre set`, and live values in `lyre pipe` and `lyre watch`. */

import t from 'tap'
import type { Lyre } from '../../../src/index.ts'
import { callCommand, lyre, network } from '../../support/command.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { freePort } from '../../support/nodes.ts'
import { startNodes } from '../../support/simulation.ts'

t.test('values lists what the peers say about themselves', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  const [ada, bob] = nodes as [Lyre, Lyre]
  ada.set('temperature', 21.5)
  ada.set('picture', Uint8Array.of(1, 2, 3))
  ada.set('door', 'op\x1ben', { group: 'HOUSE' })
  bob.set('temperature', { inside: 20 })

  const all = await lyre(['values'], { simulation })
  t.same([all.code, all.errors], [0, ''])
  t.match(all.lines[0], /^NAME +KEY +VALUE +AGE$/)
  t.match(all.text, /\nada +temperature +21\.5 +\d s\n/)
  t.match(all.text, /\nada +picture +3 bytes +/)
  t.match(all.text, /\nbob +temperature +{"inside":20} +/)
  t.equal(all.lines.length, 4)

  const door = await lyre(['values', 'door', '--group', 'HOUSE'], { simulation })
  t.match(door.text, /ada +door +open +/)

  const json = await lyre(['values', 'picture', '--json'], { simulation })
  t.match(JSON.parse(json.text), {
    reply: 'values',
    values: wholeList([
      { name: 'ada', uuid: ada.uuid, key: 'picture', value: { base64: 'AQID' }, isOld: false },
    ]),
  })

  const none = await lyre(['values', 'humidity'], { simulation })
  t.match(none, { code: 0, text: '', errors: /none of 2 peers has a value of humidity/ })
})

t.test('values shows the keys of the libraries only if one is named, or with --json', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' })
  const run = (...args: string[]) => lyre(['values', ...args], { simulation })
  nodes[0]?.set('lyre/leaders/pump', 7)
  t.same(await run().then(({ text, errors }) => [text, /has a value/.test(errors)]), ['', true])
  t.match((await run('lyre/leaders/pump')).text, /ada +lyre\/leaders\/pump +7/)
  t.match(JSON.parse((await run('--json')).text).values, wholeList([{ key: 'lyre/leaders/pump' }]))
})

t.test('set keeps its value there until it ends, and values --watch shows both', async (t) => {
  const network = ['--interface', '127.0.0.1', '--port', String(await freePort())]
  const watch = callCommand(t, ['values', 'l*l', '--watch', ...network])
  const set = callCommand(t, ['set', 'level', '-', '--name', 'ada', ...network])
  set.process.stdin?.write('7\n')
  await watch.next('ada  level  7')
  set.process.stdin?.end('high\n')
  await watch.next('ada  level  high')
  set.process.kill('SIGINT')
  t.equal(await set.exited, 0)
  await watch.next('ada  level  is gone')
  watch.process.kill('SIGINT')
  t.equal(await watch.exited, 0)
  t.same([set.errors, watch.errors], ['', ''])
})

t.test('pipe sets and reads values', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' })
  const [ada] = nodes as [Lyre]
  ada.set('temperature', 21.5)
  const heard: unknown[] = []
  ada.on('value', ({ key, value }) => heard.push([key, value]))

  const input = [
    { set: 'mode', value: [1] },
    { set: 'raw', value: { base64: 'AQID' } },
    { set: 'raw', value: { base64: '?' } },
    { waitForPeers: 2, timeoutMs: 1_000 },
    { set: 'mode' },
    { values: 'temperature' },
    { values: true },
    { values: 7 },
  ]
    .map((command) => `${JSON.stringify(command)}\n`)
    .join('')

  const { code, lines } = await lyre(['pipe', '--name', 'bob'], { simulation, input })
  t.equal(code, 0)

  const told = lines.map((line) => JSON.parse(line))
  const temperature = { name: 'ada', key: 'temperature', value: 21.5 }
  t.match(told.filter(({ event }) => event === 'value')[0], temperature)
  t.match(
    told.filter(({ reply }) => reply === 'values'),
    wholeList([{ values: wholeList([temperature]) }, { values: wholeList([temperature]) }]),
  )
  t.equal(told.filter(({ event }) => event === 'error').length, 3)
  t.same(heard, [
    ['mode', [1]],
    ['raw', Uint8Array.of(1, 2, 3)],
    ['mode', undefined],
    ['raw', undefined],
  ])
})

t.test('set keeps digits, warns once of almost JSON, and goes on after a bad line', async (t) => {
  const set = callCommand(t, ['set', 'id', '-', '--json', ...(await network())])
  for (const line of ['{a:1}', '{a:2}', '[1e400]', '89490200001234567891']) set.type(line)
  await set.next('"value":"89490200001234567891"')
  set.process.kill('SIGINT')
  t.equal(await set.exited, 0)
  t.match(
    set.errors.trimEnd().split('\n'),
    wholeList([/is not JSON/, /would become Infinity/, /lose digits/]),
  )
})

t.test('pipe gets only the values that its flags name', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' })
  for (const key of ['door', 'room/1', 'light']) nodes[0].set(key, 1)
  // The wait for a second peer gives the values time to arrive.
  const input = '{"set":"a","value":1}\n{"waitForPeers":2,"timeoutMs":3000}\n{"values":true}'
  const keysWith = async (...flags) => {
    const { lines } = await lyre(['pipe', ...flags], { simulation, input })
    const { values } = lines.map((line) => JSON.parse(line)).find(({ reply }) => reply === 'values')
    return values.map(({ key }) => key)
  }
  t.same(await keysWith('--want', 'door', '--want', 'room/*'), ['door', 'room/1'])
  t.same(await keysWith('--want-nothing'), [])
  t.same(await keysWith('--want', '*/1'), ['room/1'])
})
