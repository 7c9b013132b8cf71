/** `lyre map`, in virtual time. */

import t from 'tap'
import { z } from 'zod'
import { Simulation } from '../../../sim/index.ts'
import { openMap } from '../../../src/libraries/maps/index.ts'
import { callCommand, lyre } from '../../support/command.ts'
import { wholeList } from '../../support/list-patterns.ts'

async function simulate(t) {
  const simulation = new Simulation({ seed: 1 })
  t.teardown(() => simulation.stop())
  const run = (promise) => simulation.runUntil(promise)
  const hold = async (name, options = {}, map = 'doors') => {
    const node = simulation.createLyre({ name, state: '/state' })
    return { node, map: await run(openMap(node, map, options)) }
  }
  const map = (words, input = '') => lyre(['map', ...words.split(' ')], { simulation, input })
  return { simulation, run, hold, map, door: await hold('door-1') }
}

t.test('a person sets, reads and deletes keys, and learns who has saved them', async (t) => {
  const { hold, map, door } = await simulate(t)
  await hold('door-2')
  t.match(await map('set doors card/17 Ada --expires 24h --name laptop --state /unused'), {
    code: 0,
    lines: wholeList(['card/17 is Ada for 24h.', 'Saved on door-1, door-2.']),
  })
  t.match(await map('set doors plan -', '{\r\n "from": 8\r\n}\r\n'), { code: 0 })
  t.same(door.map.get('plan'), { from: 8 })
  t.match(await map('get doors card/*'), {
    lines: wholeList([/^KEY/, /^card\/17 +Ada +laptop .* in 23 h$/]),
  })
  t.match(await map('get doors plan'), { code: 0, text: /^{"from":8}$/ })
  t.match(await map('set doors plan 1,5'), { errors: /not JSON.*\n.*from object to string/ })
  t.match(JSON.parse((await map('delete doors card/17 --json')).text), {
    ...{ reply: 'delete', key: 'card/17', previous: 'Ada' },
    ...{ saved: ['door-1', 'door-2'], missing: { length: 0 }, isComplete: true },
  })
  t.match(await map('get doors card/17'), { code: 1, errors: 'has 1 key, and none is card/17' })
  t.match(await map('delete doors card/71'), { code: 0, errors: 'card/71 had no value' })
  t.match(await map('list'), { lines: wholeList([/^MAP/, /^doors +door-1, door-2$/]) })
})

t.test('a key that expires becomes permanent only with --expires never', async (t) => {
  const { run, map, door } = await simulate(t)
  await run(door.map.set('card/17', 'Ada', { expiresMs: 86_400_000 }))
  t.match(await map('set doors card/17 Eve'), { code: 1, errors: /in 23 h.*--expires never/s })
  t.equal(door.map.get('card/17'), 'Ada')
  t.match(await map('set doors card/17 Eve --expires never'), { code: 0, text: 'is Eve, and was' })
  t.match(door.map.entries(), wholeList([{ value: 'Eve', expiresInMs: undefined }]))
})

t.test('get --conflicts prints both values whole, until the key is set again', async (t) => {
  const { run, hold, map, door } = await simulate(t)
  const lost = { note: 'x'.repeat(5_000) }
  await run(door.map.set('card/9', lost))
  await run(door.node.stop())
  await run((await hold('door-2')).map.delete('card/9'))
  await run(openMap(door.node, 'doors'))

  const { code, lines } = await map('get doors --conflicts')
  t.match(
    [code, ...lines],
    wholeList([0, 'card/9', /kept, from door-2.*deleted/, /lost, from door-1/]),
  )
  t.ok(lines[2].endsWith(`: ${JSON.stringify(lost)}`))
  t.match(JSON.parse((await map('get doors card/* --conflicts --json')).text), {
    reply: 'conflicts',
    conflicts: wholeList([{ key: 'card/9', kept: { writer: 'door-2' }, lost: { value: lost } }]),
  })
  const none = { code: 0, text: /^$/, errors: 'no present holder keeps a conflict' }
  t.match(await map('get doors limit --conflicts'), none)
  await map('set doors card/9 Ada')
  t.match(await map('get doors --conflicts'), none)
})

t.test('a subcommand fails unless all of it has worked', async (t) => {
  const { simulation, map, door } = await simulate(t)
  const failures = [
    ['get dors', 1, 'no present node keeps the map dors. The maps here are: doors'],
    ['set doors a 1 --confirm door-1,door-9', 1, /door-9 did not confirm.*holders are: door-1/s],
    [`set doors a ${'x'.repeat(70_000)}`, 1, 'the limit is 65536'],
    ['set doors a -', 2, 'standard input is empty'],
    ['set doors a 1 --expires 0s', 2, 'from 1ms'],
    ['delete doors card/*', 2, 'one key, without *'],
    ['keep doors', 2, 'add --state FOLDER'],
  ]
  for (const [words, code, errors] of failures) t.match(await map(words), { code, errors })
  simulation.disk(door.node).isReadOnly = true
  t.match(await map('set doors b 1'), { code: 1, text: /^$/, errors: 'door-1 has not confirmed' })
})

t.test('keep serves a map while its programs are off, and --watch follows it', async (t) => {
  const { simulation, run, map, door } = await simulate(t)
  await run(door.map.set('limit', 20))

  const lines = []
  // The subcommand is loaded in real time, so virtual time waits for its node.
  const start = (words) =>
    new Promise((resolve) => {
      const network = {
        get now() {
          return simulation.now
        },
        schedule: (ms, callback) => simulation.schedule(ms, callback),
        createLyre(options) {
          resolve(command)
          return simulation.createLyre(options)
        },
      }
      const command = callCommand(t, ['map', ...words.split(' ')], { network })
      command.process.stdout.on('data', (text) => lines.push(String(text).trim()))
    })

  const keeper = await start('keep doors --state /copies --name nas')
  await run(() => lines.includes('keeping doors: 1 key, also on door-1'))

  await run(door.node.stop())
  const watcher = await start('get doors --watch')
  await run(() => lines.includes('limit  20'))
  t.match(await map('delete doors limit'), { code: 0, text: 'Saved on nas.' })
  await run(() => lines.includes('limit  is gone'))

  keeper.process.kill('SIGINT')
  await run(() => watcher.errors.includes('no present node keeps the map doors now'))
})

t.test('a value that a holder would hide is written only with --force', async (t) => {
  const { hold, map, door } = await simulate(t)
  await hold('door-2', { keys: { mode: z.enum(['normal', 'locked']) } })
  t.match(await map('set doors mode locked'), { code: 0, errors: /^$/ })
  t.match(await map('set doors mode Locked'), {
    code: 1,
    errors: /door-2 would ignore this, because the value of mode is invalid.*--force/s,
  })
  t.equal(door.map.get('mode'), 'locked')
  t.match(await map('set doors mode Locked --force'), { code: 0, errors: 'door-2 would ignore' })
})

t.test('a key that no program uses is written with a warning and a suggestion', async (t) => {
  const { hold, map } = await simulate(t)
  await hold('room', { keys: { minutes: z.number(), 'team/*': z.date() } }, 'game')
  const typo = { code: 0, errors: 'the key minuts: did you mean minutes?' }
  t.match(await map('set game minuts 5'), typo)
  t.match(await map('set game fog 5'), { errors: 'uses the key fog: the keys are minutes, team/*' })

  await hold('nas', {}, 'game')
  t.match(await map('set game fog 5'), { errors: /^$/ }, 'a holder without keys may use any')
  t.match(await map('set game minuts 5'), typo)
})

t.test('a person is asked before a new key that no program uses is written', async (t) => {
  const { simulation, hold, map } = await simulate(t)
  await hold('room', { keys: { minutes: z.number() } }, 'game')
  const set = (words, input, isWatched = true) =>
    lyre(['map', 'set', 'game', ...words.split(' ')], {
      simulation,
      input,
      isTyped: true,
      isWatched,
    })

  t.match(await set('minuts 5', '\n'), {
    code: 1,
    errors: /the only key is minutes.*write minuts all the same.*nothing was written/s,
  })
  t.match(await map('get game minuts'), { code: 1 })
  t.match(await set('minuts 5', 'y\n'), { code: 0 })
  for (const words of ['minutes 5', 'minuts 6', 'fog 1 --force', 'rain 1 --json'])
    t.match(await set(words, 'n\n'), { code: 0 }, words)
  t.match(await set('snow 1', 'n\n', false), { code: 0 }, 'a script hides the question')
})

t.test('get names the defaults of unset keys, and set says how to write a type', async (t) => {
  const { hold, map } = await simulate(t)
  const keys = { pin: z.string().default('0042'), clues: z.boolean() }
  await hold('room', { keys, defaults: true }, 'game')
  t.match(await map('get game'), {
    code: 0,
    text: /^$/,
    errors: 'pin is not set, and defaults to 0042',
  })
  t.match(await map('get game pin'), { code: 1, errors: 'defaults to 0042' })
  t.same(JSON.parse((await map('get game --json')).text).entries, [])

  t.match(await map('set game clues off'), { code: 1, errors: 'true or false' })
  t.match(await map('set game pin 1234'), { code: 1, errors: `'"1234"'` })
  await map('set game pin "1234"')
  t.match(await map('get game'), { text: '1234', errors: /^$/ })
})

t.test('the JSON of get is read back unchanged, for one key and for a whole map', async (t) => {
  const { run, hold, map, door } = await simulate(t)
  const copy = await hold('nas', {}, 'copy')
  const values = { text: '1.10', bytes: Uint8Array.of(1), like: { base64: 'AQ==' }, none: null }
  for (const [key, value] of Object.entries(values)) await run(door.map.set(key, value))
  await run(door.map.set('guest', 'Eve', { expiresMs: 3_600_000 }))
  const backup = (await map('get doors --json')).text
  t.match(await map('import copy -', backup), { code: 0, text: /5 keys.*Saved on nas/s })
  const contentOf = ({ key, value, expiresInMs }) => [key, value, expiresInMs > 3_500_000]
  t.strictSame(copy.map.entries().map(contentOf), door.map.entries().map(contentOf))
  t.match(await map('import copy -', backup), { code: 0, text: '0 keys. Already the same: 5' })
  await map('set doors second -', (await map('get doors text --json')).text)
  t.equal(door.map.get('second'), '1.10')
  t.match(await map('get doors text'), { text: '1.10', errors: 'use --json' })
  t.match(await map('set doors all -', backup), { code: 2, errors: 'use lyre map import' })
  t.match(await map('import copy -', backup.slice(0, 50)), { code: 2, errors: 'cannot read' })
})

t.test('import takes a plain object, whose keys keep their expiry', async (t) => {
  const { run, map, door } = await simulate(t)
  await run(door.map.set('guest', 'Eve', { expiresMs: 3_600_000 }))
  const file =
    '\ufeff{\r\n"guest":"Ada", "reply":"yes", "entries":[1], "__proto__":{"a":null}, "logo":{"base64":"AQ=="}}\r\n'
  t.match(await map('import doors -', file), { code: 2, errors: 'is no backup' })

  const plain = file.replace('"reply"', '"answer"')
  t.match(await map('import doors -', plain), { code: 0, text: '5 keys' })
  t.strictSame(
    door.map.entries().map(({ key, value, expiresInMs }) => [key, value, expiresInMs > 3_500_000]),
    [
      ['__proto__', { a: null }, false],
      ['answer', 'yes', false],
      ['entries', [1], false],
      ['guest', 'Ada', true],
      ['logo', Uint8Array.of(1), false],
    ],
  )
  t.match(await map('import doors -', plain), { code: 0, text: '0 keys. Already the same: 5' })
})

t.test('import writes nothing of JSON that is neither keys and values nor a backup', async (t) => {
  const { map, door } = await simulate(t)
  for (const [file, errors] of [
    ['[{"a":1}]', 'has to be a JSON object'],
    ['null', 'has to be a JSON object'],
    ['{"a":1,"b":{"a":2},"\\u0061":3}', 'has the key a twice'],
    ['{"a":1,"card/*":2}', 'without * and control characters'],
    [(await map('get dors --json')).text, 'is no backup'],
    [(await map('get doors --conflicts --json')).text, 'is no backup'],
    ['{"entries":[{"key":"a","value":1}]}', 'is no backup'],
  ]) {
    t.match(await map('import doors -', file), { code: 2, errors })
  }
  t.same(door.map.entries(), [])
})

t.test('import writes nothing of a file that it would change', async (t) => {
  const { map, door } = await simulate(t)
  for (const [rest, errors] of [
    [',{"key":"b","value":{"uid":36130543212345679}}]', /36130543212345679 would become/],
    [',{"key":"b","value":1e999}]', /would become Infinity/],
    [',{"key":"b","value":1,"expiresMs":5}]', /entry 2 has the unknown field "expiresMs"/],
    [',{"key":"b","value":{"base64":"AQ=="},"isBytes":"false"}]', /entry 2.*true or false/],
    [',{"key":"a","value":2}]', /entries 1 and 2 both have the key a/],
    ['],"expiresInMs":5', /unknown field "expiresInMs"/],
  ]) {
    const file = `{"reply":"get","entries":[{"key":"a","value":1}${rest}}`
    t.match(await map('import doors -', file), { code: 2, errors })
  }
  t.same(door.map.entries(), [])
})

t.test('import writes nothing if its new keys do not all fit', async (t) => {
  const { run, map, door } = await simulate(t)
  await run(door.map.set('0', 'old'))
  const entries = Array.from({ length: 50_001 }, (_, index) => ({ key: `${index}`, value: 1 }))
  t.match(await map('import doors -', JSON.stringify({ reply: 'get', entries })), {
    code: 1,
    errors: /nothing was written.*no room for 50000 more/,
  })
  t.match(door.map.entries(), { length: 1, 0: { value: 'old' } })
})

t.test('import writes nothing if its bytes do not all fit, and counts what it frees', async (t) => {
  const { map, door } = await simulate(t)
  const fileOf = (...groups) => {
    const entries = groups.flatMap(([prefix, length]) =>
      Array.from({ length: 70 }, (_, index) => [`${prefix}${index}`, 'x'.repeat(length)]),
    )
    return JSON.stringify(Object.fromEntries(entries))
  }
  t.match(await map('import doors -', fileOf(['old', 65_000])), { code: 0 })
  t.match(await map('import doors -', fileOf(['new', 65_000])), {
    code: 1,
    errors: /nothing was written.*at most 8 MiB/,
  })
  t.equal(door.map.entries().length, 70)
  t.match(await map('import doors -', fileOf(['new', 65_000], ['old', 1])), { code: 0 })
})

t.test('import advises no flag of other commands for a file with too many values', async (t) => {
  const { map } = await simulate(t)
  const { errors } = await map('import doors -', `{"a":[${'{},'.repeat(1_700_000)}0]}`)
  t.match(errors, /divide it among several maps/)
})

t.test('import fails if it leaves out a stranded key, and writes the others', async (t) => {
  const { map, door } = await simulate(t)
  const file = {
    reply: 'get',
    entries: [{ key: 'a', value: 1 }],
    stranded: [{ key: 'b', value: 2 }],
  }
  t.match(await map('import doors - --json', JSON.stringify(file)), {
    code: 1,
    text: '"left":["b"]',
    errors: 'left out 1 stranded key of the file: b',
  })
  t.same([door.map.get('a'), door.map.get('b')], [1, undefined])
})

t.test('import shortens the expiry of a key whose value is the same', async (t) => {
  const { run, map, door } = await simulate(t)
  await run(door.map.set('a', 1, { expiresMs: 86_400_000 }))
  await map(
    'import doors -',
    '{"reply":"get","entries":[{"key":"a","value":1,"expiresInMs":60000}]}',
  )
  t.ok(door.map.entries()[0].expiresInMs <= 60_000)
})
