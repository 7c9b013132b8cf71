// The loop behind every(). It continues after a round throws, and ends when the node stops.

import { onAbort, pause } from '../../base/abort-signals.ts'
import { checkSignal, checkType } from '../../base/argument-checks.ts'
import { noteHandlerFailure } from '../../base/failure-observer.ts'
import type { NodeClock } from '../../base/node-clock.ts'
import { ResettableTimer } from '../../base/resettable-timer.ts'
import { hideSecrets } from '../../base/secret-redaction.ts'
import { watchedTimers } from '../../base/timer-observer.ts'
import { noteDone } from '../../base/work-observer.ts'
import { UsageError } from '../../errors.ts'
import type { Run } from '../run/run.ts'
import { type WarningNode, Warnings } from '../warnings/warnings.ts'
import type { WorkContext } from './work-context.ts'

/** One round of every(). `signal` is aborted when the loop ends. */
export type Round = (context: { readonly signal: AbortSignal }) => unknown

/** What the loop needs of its node. */
type LoopNode = WarningNode & { readonly clock: NodeClock }

type Timers = Pick<NodeClock, 'schedule'>

interface Loop {
  readonly ms: number
  readonly subject: string
  /** They end the pauses between rounds. */
  readonly timers: Timers
  /** Gets the error of each round, also of one that ends after the loop. */
  readonly onError: ((error: unknown) => void) | undefined
}

interface Surroundings extends Partial<Pick<Loop, 'timers' | 'onError'>> {
  /** The loop ends with this run. */
  readonly run: Run
  /** Only for the loops of the program. */
  readonly work?: WorkContext
}

/**
 * A round counts as stuck once it exceeds both this time and this multiple of the interval or of
 * the longest round so far.
 */
const STUCK_MS_MIN = 30_000
const STUCK_FACTOR = 3
/** A failed round raises no problem if the next one succeeds within this time. */
const FAILING_MS = 5_000

/** The running loops of each node, in the order of their starts. */
const loopsOfNodes = new WeakMap<LoopNode, Set<Loop>>()

/** See `Lyre.every()`. */
export function repeat(
  node: LoopNode,
  ms: number,
  round: Round,
  options: { readonly signal?: AbortSignal | undefined; readonly name?: string | undefined },
  { timers = node.clock, onError, run, work }: Surroundings,
): Promise<void> {
  const { signal, name = `every(${ms})` } = options ?? {}
  checkType('name', name, 'string')
  if (!Number.isFinite(ms) || ms < 1) {
    throw new UsageError(`every() takes a number of milliseconds from 1, not ${String(ms)}`)
  }
  if (typeof round !== 'function') throw new UsageError('every() takes milliseconds and a function')
  const owner = work?.current?.owner
  if (signal?.aborted || owner?.signal.aborted) return Promise.resolve()
  checkSignal(signal)

  const ending = new AbortController()
  const end = () => ending.abort()
  const unlistens = [onAbort(signal, end), onAbort(owner?.signal, end)]

  /** The running round, unless it has called stop(), and so may be waiting for that. */
  let awaitedRound: { release?: () => void } | undefined
  const releaseStop = (): void => {
    awaitedRound?.release?.()
    awaitedRound = undefined
  }
  const watched: Round = async (context) => {
    if (owner?.mayRun() === false) return
    awaitedRound = {}
    try {
      await (work === undefined
        ? round(context)
        : work.runRound(awaitedRound, () => round(context)))
    } finally {
      releaseStop()
    }
  }

  const endRounds = (): Promise<void> | undefined => {
    end()
    const current = awaitedRound
    return (
      current &&
      new Promise((resolve) => {
        current.release = resolve
      })
    )
  }
  unlistens.push(
    run.onStop('call', () => {
      if (work?.current?.round === awaitedRound) releaseStop()
    }),
    run.onStop('rounds', endRounds),
    run.onStop('end', end),
  )

  const loop = { ms, subject: name, timers, onError }
  const loops = loopsOfNodes.get(node) ?? new Set()
  loopsOfNodes.set(node, loops.add(loop))
  const running: Promise<void> = runRounds(node, loop, watched, ending.signal).finally(() => {
    loops.delete(loop)
    for (const unlisten of unlistens) unlisten()
  })
  owner?.adopt(running)
  return running
}

async function runRounds(
  node: LoopNode,
  loop: Loop,
  round: Round,
  signal: AbortSignal,
): Promise<void> {
  const { clock } = node
  const { ms, subject, timers } = loop
  const rounds = { schedule: watchedTimers((delayMs, next) => timers.schedule(delayMs, next), ms) }
  const warnings = new Warnings(node)

  let longestMs = ms
  let hasSucceeded = false
  let hasTakenSignal = false
  const context = {
    get signal(): AbortSignal {
      hasTakenSignal = true
      return signal
    },
  }

  // A round such as saveFeed() is meant to run until its signal is aborted, so it is not stuck. The
  // loop only restarts it after an error.
  const runsOn = (): boolean => hasTakenSignal && !hasSucceeded
  const stuck = new ResettableTimer(clock, () => {
    if (runsOn()) {
      warnings.end('round-failed')
      return
    }
    const text = `a round of ${subject} has not ended, so its loop stands still: give each wait in it a time limit`
    warnings.raise('round-stuck', text, { subject })
  })

  const unlisten = onAbort(signal, () => {
    stuck.close()
    warnings.close()
  })

  while (!signal.aborted) {
    const beganAt = clock.now()
    stuck.set(beganAt + Math.max(STUCK_MS_MIN, STUCK_FACTOR * longestMs))
    try {
      await round(context)
      hasSucceeded = true
      noteDone('rounds', round)
      warnings.clear('round-stuck')
      warnings.end('round-failed')
    } catch (error) {
      loop.onError?.(error)
      warnings.clear('round-stuck')
      const cause = causeOf(error, rankOf(node, loop))
      const options = { subject, topic: '', cause, error, afterMs: FAILING_MS }
      if (!signal.aborted) {
        const text = textOf(error, subject)
        // A simulation has to know the round of the error before the warning reports it.
        noteHandlerFailure({ error, handler: round, roundText: text })
        warnings.raise('round-failed', text, options)
      }
    }

    stuck.clear()
    if (!runsOn()) longestMs = Math.max(longestMs, clock.now() - beganAt)
    if (!signal.aborted) await pause(rounds, Math.max(0, beganAt + ms - clock.now()), signal)
  }

  unlisten()
}

function textOf(error: unknown, subject: string): string {
  const { message } = Object(error) as { readonly message?: unknown }
  const reason = hideSecrets(String(message ?? error))
  // The reason comes first, because a phone shows only the beginning.
  return `${reason} (a round of ${subject} failed, and the loop goes on)`
}

/** The number of earlier loops that have the same subject. */
function rankOf(node: LoopNode, loop: Loop): number {
  const loops = [...(loopsOfNodes.get(node) ?? [])]
  return loops.filter(({ subject }) => subject === loop.subject).indexOf(loop)
}

/**
 * A word by which a deploy tells a new failure from a previous one: `EIO` or `TypeError`, and
 * `TypeError#2` in the second loop of a subject.
 */
function causeOf(error: unknown, rank: number): string {
  const { code, name } = Object(error)
  const word = [code, name].find((one) => typeof one === 'string' && /^\w+$/.test(one)) ?? 'thrown'
  return rank > 0 ? `${word}#${rank + 1}` : word
}
