/** What a typed shout costs its sender, beside validating and sending it by hand. */

import { type } from 'arktype'
import type { KeySchemas } from 'lyre'
import * as v from 'valibot'
import { z } from 'zod'
import { ALONE, type Door, usOfEach } from './door.ts'

const zodReading = z.object({
  id: z.number(),
  room: z.string(),
  celsius: z.number(),
  isOpen: z.boolean(),
  note: z.string(),
})
const renaming = zodReading.transform(({ celsius, ...rest }) => ({ ...rest, degrees: celsius }))
const valibotReading = v.object({
  id: v.number(),
  room: v.string(),
  celsius: v.number(),
  isOpen: v.boolean(),
  note: v.string(),
})
const arkReading = type({
  '+': 'delete',
  id: 'number',
  room: 'string',
  celsius: 'number',
  isOpen: 'boolean',
  note: 'string',
})

function readingOf(id: number, isStripped: boolean): object {
  const reading = { id, room: `room ${id % 20}`, celsius: 18.5 + id / 8, isOpen: true, note: 'ok' }
  return isStripped ? { ...reading, serial: `s${id}` } : reading
}

function doorsOf(about: string, schema: KeySchemas[string], count?: number): Door[] {
  return [false, true].map((isStripped) => ({
    name: `typed shout, ${about}${isStripped ? ', one stripped' : ''}`,
    baseline: 'the validator and JSON',
    async measure({ build, isBaseline }) {
      const { startLyre, typedGroup } = build.load<typeof import('lyre')>('.')
      await using lyre = await startLyre(ALONE)
      const value =
        count === undefined
          ? readingOf(1, isStripped)
          : Array.from({ length: count }, (_, id) => readingOf(id, isStripped))

      const group = typedGroup(lyre, 'READINGS', schema)
      const byHand = (): number =>
        lyre.shout('READINGS', JSON.stringify(schema['~standard'].validate(value)))
      return await usOfEach(isBaseline ? byHand : () => group.shout(value), count ? 5 : 1_000)
    },
  }))
}

export const TYPED: readonly Door[] = [
  ...doorsOf('5 fields', zodReading),
  ...doorsOf('1000 objects', z.array(zodReading), 1_000),
  ...doorsOf('1000 renamed objects', z.array(renaming), 1_000),
  ...doorsOf('1000 objects, Valibot', v.array(valibotReading), 1_000),
  ...doorsOf('1000 objects, ArkType', arkReading.array(), 1_000),
]
