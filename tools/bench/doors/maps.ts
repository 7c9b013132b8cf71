/** What a map of 10,000 keys costs, beside a plain `Map` that is saved as JSON. */

import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Lyre } from 'lyre'
import type { SharedMap } from 'lyre/maps'
import { ALONE, type Door, type Trial, usOf, usOfEach } from './door.ts'

const WARM_UP_RUNS = 2
const RUNS = 5
const READINGS = Array.from({ length: 10_000 }, (_, id) => {
  const reading = { id, room: 'cellar', celsius: 18.5, isOpen: true, note: 'by the door' }
  return [`sensor/${id}`, reading] as const
})

type Step = 'fill' | 'entries()' | 'open' | 'first sync'

async function usOfPlainMap(step: Step, folder: string, run: number): Promise<number> {
  const path = join(folder, `${run}.json`)
  const save = (map: Map<string, unknown>, to: string) =>
    writeFile(to, JSON.stringify([...map]), { flush: true })
  const load = async () => new Map<string, unknown>(JSON.parse(await readFile(path, 'utf8')))

  const fillUs = await usOf(() => save(new Map(READINGS), path))
  if (step === 'fill') return fillUs
  if (step === 'open') return usOf(load)
  if (step === 'first sync') return usOf(async () => save(await load(), `${path}.copy`))
  const map = await load()
  const copy = () => Array.from(map, ([key, value]) => ({ key, value: { ...(value as object) } }))
  return usOfEach(() => copy().length, 1)
}

async function usOfSharedMap(step: Step, { build, folder }: Trial, run: number): Promise<number> {
  const { startLyre } = build.load<typeof import('lyre')>('.')
  const { openMap } = build.load<typeof import('lyre/maps')>('./maps')
  const start = (name: string) => startLyre({ ...ALONE, state: join(folder, `${name}-${run}`) })
  const open = (lyre: Lyre, findMs = 0): Promise<SharedMap> => openMap(lyre, 'sensors', { findMs })

  await using writer = await start('writer')
  const map = await open(writer)
  const fillUs = await usOf(() => Promise.all(READINGS.map(([key, value]) => map.set(key, value))))
  if (step === 'fill') return fillUs
  if (step === 'entries()') return await usOfEach(() => map.entries().length, 1)
  if (step === 'open') {
    await map.close()
    return await usOf(() => open(writer))
  }

  await using newcomer = await start('newcomer')
  newcomer.requirePeer({ uuid: writer.uuid, endpoint: writer.endpoint as string })
  return await usOf(() => open(newcomer, 60_000))
}

function doorOf(step: Step): Door {
  return {
    name: `a map, ${step}`,
    baseline: 'a Map with a file',
    async measure(trial) {
      const { isBaseline, folder } = trial
      const usOfRun = (run: number) =>
        isBaseline ? usOfPlainMap(step, folder, run) : usOfSharedMap(step, trial, run)
      // This step changes nothing, so it is repeated within one run.
      if (step === 'entries()') return usOfRun(0)

      const times: number[] = []
      for (let run = 0; run < WARM_UP_RUNS + RUNS; run++) times.push(await usOfRun(run))
      return times.slice(WARM_UP_RUNS).sort((one, other) => one - other)[RUNS >> 1] as number
    },
  }
}

export const MAPS: readonly Door[] = (['fill', 'entries()', 'open', 'first sync'] as const).map(
  doorOf,
)
