// The variable `TZ` of a program file.

import { readVariable } from '../../../src/node/options/flag-options.ts'
import { TimeZone } from '../time/zone.ts'
import type { Machine } from './process-interface.ts'

/** Gives the process a time zone, or fails the run. */
export function setTimeZone(machine: Machine, value: string): void {
  const zone = TimeZone.find(value.replace(/^:/, '') || 'UTC')
  if (zone === undefined && value !== readVariable(process.env, 'TZ')) {
    machine.refuse(`sets TZ to ${value}`, 'Use the name of a zone, such as Europe/Berlin')
  }
  machine.executionContext.zone = zone
}
