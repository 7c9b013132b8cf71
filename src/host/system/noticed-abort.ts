// Aborts a signal, and finds out whether its user notices that. Node.js has no API for this, so
// each doubt counts as noticed. Spec: jobs.md 8.

import { getEventListeners } from 'node:events'
import type { Clock } from '../host.ts'

/** @returns a function that says whether any code has noticed the abort so far. */
export function abortAndWatch(
  controller: AbortController,
  reason: Error,
  clock: Pick<Clock, 'defer'>,
): () => boolean {
  const signals = withFollowers(controller.signal)
  const listeners = signals.flatMap((signal) => getEventListeners(signal, 'abort'))
  let isNoticed = !listeners.every(isOfFetch) || !areFollowersVisible()
  const notice = (): void => {
    isNoticed = true
  }

  // A running fetch() rejects at once, and it or its caller reads the reason.
  let mayFetchReject = listeners.length > 0
  clock.defer(() => {
    mayFetchReject = false
  })
  // The stack comes first, because V8 reads the other two when it formats that.
  watchReads(reason, ['stack', 'name', 'message'], notice)

  const mayHideRead = mayFetchReject && !isNoticed && hidesLateReads()
  if (mayHideRead) abortAndWatchRejections(controller, reason, notice)
  else controller.abort(reason)
  for (const signal of signals) watchSignal(signal, notice)
  return () => isNoticed || mayFetchReject
}

/**
 * Before undici 7.22, reading the body of an aborted response throws a new error in place of the
 * reason, so that read cannot be seen.
 */
function hidesLateReads(): boolean {
  const { undici = '' } = process.versions
  const [major = 0, minor = 0] = undici.split('.').map(Number)
  return major < 7 || (major === 7 && minor < 22)
}

/** The stream of an unread body rejects a promise when the abort breaks it. */
function abortAndWatchRejections(
  controller: AbortController,
  reason: Error,
  onRejected: () => void,
): void {
  const { promiseHooks } = process.getBuiltinModule('node:v8')
  const settled: Promise<unknown>[] = []
  const unhook = promiseHooks.onSettled((promise) => settled.push(promise))
  controller.abort(reason)
  unhook()
  for (const promise of settled) promise.catch((error) => error === reason && onRejected())
}

/**
 * Whether a listener belongs to the fetch() of Node.js, which removes it only when the finished
 * request is collected as garbage. A copy of undici from npm may hide reads, so it does not count.
 */
function isOfFetch(listener: unknown): boolean {
  // A program that never fetches must not load fetch(), which it may have turned off.
  if (!String(listener).includes('requestFinalizer')) return false
  const { signal } = new AbortController()
  new Request('data:,', { signal })
  return getEventListeners(signal, 'abort').some((own) => String(own) === String(listener))
}

/** The results of AbortSignal.any() follow their source without a listener. */
function withFollowers(source: AbortSignal): AbortSignal[] {
  const key = Object.getOwnPropertySymbols(source).find(
    ({ description }) => description === 'kDependantSignals',
  )
  const references: Iterable<WeakRef<AbortSignal>> = (key && Reflect.get(source, key)) ?? []
  return [source, ...[...references].flatMap((reference) => reference.deref() ?? [])]
}

/** Tries a follower from before an abort and one from after it, because Node.js may change. */
function areFollowersVisible(): boolean {
  const controller = new AbortController()
  const early = AbortSignal.any([controller.signal])
  const isEarlyVisible = withFollowers(controller.signal).includes(early)

  let isLateVisible = false
  controller.abort(controller)
  watchSignal(controller.signal, () => {
    isLateVisible = true
  })
  AbortSignal.any([controller.signal])
  return isEarlyVisible && isLateVisible
}

/** AbortSignal.any() reads the reason of an aborted source through a symbol. */
function watchSignal(signal: AbortSignal, onRead: () => void): void {
  const symbols = Object.getOwnPropertySymbols(signal)
  const ofReason = symbols.filter((symbol) => Reflect.get(signal, symbol) === signal.reason)
  watchReads(signal, ['aborted', 'reason', 'throwIfAborted', ...ofReason], onRead)
}

function watchReads(object: object, keys: readonly PropertyKey[], onRead: () => void): void {
  for (const key of keys) {
    let value: unknown = Reflect.get(object, key)
    const get = (): unknown => {
      onRead()
      return value
    }
    const set = (next: unknown): void => {
      value = next
    }
    Object.defineProperty(object, key, { get, set, configurable: true })
  }
}
