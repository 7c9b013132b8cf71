// Timers of sockets, which never keep the process alive.

import type { Timer } from '../../../host/host.ts'
import type { SocketHost } from '../../../host/socket-host.ts'

export const NEVER = Number.POSITIVE_INFINITY

export function weakTimer({ clock }: SocketHost, callback: () => void): Timer {
  const timer = clock.timer(callback)
  timer.unref?.()
  return timer
}

/**
 * A timer for a peer's deadline. It fires only after pending input was read, because this process
 * may have been blocked.
 */
export function deferredTimer(host: SocketHost, callback: () => void): Timer {
  return weakTimer(host, () => host.clock.defer(callback))
}

/** The deadline for a timeout. A negative timeout means never. */
export function deadlineOf({ clock }: SocketHost, ms: number): number {
  return ms < 0 ? NEVER : clock.now() + ms
}
