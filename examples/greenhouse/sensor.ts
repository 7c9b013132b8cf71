// Measures the soil of one bed: each second for the controllers, and every ten seconds for the log.
import { startLyre, typedValues } from 'lyre'
import { type Feed, openFeed } from 'lyre/feeds'
import { connectHardware } from './hardware.ts'
import { type Reading, valueKeys } from './shared.ts'

const lyre = await startLyre({ want: [] })
const { readMoisture } = connectHardware(lyre)
const live = typedValues(lyre, valueKeys)
void lyre.every(1_000, async () => live.set('moisture', await readMoisture()))

let feed: Feed<Reading> | undefined
void lyre.every(10_000, async () => {
  feed ??= await openFeed<Reading>(lyre, 'readings')
  await feed.append({ moisture: await readMoisture() })
})
