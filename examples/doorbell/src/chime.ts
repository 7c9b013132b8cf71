// src/chime.ts
import { startLyre, typedGroup } from 'lyre'
import { network, Ring } from './shared.ts'

const lyre = await startLyre({ name: 'chime', want: [], ...network })
typedGroup(lyre, 'BELL', Ring).subscribe(({ value }) => {
  console.log(`ding dong at the ${value.door} door`)
})
console.log('ready')
