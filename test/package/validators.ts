/**
 * A program with the validators of Zod, Valibot and ArkType. Above each mistake stands a part of
 * the message that the compiler gives.
 */

import { type } from 'arktype'
import { createLyre, typedValues } from 'lyre'
import { defineQueue, useQueue, work } from 'lyre/jobs'
import { type LeaderOptions, whileLeader } from 'lyre/leaders'
import { openMap } from 'lyre/maps'
import {
  type AnyService,
  defineService,
  inferService,
  type MethodOptions,
  type ServiceDefinition,
  type StandardSchema,
  serve,
  use,
} from 'lyre/services'
import { type ScenarioOptions, scenario } from 'lyre/sim'
import * as v from 'valibot'
import { z } from 'zod'

const lyre = createLyre()
declare const text: string

const values = typedValues(lyre, {
  limit: z.number(),
  'card/*': v.string(),
  'card/count': type('number'),
  'seen/*': z.string().transform((at) => new Date(at)),
})
values.set('limit', 20)
values.set(`card/${text}`, 'Ada')
values.set('card/17', undefined)
values.set('seen/ada', '2030-01-01')
values.want(['limit', 'card/*'])
export const limits: number[] = values.values('limit').map(({ value }) => value)
export const dates: Date[] = values.values('seen/*').map(({ value }) => value)
export const all = values.values().map(({ key, value }) => key === 'limit' && value.toFixed())
values.on('value', ({ key, value, previous }) => key === 'limit' && (value ?? previous)?.toFixed())
// Error: Argument of type '"limt"' is not assignable
values.set('limt', 20)
// Error: is not assignable to parameter of type 'number
values.set('limit', '20')
// Error: is not assignable to parameter of type 'number
values.set('card/count', 'Ada')
// Error: Argument of type '"limt"' is not assignable
values.want('limt')
// Error: Property 'toFixed' does not exist on type 'string'
values.values('card/17').map(({ value }) => value.toFixed())

const map = await openMap(lyre, 'doors', {
  keys: { limit: z.number(), 'card/*': v.string(), 'seen/*': type('string.date.parse') },
})
await map.set('seen/ada', '2030-01-01')
export const limit: number | undefined = map.get('limit')
export const seen: Date[] = map.entries('seen/*').map(({ value }) => value)
map.watch('card/*', ({ value }) => value?.trim())
for (const { key } of map.entries('card/*')) await map.delete(key)
export const fixed = map.entries().map(({ key, value }) => key === 'limit' && value.toFixed())
map.watch('*', ({ key, value }) => key === 'limit' && value?.toFixed())
const floors = await openMap(lyre, 'floors', { keys: { 17: z.string() } })
export const floor: string | undefined = floors.get('17')
for (const { key, value } of floors.entries()) await floors.set(key, value.trim())
const anyKeys = await openMap(lyre, 'any')
for (const { key, value } of anyKeys.entries('card/*')) await anyKeys.set(key.trim(), value)
// Error: is not assignable to parameter of type 'never'
await map.set(text === '' ? 'limit' : 'card/1', 'Ada')
// Error: Argument of type '"limt"' is not assignable
map.get('limt')
// Error: Argument of type 'number' is not assignable to parameter of type 'string'
await map.set('card/17', 17)
// Error: 'value' is possibly 'undefined'
map.watch('limit', ({ value }) => value.toFixed())

const inferred = inferService('door', {
  open: { arguments: z.tuple([z.string().transform(Number)]), result: z.boolean() },
  name: { arguments: v.tuple([v.string()]), result: v.pipe(v.number(), v.transform(String)) },
  watch: { arguments: type(['boolean']), result: type('number'), stream: true },
  lock: { idempotent: true },
})
const handlers = { name: (name: string) => name.length, async *watch() {}, lock() {} }
serve(lyre, inferred, { ...handlers, open: (card) => card.toFixed() === '1' })
export const opened: Promise<boolean> = use(lyre, inferred).open('17')
export const named: Promise<string> = use(lyre, inferred).name('Ada')
export const watched: AsyncIterable<number> = use(lyre, inferred).watch(true)
export const locked: Promise<void> = use(lyre, inferred).lock()
// Error: Argument of type 'number' is not assignable to parameter of type 'string'
use(lyre, inferred).open(17)
// Error: Expected 0 arguments
use(lyre, inferred).lock(true)
// Error: Type 'string' is not assignable to type
serve(lyre, inferred, { ...handlers, open: () => text })
const widened = { result: z.string(), stream: true }
// Error: write stream: true as const
inferService('door', { watch: widened })
// Error: there is no option reslt
inferService('door', { open: { reslt: z.boolean() } })
// Error: Type 'string' is not assignable to type 'readonly unknown[]'
inferService('door', { open: { arguments: z.string() } })

type Json = string | number | Json[] | { [key: string]: Json }
interface Door {
  open(card: string): boolean
  set(side: 'in' | 'out', rule: { name: string; until?: Date }): Promise<void>
  watch(): AsyncIterable<number>
  store?(data: Json): Json
}
declare const untyped: StandardSchema
declare const options: MethodOptions
const byHand = {
  '~standard': { version: 1, vendor: 'me', validate: (value: unknown) => ({ value }) },
} as const
const rule = z.object({ name: z.enum(['day', 'night']), until: z.date().nullish() })
export const fitting: ServiceDefinition<Door>[] = [
  defineService<Door>('same', {
    open: { arguments: z.tuple([z.string()]), result: v.boolean() },
    watch: { result: type('number') },
  }),
  defineService<Door>('narrower', {
    open: { arguments: type(["'a' | 'b'"]), result: z.literal(true) },
  }),
  defineService<Door>('wider', {
    open: { arguments: z.array(z.unknown()), result: v.nullable(v.boolean()) },
    watch: { result: type('number | string') },
  }),
  defineService<Door>('both', {
    set: { arguments: z.tuple([z.string(), rule]), result: z.void() },
  }),
  defineService<Door>('transforming', {
    open: { arguments: z.tuple([z.coerce.string()]), result: z.boolean().transform(String) },
  }),
  defineService<Door>('recursive', {
    store: { arguments: z.tuple([z.json()]), result: z.string() },
  }),
  defineService<Door>('untyped', {
    open: { arguments: untyped, result: z.any() },
    set: options,
    watch: { result: byHand },
  }),
]
export const withoutInterface: AnyService = defineService('door', {
  open: { arguments: z.tuple([z.number()]) },
})
export function generic<Methods extends object>(
  methods: { [Name in keyof Methods]?: MethodOptions },
): ServiceDefinition<Methods> {
  return defineService<Methods>('door', methods)
}
// Error: Type 'number' is not assignable to type 'string'
defineService<Door>('door', { open: { arguments: z.tuple([z.number()]) } })
// Error: Type 'number' is not assignable to type 'string'
defineService<Door>('door', { open: { arguments: v.tuple([v.number()]) } })
// Error: Type 'number' is not assignable to type 'string'
defineService<Door>('door', { open: { arguments: type(['number']) } })
// Error: ValidatorOf<[card: string]>
defineService<Door>('door', { open: { arguments: z.string() } })
// Error: ValidatorOf<boolean>
defineService<Door>('door', { open: { result: z.string() } })
// Error: ValidatorOf<number>
defineService<Door>('door', { watch: { result: z.string() } })

const picks = defineQueue('picks', {
  job: z.string().transform(Number),
  result: z.object({ tote: z.enum(['red', 'blue']), items: z.array(z.string()) }),
})
work(lyre, picks, async (count) => ({ tote: 'red', items: [count.toFixed()] }))
// Error: Property 'items' is missing
work(lyre, picks, () => ({ tote: 'red' }))
// Error: Argument of type 'number' is not assignable to parameter of type 'string'
useQueue(lyre, picks).add(7)

declare const anyVoters: LeaderOptions
whileLeader(lyre, 'pump', ({ term }) => term.toFixed(), { voters: ['a', 'b', 'c'] })
whileLeader(lyre, 'pump', ({ term }) => term?.toFixed(), anyVoters)
// Error: 'term' is possibly 'undefined'
whileLeader(lyre, 'pump', ({ term }) => term.toFixed(), { voters: 'none' })

declare const anyFaults: ScenarioOptions
scenario(() => {})
scenario(() => {}, anyFaults)
scenario(() => {}, { faults: text, stormMs: 1 })
scenario(() => {}, { faults: 'everyday, full,clock=0,loss=0.1' })
scenario(() => {}, { faults: `crash,${text}` })
scenario(() => {}, { faults: text === '' ? 'none' : undefined })
// Error: there is no fault crahs
scenario(() => {}, { faults: 'everyday,crahs=3s,full' })
