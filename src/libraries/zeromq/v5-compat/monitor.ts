// The events of `monitor()`, as version 5 names them.

import type { Event } from '../sockets/events.ts'

/** In the order of their bits in libzmq. */
const NAMES = new Map<Event['type'], string>([
  ['connect', 'connect'],
  ['connect:delay', 'connect_delay'],
  ['connect:retry', 'connect_retry'],
  ['bind', 'listen'],
  ['bind:error', 'bind_error'],
  ['accept', 'accept'],
  ['accept:error', 'accept_error'],
  ['close', 'close'],
  ['close:error', 'close_error'],
  ['disconnect', 'disconnect'],
])

/** The names of the events of `monitor()`, by their numbers in libzmq. */
export const events: Readonly<Record<number, string>> = Object.fromEntries(
  [...NAMES.values()].map((name, bit) => [2 ** bit, name]),
)

/** @returns the arguments of `emit()`, or undefined if version 5 has no such event. */
export function emissionOf(event: Event): [name: string, ...values: unknown[]] | undefined {
  const name = NAMES.get(event.type)
  if (name === undefined || !('address' in event)) return undefined
  if ('error' in event && 'errno' in event.error) {
    return [name, event.error.errno, event.address, event.error]
  }
  // Where we pass 0, libzmq passes a file descriptor.
  return [name, 'interval' in event ? event.interval : 0, event.address]
}
