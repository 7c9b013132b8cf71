// Ends the waits of a tab on time, also while it cannot reach its server.

import { DELAY_MAX_MS, withDeadline } from './call-queues.ts'

/** The server reports a timeout with its cause, so the tab gives that report a moment to arrive. */
const GRACE_MS = 100

/**
 * Calls back when the server's reply is overdue.
 * @returns a function that prevents it.
 */
export function whenOverdue(timeoutMs: number, callback: (text: string) => void): () => void {
  const ms = timeoutMs + GRACE_MS
  const timer = ms < DELAY_MAX_MS ? setTimeout(() => callback(textOf(timeoutMs)), ms) : undefined
  return () => clearTimeout(timer)
}

/** The reply of the server, or the error of `late` when the reply is overdue. */
export function replyWithin<Result>(
  reply: Promise<Result>,
  timeoutMs: number | undefined,
  late: (text: string) => Error,
): Promise<Result> {
  // The server explains a wrong option.
  if (typeof timeoutMs !== 'number' || timeoutMs < 0) return reply
  return withDeadline(reply, {
    signal: undefined,
    ms: timeoutMs + GRACE_MS,
    late: () => late(textOf(timeoutMs)),
  }) as Promise<Result>
}

function textOf(timeoutMs: number): string {
  return `the server of this page did not answer within ${timeoutMs} ms`
}
