// Measures the soil of one bed: each second for the controllers, and every ten seconds for the log.
import { openFeed } from 'lyre/feeds'

/** @type {import('./shared.mjs').Program} */
export default function sensor(lyre, { readMoisture }) {
  lyre.set('homeassistant/moisture', { unit_of_measurement: '%' }) // also for the page
  lyre.every(1_000, async () => lyre.set('moisture', await readMoisture()))

  /** @type {import('lyre/feeds').Feed} */
  let feed
  lyre.every(10_000, async () => {
    feed ??= await openFeed(lyre, 'readings')
    await feed.append({ moisture: await readMoisture() })
  })
}
