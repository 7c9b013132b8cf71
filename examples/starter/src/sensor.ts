// Publishes the temperature each second.
import { startLyre, typedValues } from 'lyre'
import { valueKeys } from './shared.ts'

const lyre = await startLyre({ want: [] }) // subscribes to no values
const live = typedValues(lyre, valueKeys)

void lyre.every(1_000, () => {
  const celsius = 20 + 3 * Math.sin(Date.now() / 5_000) // read your thermometer here
  live.set('temperature', Math.round(celsius * 10) / 10)
})
