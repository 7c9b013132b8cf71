// The one way to take part in stop(), for the parts of a node, for libraries and for loops.
// ending/ calls the steps, and warns of the work that participants report as unsent.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { CallSite } from '../../base/call-site.ts'
import { requireInternals } from '../../base/internals.ts'

/**
 * Sends what a library has queued. If it returns a promise, stop() waits for that.
 * `signal` is aborted when stop() waits no longer.
 */
export type StopHook = (context: {
  readonly signal: AbortSignal
  /** How long the node waits for the hook, from the beginning of the first hook. */
  readonly timeoutMs: number
  /** Whether the stop follows a signal, such as that of Ctrl-C. */
  readonly isSignalled?: boolean
}) => unknown

/** Work of the program that may not reach its peers. */
export interface Unsent {
  /** Such as `3 messages`, or `the value of` with a `key`. */
  readonly what: string
  /** Work with the same `what` is named once, with all its keys. */
  readonly key?: string
  /** The names of the peers that lack it. */
  readonly peers?: readonly string[]
  /** Whether it ends with the node anyway, as a live value does, or no known peer waits for it. */
  readonly endsWithNode: boolean
  /** Whether the node has met no peer at all, so that more time would not have helped. */
  readonly isAlone?: boolean
}

/** Takes the work that a participant of a stop has given up on. */
export type ReportUnsent = (unsent: readonly Unsent[]) => void

/** A trap that has its own warning, and that only an exit by a signal excuses. */
export interface EndWarning {
  readonly code: 'feed-unfetched'
  readonly advice: string
  readonly site: CallSite
}

/** How long a stop waits for the delivery of work. */
export interface DeliveryLimits {
  readonly signal: AbortSignal | undefined
  readonly timeoutMs: number
}

/** The exit of a process whose node has not stopped. */
export interface Exit {
  /** Takes the work that cannot leave, for the one warning. */
  readonly unsent: Unsent[]
  /** Takes the warnings that a stop would have given. */
  readonly usageWarnings: EndWarning[]
  /**
   * Takes the peers that may not have started a call of this node yet. They get no GOODBYE at once,
   * because that would cancel the call.
   */
  readonly callees: Set<Uuid>
  /** Writes all that is queued for peers. */
  write(): void
  /**
   * Whether all that was written to a connection can arrive without the process.
   * @param unreadBytes the peer is known to have read all but these last bytes.
   */
  isFlushed(connection: number, unreadBytes: number): boolean
}

/**
 * The steps of a stop, in their order. All are optional. A step that returns a promise is awaited,
 * but only for its share of the time.
 */
export interface StopParticipant {
  /** stop() was called. The code that has called it is still running. */
  handleStopCall?(): void
  /**
   * Like handleStopCall(). The stop begins only after the reader of a feed has finished its entry.
   */
  finishReading?(): Promise<unknown> | undefined
  /**
   * Ends a loop.
   * @returns the end of its running round, if it has one.
   */
  endLoop?(): Promise<void> | undefined
  /**
   * Refuses new requests of peers.
   * @returns the end of the running ones, if there are any.
   */
  finishRequests?(): Promise<void> | undefined
  /** Aborts the signals of the requests that still run. They may answer all the same. */
  hurryRequests?(): void
  /** Sends or saves what is queued. This is the hook of `lyre.beforeStop()`. */
  readonly flush?: (context: Parameters<StopHook>[0], report: ReportUnsent) => unknown
  /**
   * Whether `flush` closes a store, which has to stay open until rounds and requests have ended.
   */
  readonly servesHandlers?: boolean
  /**
   * Hands the last work of the program over to the peer machine, within `timeoutMs`, and
   * reports what is left. It never rejects.
   * @returns undefined if nothing is pending.
   */
  deliver?(limits: DeliveryLimits, report: ReportUnsent): Promise<unknown> | undefined
  /** The node is about to say goodbye. Connections to peers still work. */
  leave?(): void | Promise<void>
  /** The connections to peers are closed. The last participant stops first. */
  stop?(lingerMs: number): void | Promise<void>
  /** The caller of stop() waits no longer, so end the waits of leave() and stop(). */
  abort?(): void
  /**
   * The process exits before the other steps are done. Sends what can leave at once, and names the
   * rest. It may be called twice.
   */
  exit?(exit: Exit): void
}

/**
 * Registers a participant for every stop of a node.
 * @returns a function that removes it.
 */
export function joinStop(node: object, participant: StopParticipant): () => void {
  return requireInternals(node).shutdown.join(participant)
}
