// src/bell.ts
import { createInterface } from 'node:readline'
import { startLyre, typedGroup } from 'lyre'
import { openFeed } from 'lyre/feeds'
import { network, Ring } from './shared.ts'

const lyre = await startLyre({ name: 'bell', state: 'state/bell', want: [], ...network })
const bell = typedGroup(lyre, 'BELL', Ring)
const rings = await openFeed(lyre, 'rings', { schema: Ring })

console.log('press Enter to ring')
for await (const _ of createInterface({ input: process.stdin })) {
  bell.shout({ door: 'front' })
  await rings.append({ door: 'front' })
  console.log('saved')
}
await lyre.stop()
