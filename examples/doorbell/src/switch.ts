// src/switch.ts
import { startLyre } from 'lyre'
import { use } from 'lyre/services'
import { lampService } from './lamp-service.ts'
import { network } from './shared.ts'

const lyre = await startLyre({ name: 'switch', want: [], ...network })
const lamp = use(lyre, lampService, { peer: 'porch' })
console.log(await lamp.set(process.argv[2] === 'on'))
await lyre.stop()
