/** Descriptions between simulated nodes. */

import t from 'tap'
import { z } from 'zod'
import { readArguments, readField } from '../../../../protocol/descriptions/fields.ts'
import { typedValues } from '../../../../src/index.ts'
import { openMap } from '../../../../src/libraries/maps/index.ts'
import { inferService, serve, watchDescriptions } from '../../../../src/libraries/services/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { startNodes } from '../../../support/simulation.ts'

const convertedBy = (input) => ({
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: (value) => ({ value }),
    jsonSchema: { input },
  },
})

t.test('a node converts once, and only when asked', async (t) => {
  const { simulation, nodes } = await startNodes(t, {}, {})
  const [lamp, asker] = nodes
  let count = 0
  typedValues(lamp, { on: convertedBy(() => ({ title: `${++count}` })) })
  await simulation.run(1_000)
  t.equal(count, 0)

  for (const time of ['first', 'second']) {
    const watch = watchDescriptions(asker)
    const answer = asker.synced().then(() => watch.get(lamp.uuid))
    await simulation.run(5_000)
    t.strictSame((await answer).values, [{ key: 'on', schema: { title: '1' } }], `the ${time} time`)
    watch.close()
  }
})

t.test('a description follows what its node has open', async (t) => {
  const { simulation, nodes } = await startNodes(t, {}, {})
  const [lamp, asker] = nodes
  const watch = watchDescriptions(asker)
  watchDescriptions(asker).close()
  const described = async () => {
    await simulation.run(1_000)
    return watch.get(lamp.uuid)
  }
  t.equal(await described(), undefined)

  const service = inferService('lamp', { plan: { arguments: z.tuple([z.date(), z.boolean()]) } })
  const serving = serve(lamp, service, { plan() {} })
  const keys = { 'minutes/*': z.number() }
  const opening = openMap(lamp, 'room', { keys, memory: true, findMs: 0 })
  const { methods, settings } = await described()
  t.match(readArguments(methods[0].schema), wholeList([{ kind: 'other' }, { kind: 'boolean' }]))
  t.match(settings, wholeList([{ map: 'room', key: 'minutes/*', schema: { type: 'number' } }]))

  serving.close()
  void (await opening).close()
  t.strictSame(await described(), { methods: [], values: [], settings: [], isPartial: false })
  void lamp.stop()
  t.equal(await described(), undefined)
})

t.test('a validator that cannot be converted spoils no other', async (t) => {
  const { simulation, nodes } = await startNodes(t, {}, {})
  typedValues(nodes[0], {
    throws: convertedBy(() => JSON.parse('{')),
    rejects: convertedBy(() => Promise.reject(new Error('late'))),
    noJson: convertedBy(() => ({ maximum: 1n })),
    none: convertedBy(undefined),
    on: z.boolean(),
  })
  const watch = watchDescriptions(nodes[1])
  await simulation.run(1_000)
  const kinds = watch.get(nodes[0].uuid).values.map(({ schema }) => readField(schema).kind)
  t.strictSame(kinds, ['other', 'other', 'other', 'other', 'boolean'])
})

t.test('the validator that writes a key wins over those that read it', async (t) => {
  const { simulation, nodes } = await startNodes(t, {}, {})
  typedValues(nodes[0], { on: z.boolean() })
  typedValues(nodes[0], { on: z.boolean().meta({ call: 'lamp.set' }) }).set('on', true)
  typedValues(nodes[0], { on: z.boolean() })
  const watch = watchDescriptions(nodes[1])
  await simulation.run(1_000)
  t.match(watch.get(nodes[0].uuid).values, wholeList([{ schema: { call: 'lamp.set' } }]))
})
