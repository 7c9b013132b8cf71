// src/daylight.ts
import { startLyre, typedValues } from 'lyre'
import { network, valueKeys } from './shared.ts'

const readLux = () => Number(process.argv[2] ?? 10) // read your light sensor here

const lyre = await startLyre({ name: 'daylight', want: [], ...network })
const live = typedValues(lyre, valueKeys)
void lyre.every(1_000, () => live.set('lux', readLux()))
