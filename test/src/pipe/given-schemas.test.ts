/** A program behind `lyre pipe` that gives JSON Schemas. */

import t from 'tap'
import { defineService, use, watchDescriptions } from '../../../src/libraries/services/index.ts'
import { keyValidatorsOf } from '../../../src/pipe/given-schemas.ts'
import { PipeSession } from '../../../src/pipe/session.ts'
import { lyre } from '../../support/command.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { startNodes } from '../../support/simulation.ts'

const LEVEL = { type: 'integer', minimum: 0, maximum: 100, title: 'Level', unit: '%' }

async function start(t, ...commands) {
  const { simulation, nodes } = await startNodes(t, { name: 'pipe' }, {})
  const lines = []
  const output = { write: (line) => lines.push(line) }
  const session = new PipeSession(nodes[0], output, new AbortController().signal)
  for (const command of commands) {
    const outcome = session.handleLine(Buffer.from(JSON.stringify(command)))
    if (outcome !== undefined) await simulation.runUntil(outcome)
  }
  return { simulation, pipe: nodes[0], peer: nodes[1], lines }
}

t.test('the schemas of values and settings reach a peer that asks', async (t) => {
  const open = { mapOpen: 'room', keys: { volume: LEVEL } }
  const sets = [
    { set: 'level', value: 1, schema: LEVEL },
    { set: 'level', value: 2 },
  ]
  const { simulation, pipe, peer, lines } = await start(t, ...sets, open, open)
  const watch = watchDescriptions(peer)
  await simulation.run(500)
  t.has(watch.get(pipe.uuid), {
    values: wholeList([{ key: 'level', schema: LEVEL }]),
    settings: wholeList([{ map: 'room', key: 'volume', schema: LEVEL }]),
  })
  t.match(lines, wholeList([{ error: undefined }, { error: { message: /send mapOpen first/ } }]))
})

t.test('lyre services shows the arguments of a method, and wrong ones are refused', async (t) => {
  const speed = { $ref: '#/$defs/speed', $defs: { speed: { enum: ['slow', 1] } }, default: 1 }
  const serve = { serve: 'lamp', methods: ['dim', 'off'], arguments: { dim: [LEVEL, speed] } }
  const { simulation, peer, lines } = await start(t, { ...serve, methods: ['off'] }, serve)
  t.match(lines, wholeList([{ message: '"arguments" has a name that is not in "methods"' }]))

  const table = await lyre(['services'], { simulation })
  t.match(table.text, /dim\(Level: integer 0\.\.100 %, \["slow" \| 1\]\),\n +off/)
  const json = await lyre(['services', '--json'], { simulation })
  t.same(JSON.parse(json.text).servers[0].arguments['lamp.dim'].prefixItems[0], LEVEL)
  const call = use(peer, defineService('lamp')).dim(450)
  await t.rejects(simulation.runUntil(call), /arguments\[0\]: has to be at most 100/)
})

t.test('a schema refuses what its form would not offer', async (t) => {
  for (const [schema, valid, invalid, message] of [
    [LEVEL, 0, -1, 'at least 0'],
    [LEVEL, 100, 0.5, 'a whole number'],
    [{ type: 'number', multipleOf: 0.1 }, 0.3, 0.35, 'a multiple of 0.1'],
    [{ type: ['boolean', 'null'] }, null, 'false', 'true or false'],
    [{ type: 'string', maxLength: 1 }, '🔔', 'ab', 'at most 1'],
    [{ enum: ['a', 1] }, 1, '1', '"a" or 1'],
    [{ type: 'object', properties: { a: LEVEL }, required: ['a'] }, { a: 1 }, {}, 'is missing'],
  ]) {
    const { validate } = keyValidatorsOf({ key: schema }).key['~standard']
    t.strictSame(validate(valid), { value: valid })
    t.match(validate(invalid).issues, wholeList([{ message }]))
  }
})
