// src/history.ts
import { startLyre } from 'lyre'
import { openFeed } from 'lyre/feeds'
import { network, Ring } from './shared.ts'

const lyre = await startLyre({ name: 'history', state: 'state/history', want: [], ...network })
const rings = await openFeed(lyre, 'rings', { schema: Ring })
await rings.read(({ value, writtenAt }) => {
  console.log(`${new Date(writtenAt).toLocaleString()}: a visitor at the ${value.door} door`)
})
