import { startLyre } from 'lyre'

const lyre = await startLyre({ want: [] })
void lyre.every(10_000, () => lyre.set('temperature', Math.round(200 + 50 * Math.random()) / 10))
