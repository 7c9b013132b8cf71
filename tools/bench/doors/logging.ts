/** What `lyre.log()` costs a node that keeps its records for a collector, beside pino. */

import type { LogFields, LogLevel } from 'lyre'
import { pino } from 'pino'
import { ALONE, type Door, usOfEach } from './door.ts'

const FLAT = { room: 'cellar', celsius: 18.5, isOpen: true }
const NESTED = {
  request: { method: 'GET', url: 'http://hub.local/rooms/7', headers: { accept: 'text/html' } },
  reading: FLAT,
  tags: ['north', 'wine'],
}

function doorOf(about: string, level: LogLevel & ('info' | 'error'), fields: LogFields): Door {
  return {
    name: `log(), ${about}`,
    baseline: 'pino',
    async measure({ build, isBaseline }) {
      if (isBaseline) {
        const logger = pino({}, { write() {} })
        return usOfEach(() => logger[level](fields, 'a reading'), 100)
      }
      await using lyre = await build.load<typeof import('lyre')>('.').startLyre(ALONE)
      lyre.on('warning', () => {}).logLevel = 'info'
      return await usOfEach(() => lyre.log(level, 'a reading', fields), 100)
    },
  }
}

export const LOGGING: readonly Door[] = [
  doorOf('flat fields', 'info', FLAT),
  doorOf('a nested object', 'info', NESTED),
  doorOf('an error', 'error', { err: new RangeError('the sensor gave no reading') }),
]
