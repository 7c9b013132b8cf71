// The clock that a node offers to programs. In a simulation it is virtual, so programs that use it
// can be tested there unchanged.

import { bytesToUuid } from '../../protocol/base/bytes.ts'
import type { Clock, Host } from '../host/host.ts'
import { watchedTimers } from './timer-observer.ts'

/** Time and timers of a node, real or simulated. */
export interface NodeClock {
  /** Monotonic time in milliseconds, from an arbitrary start. */
  now(): number
  /** The time of day in whole milliseconds since 1970. It may be set to any time. */
  wall(): number
  /**
   * Milliseconds since the machine booted. Unlike now(), it includes the time that the machine
   * slept, and all processes of one boot agree on it. Use it for leases and ages.
   */
  uptime(): number
  /**
   * 32 hexadecimal digits that change when the machine boots. Values of uptime() can be compared
   * only within one boot.
   */
  bootId(): string
  /**
   * Calls back once after `ms` milliseconds.
   * @returns a function that prevents it.
   */
  schedule(ms: number, callback: () => void): () => void
  /** Calls back soon, after everything that can be read now has been read. */
  defer(callback: () => void): void
}

/** An instant that a later process can compare with its own time. */
export interface Stamp {
  readonly bootId: string
  readonly uptimeMs: number
}

/** The present instant. */
export function stampOf(clock: NodeClock): Stamp {
  return { bootId: clock.bootId(), uptimeMs: Math.round(clock.uptime()) }
}

/**
 * A lower bound for the time since a stamp. After a reboot it is just the uptime, because the wall
 * clock may be wrong.
 */
export function msSince({ bootId, uptimeMs }: Stamp, clock: NodeClock): number {
  return Math.max(0, clock.uptime() - (bootId === clock.bootId() ? uptimeMs : 0))
}

type LentClock = Omit<Required<Clock>, 'gather' | 'afterPromises'>

/** Wraps a host's clock, and supplies defaults if it lacks uptime() or bootId(). */
export function clockOf(host: Host): LentClock {
  const { clock } = host
  let bootId: string | undefined
  return {
    now: () => clock.now(),
    wall: () => clock.wall(),
    uptime: () => clock.uptime?.() ?? clock.now(),
    bootId() {
      bootId ??= clock.bootId?.() ?? bytesToUuid(host.random(16))
      return bootId
    },
    timer: (callback) => clock.timer(callback),
    defer: (callback) => clock.defer(callback),
  }
}

/**
 * Creates the NodeClock that programs use.
 * @param woke called after each callback, because the callback may have settled a promise.
 */
export function lendClock(clock: LentClock, woke: () => void): NodeClock {
  const awaking = (callback: () => void) => () => {
    callback()
    woke()
  }
  return {
    now: () => clock.now(),
    wall: () => clock.wall(),
    uptime: () => clock.uptime(),
    bootId: () => clock.bootId(),
    schedule: watchedTimers((ms, callback) => {
      const timer = clock.timer(awaking(callback))
      timer.set(clock.now() + ms)
      return () => timer.set(Number.POSITIVE_INFINITY)
    }),
    defer: (callback) => clock.defer(awaking(callback)),
  }
}
