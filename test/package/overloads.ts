// The usual mistakes with each overloaded function. The message of the compiler about the line
// after an `Error:` has to contain the given text, and all other lines have to compile.

import { createLyre, disk, loadFile, typedGroup } from 'lyre'
import * as browser from 'lyre/browser'
import { exportFeed, type Feed, openFeed } from 'lyre/feeds'
import { whileLeader } from 'lyre/leaders'
import { openMap } from 'lyre/maps'
import { all, collect, defineService, inferService, type Reply, serve } from 'lyre/services'
import { type Scenario, Simulation, scenario } from 'lyre/sim'
import * as z from 'zod'

interface Lamp {
  set(on: boolean): string
  level(): number
}
const lyre = createLyre()
const tab = await browser.join()
const lamp = defineService<Lamp>('lamp')
const inferred = inferService('fan', { spin: { arguments: z.tuple([]), result: z.number() } })
const set = () => 'on'
const level = () => 1

// Error: 'level'
serve(lyre, lamp, { set })
// Error: 'levle'
serve(lyre, lamp, { set, levle: level })
// Error: 'number' is not assignable
serve(lyre, lamp, { set: level, level })
// Error: 'onErorr'
serve(lyre, lamp, { set, level }, { onErorr() {} })
// Error: 'spin'
serve(lyre, inferred, {})
// Error: ServiceDefinition
serve(lyre, 'lamp', { set, level })
// Error: 'level'
browser.serve(tab, lamp, { set })

const keys = { limit: z.number().default(20) }
// Error: 'key'
await openMap(lyre, 'settings', { key: keys })
// Error: 'default'
await openMap(lyre, 'settings', { keys, default: true })
// Error: 'findMS'
await openMap(lyre, 'settings', { keys, findMS: 1 })
// Error: 'string' is not assignable to type 'number'
await openMap(lyre, 'settings', { keys, findMs: '1' })
// Error: 'number' is not assignable to type 'StandardSchema
await openMap(lyre, 'settings', { keys: { limit: 20 } })
// Error: 'shema'
await openMap(lyre, 'settings', { shema: z.string() })
// Error: 'default'
await browser.openMap(tab, 'settings', { keys, default: true })
// Error: 'number' is not assignable to type 'StandardSchema
await browser.openMap(tab, 'settings', { keys: { limit: 20 } })

const opened: Parameters<typeof openMap> = [lyre, 'names', { schema: z.string() }]
await openMap(...opened)
export const name: string | undefined = (await openMap<string>(lyre, 'names')).get('ada')

// Error: "limt"
browser.valueStore(browser.typedValues(tab, keys), 'limt')
export const stored: Parameters<typeof browser.valueStore> = [tab, 'any']

// Error: 'voter'
void whileLeader(lyre, 'pump', () => {}, { voter: ['ada'] })
// Error: 'voters'
void whileLeader(lyre, 'pump', () => {}, {})
// Error: "ada"
void whileLeader(lyre, 'pump', () => {}, { voters: 'ada' })
// Error: 'singal'
void whileLeader(lyre, 'pump', ({ singal }) => singal, { voters: ['ada'] })

// Error: 'form'
exportFeed(lyre, { feed: 'readings', form: 'farm' })
// Error: "week"
exportFeed(lyre, { feed: 'readings', from: 'farm', every: 'week' })
// Error: "utf9"
await loadFile(disk, 'a', 'utf9')
// Error: "utf9"
await disk.readFile('a', 'utf9')

const simulation = new Simulation({ seed: 1 })
// Error: 'timeout'
await simulation.runUntil(lyre.start(), { timeout: 1 })
// Error: 'timeout'
await simulation.runUntil(() => true, { timeout: 1 })
// Error: Argument of type 'string'
simulation.schedule('1', () => {})
// Error: 'string' is not assignable to parameter of type 'number'
simulation.schedule(() => {}, '1')
export const site: Scenario = scenario((site) => {
  // Error: 'copy'
  site.program('pump', () => {}, { copy: 2 })
  // Error: 'copy'
  site.program('pump', '/pump.mjs', { copy: 2 })
  // Error: 'lire'
  site.program('pump', ({ lire }) => lire)
})

// These are not overloaded, but their types have to narrow.
for (const { value, error } of await collect(all(lyre, lamp).level())) if (!error) value.toFixed()
export interface Timed extends Reply<number> {
  at: number
}
const orders = typedGroup(lyre, 'orders', z.object({ id: z.string().transform(Number) }))
orders.subscribe(({ value }) => value.id.toFixed())
// Error: 'idd'
orders.shout({ idd: '7' })

// Readers get a Date as a string, unless a validator restores it.
interface Passing {
  bib: number
  at: Date
  splits?: readonly { at: Date | null }[]
  lap: [Date, number]
}
const passing: Passing = { bib: 7, at: new Date(), lap: [new Date(), 1] }
const passings = await openFeed<Passing>(lyre, 'passings', { syncMs: 5 })
await passings.append(passing)
await passings.read(({ value }) => [
  value.at.length,
  value.splits?.[0]?.at?.length,
  value.lap[1] + 1,
])
// Error: 'getTime'
await passings.read(({ value }) => value.lap[0].getTime())
// Error: 'getTime'
for await (const { value } of exportFeed<Passing>(lyre, { feed: 'passings' })) value.at.getTime()
// Error: 'getTime'
lyre.values<Date>('start')[0]?.value.getTime()
// Error: 'getTime'
void (await lyre.findValues<Passing>('last')).items[0]?.value.at.getTime()
const race = await openMap<Passing>(lyre, 'race')
await race.set('7', passing)
await race.update('7', (old) => ({ ...old, bib: old.at.length }))
await race.update('7', (old) => ({ ...old, at: new Date() }))
const seventh = race.get('7')
if (seventh) await race.set('8', { ...seventh, bib: 8 })
await passings.read(({ value }) => passings.append(value))
// Error: 'getTime'
race.get('7')?.at.getTime()
// Error: 'getTime'
race.watch('*', ({ value }) => value?.at.getTime())

const schema = z.object({ at: z.coerce.date<Date>() })
await (await openFeed(lyre, 'starts', { schema })).read(({ value }) => value.at.getTime())
const starts = await openMap(lyre, 'starts', { schema })
starts.get('7')?.at.getTime()
// Error: 'getTime'
await starts.update('7', (old) => ({ at: new Date(old.at.getTime()) }))
// Error: 'shema'
await openFeed(lyre, 'starts', { shema: schema })

// Other types stay as they are.
type Json = null | boolean | number | string | Json[] | { [key: string]: Json }
export const any: Feed<Json> = await openFeed<Json>(lyre, 'any')
export const bytes: Feed<Uint8Array> = await openFeed<Uint8Array>(lyre, 'bytes')
export const named: Feed<{ bib: number }> = await openFeed(lyre, 'named')
export const plain: Feed = await openFeed(lyre, 'plain')
