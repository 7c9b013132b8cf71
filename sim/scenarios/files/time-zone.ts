// All threads of Node.js share one time zone, so a program file cannot have its own.

import { readVariable } from '../../../src/node/text-options.ts'
import type { Machine } from './machine.ts'

/** Fails the run if this value of `TZ` would give the program another local time than it has here. */
export function checkTimeZone(machine: Machine, zone: string): void {
  if (zone === readVariable(process.env, 'TZ') || isLocal(zone === '' ? 'UTC' : zone)) return
  machine.refuse(
    `sets TZ to ${zone}`,
    `All programs have the time zone of the simulator, so start it with the variable TZ=${zone}`,
  )
}

function isLocal(timeZone: string): boolean {
  const nameOf = (options: Intl.DateTimeFormatOptions) =>
    new Intl.DateTimeFormat('en', options).resolvedOptions().timeZone
  try {
    return nameOf({ timeZone }) === nameOf({})
  } catch {
    // Intl does not know rules such as CET-1CEST.
    return false
  }
}
