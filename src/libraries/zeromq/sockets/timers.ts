// Timers of sockets, which never keep the process alive.

import type { Timer } from '../../../host/host.ts'
import type { SocketHost } from '../../../host/socket-host.ts'

export const NEVER = Number.POSITIVE_INFINITY

export function weakTimer({ clock }: SocketHost, callback: () => void): Timer {
  const timer = clock.timer(callback)
  timer.unref?.()
  return timer
}

/** For a deadline of the peer. It calls back only after everything that has arrived was read, because we may have been busy. */
export function patientTimer(host: SocketHost, callback: () => void): Timer {
  return weakTimer(host, () => host.clock.defer(callback))
}

/** The instant at which a time ends, where a negative time is for ever. */
export function deadlineOf({ clock }: SocketHost, ms: number): number {
  return ms < 0 ? NEVER : clock.now() + ms
}
