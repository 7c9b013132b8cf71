/** The secrets among values and settings, from a simulated network to what a page gets. */

import t from 'tap'
import * as z from 'zod'
import { jsonSchemaOf } from '../../src/base/json-schema.ts'
import { typedValues } from '../../src/index.ts'
import { openMap } from '../../src/libraries/maps/index.ts'
import { defineService, serve } from '../../src/libraries/services/index.ts'
import { DeclaredSettings } from '../../web/page/operations/map-settings.ts'
import { NodeDescriptions } from '../../web/server/node-descriptions.ts'
import { LiveView } from '../../web/server/view-models/live-view.ts'
import { MASK } from '../../web/shared/secrets.ts'
import { TABLE_START } from '../../web/shared/values.ts'
import { startNodes } from '../support/simulation.ts'

const SECRET = /s3cret|\b987654321\b/
const word = z.string().meta({ format: 'password' })

async function watch(t) {
  const { simulation, nodes } = await startNodes(t, { name: 'host' }, { name: 'door' })
  const [host, door] = nodes
  const view = new LiveView(host)
  t.teardown(() => view.close())
  const look = (node) => view.viewModel({ table: TABLE_START, node })
  const textsOf = ({ table }) => table.rows.map(({ key, text }) => `${key} ${text}`).sort()
  return { simulation, host, door, view, look, textsOf }
}

t.test('no view model has a secret value, also of a node that died unseen', async (t) => {
  const { simulation, host, door, view, look, textsOf } = await watch(t)
  door.set('word', 's3cret before its validator')
  await simulation.run(1_000)
  serve(door, defineService('door'), { rekey() {} })
  const live = typedValues(door, {
    word: word.meta({ format: 'password', call: 'door.rekey' }),
    pin: z.int().meta({ writeOnly: true }),
    wifi: z.object({ name: z.string(), word }),
  })
  await simulation.run(1_000)
  live.set('word', 's3cret')
  live.set('pin', 987_654_321)
  live.set('wifi', { name: 'hall', word: 's3cret' })
  typedValues(host, { word }).set('word', 's3cret')
  await simulation.run(1_000)

  const texts = [`pin ${MASK}`, 'wifi.name hall', `wifi.word ${MASK}`, `word ${MASK}`]
  t.strictSame([...new Set(textsOf(look(door.uuid)))], texts)
  t.notMatch(JSON.stringify([look(door.uuid), look(host.uuid)]), SECRET)
  const { id } = look().table.rows.find(({ key }) => key === 'pin')
  t.strictSame(view.points({ row: id, fromAt: 0, toAt: 1e9 }), [])
  t.strictSame(view.viewModel({ lines: [[id, 1_000, 0]] }).lines, [])

  const unseen = new LiveView(host)
  t.teardown(() => unseen.close())
  simulation.crash(door, { by: 'power' })
  await simulation.run(60_000)
  t.notMatch(JSON.stringify(unseen.viewModel({ table: TABLE_START, node: door.uuid })), SECRET)
})

t.test('a secret stays one over a restart, before the new run describes it', async (t) => {
  const { simulation, door, look, textsOf } = await watch(t)
  typedValues(door, { word }).set('word', 's3cret')
  await simulation.run(1_000)
  await simulation.runUntil(door.stop())
  const again = simulation.createLyre({ name: 'door' })
  again.set('word', 's3cret too')
  await simulation.runUntil(again.start())
  await simulation.run(2_000)
  t.strictSame(textsOf(look()), [`word ${MASK}`])
  t.notMatch(JSON.stringify(look(again.uuid)), SECRET)
})

t.test('a secret setting stays one after its program has gone', async (t) => {
  const { simulation, host, door } = await watch(t)
  const descriptions = new NodeDescriptions(host)
  t.teardown(() => descriptions.close())
  const keys = { 'card/*': word, greeting: z.string() }
  await simulation.runUntil(openMap(door, 'doors', { keys, memory: true }))
  await simulation.run(1_000)
  await simulation.runUntil(door.stop())
  await simulation.run(1_000)

  const known = { descriptions: descriptions.rows(), secrets: descriptions.secrets() }
  const settings = new DeclaredSettings('doors', known)
  t.strictSame([settings.isSecret('card/17'), settings.isSecret('greeting')], [true, false])
})

t.test('one program that declares a secret masks it, and showing needs the right', async (t) => {
  const rowOf = (validator) => ({
    nodes: [],
    settings: [{ map: 'doors', key: 'pin', schema: jsonSchemaOf(validator) }],
  })
  const descriptions = [rowOf(z.string()), rowOf(word)]
  for (const isAllowed of [true, false]) {
    const secrets = [{ map: 'doors', key: 'pin', isAllowed }]
    const settings = new DeclaredSettings('doors', { descriptions, secrets })
    t.strictSame([settings.isSecret('pin'), settings.mayShow('pin')], [true, isAllowed])
  }
})

t.test('a secret that is declared after a transform is one too', async (t) => {
  const validator = z
    .string()
    .transform(Number)
    .pipe(z.number().meta({ writeOnly: true }))
  t.has(jsonSchemaOf(validator), { type: 'string', writeOnly: true })
})
