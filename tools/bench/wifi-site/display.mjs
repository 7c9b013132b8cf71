import { startLyre } from 'lyre'

const lyre = await startLyre()
lyre.on('value', () => {})
