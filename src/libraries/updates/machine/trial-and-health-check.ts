// Tests the visible version: `trial` starts it, and `check` must then keep succeeding until the
// probation is over.

import {
  joinFailures,
  OutputError,
  type TrialFailure,
} from '../../../../protocol/base/trial-failure.ts'
import { PROBATION_MS } from '../../../../protocol/files/releases.ts'
import { onAbort, pause, type Scope, TimeoutError, withoutOwnSecrets } from '../../kit.ts'
import type { Trial, UpdateOptions } from './options.ts'
import { runProbation } from './probation.ts'

const TRIAL_MS = 60_000

/** The dependencies of a trial. */
export interface TrialContext {
  readonly options: UpdateOptions
  /** Closing this scope interrupts the trial. */
  readonly scope: Scope
}

/** Whether the options ask for a trial or a check. */
export function triesVersions({ trial, check }: UpdateOptions): boolean {
  return trial !== undefined || check !== undefined
}

/**
 * Runs the trial and the probation. After a rollback, the version is checked only once.
 * @param probationMs the release's probation time, if the version was deployed.
 * @returns why the version fails, if it does.
 * @throws the reason of the signal, because an interrupted trial has not failed.
 */
export async function tryVersion(
  context: TrialContext,
  facts: Omit<Trial, 'signal'>,
  probationMs: number = context.options.probationMs ?? PROBATION_MS,
): Promise<TrialFailure | undefined> {
  const { options, scope } = context
  const { clock } = scope.lyre
  const failure = await tryOnce(context, 'trial', facts)
  if (failure !== undefined || options.check === undefined) return failure
  if (facts.isReturn) return await tryOnce(context, 'check', facts)

  const startedAt = clock.now()
  const waiting = { now: () => clock.now(), pause: (ms: number) => pause(clock, ms, scope.signal) }
  const failed = await runProbation(probationMs, waiting, () => tryOnce(context, 'check', facts))
  const seconds = Math.round((clock.now() - startedAt) / 1_000)
  return failed && joinFailures(`after ${seconds} s of probation: `, failed)
}

/**
 * Calls `trial` or `check` once, if it is set.
 * @returns why it failed, or undefined if it passed.
 */
export async function tryOnce(
  { scope, options }: TrialContext,
  step: 'trial' | 'check',
  facts: Omit<Trial, 'signal'>,
): Promise<TrialFailure | undefined> {
  const { [step]: act, trialMs = TRIAL_MS } = options
  const { signal } = scope
  signal.throwIfAborted()

  // Use a plain controller: a scope would also abort the signal after a passed trial, and so end a
  // program started with it.
  const ending = new AbortController()
  const forget = onAbort(signal, () => ending.abort(signal.reason))
  const cancel = scope.after(trialMs, () =>
    ending.abort(new TimeoutError(`its ${step} took longer than ${trialMs / 1_000} s`)),
  )

  try {
    const result = await new Promise((resolve, reject) => {
      ending.signal.addEventListener('abort', () => reject(ending.signal.reason))
      Promise.resolve(act?.({ ...facts, signal: ending.signal })).then(resolve, reject)
    })
    return result === false ? { reason: `its ${step} returned false` } : undefined
  } catch (error) {
    signal.throwIfAborted()
    if (error instanceof OutputError)
      return { reason: error.message, reasonParts: error.reasonParts }
    return { reason: withoutOwnSecrets(error instanceof Error ? error.message : String(error)) }
  } finally {
    cancel()
    forget()
  }
}
