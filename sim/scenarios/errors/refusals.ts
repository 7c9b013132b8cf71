// Decides whether a program's own error may stand for a request or a connection that has failed.

import type { Showing } from '../work/attempts.ts'
import { tellsOfRefusal } from './expected-errors.ts'

/** A program prints an error, or throws for a status, within this time after it has got it. */
export const RECENT_MS = 100
/** A program gives up a request within this time after its last attempt. */
const RETRY_MS = 10_000

/** A port that has refused a connection of node:net. */
export interface ClosedPort {
  readonly refusedAt: number
  /** See `ErrorObserver.handleClosedPort()`. */
  hasServer(): boolean
}

/** The last failures of one process. */
export interface Refusals {
  /** When a request or a connection last failed, except at one of `closedPorts`. */
  refusedAt: number
  readonly closedPorts: Map<string, ClosedPort>
}

/** What has failed before an error. */
interface Refusal extends Pick<Showing, 'afterRefusal'> {
  /**
   * Empty unless ports without a server are its only excuse. A client dials such a port all the
   * time, so an error that merely follows says nothing.
   */
  readonly missingPorts: readonly ClosedPort[]
}

export const NO_REFUSAL: Refusal = { afterRefusal: undefined, missingPorts: [] }

/** @param at when the program has got the error. */
export function findRefusal(
  { refusedAt, closedPorts }: Refusals,
  { error, at }: { readonly error: Error; readonly at: number },
): Refusal {
  const since = at - (error.name === 'Error' ? RETRY_MS : RECENT_MS)
  const ports = [...closedPorts.values()].filter((port) => port.refusedAt >= since)
  const lastAt = Math.max(refusedAt, ...ports.map((port) => port.refusedAt))
  if (lastAt < since) return NO_REFUSAL

  // An error in the instant of a refusal is thrown in place of the socket's error.
  const isExplained =
    refusedAt >= since ||
    ports.some((port) => port.hasServer() || port.refusedAt === at) ||
    tellsOfRefusal(error)
  return {
    afterRefusal: at <= lastAt + RECENT_MS ? 'at once' : 'later',
    missingPorts: isExplained ? [] : ports,
  }
}
