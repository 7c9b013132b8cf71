// The third vote, with which a controller can take over when the other one fails.
import { startLyre } from 'lyre'
import { vote } from 'lyre/leaders'
import { voters } from './shared.ts'

const lyre = await startLyre({ want: [] })
await vote(lyre, 'gardener', { voters })
