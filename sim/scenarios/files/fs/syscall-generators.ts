// Each function of node:fs is written once, as a generator of system calls. These drivers run it
// synchronously or asynchronously.

import { constants } from 'node:os'
import { codeOf } from '../../../../src/base/disk-helpers.ts'
import type { FileCalls, FileSystem } from '../../../../src/host/disk/file-system.ts'

type Call = readonly [name: keyof FileCalls, ...args: unknown[]]

/** A generator that yields system calls, and is resumed with the result or the error of each. */
export type Steps<Result> = Generator<Call, Result, unknown>

/** One system call. */
export function* call<Name extends keyof FileCalls>(
  name: Name,
  ...args: Parameters<FileCalls[Name]>
): Steps<ReturnType<FileCalls[Name]>> {
  return (yield [name, ...args]) as ReturnType<FileCalls[Name]>
}

/** @returns undefined if the steps fail with one of these codes. */
export function* unless<Result>(
  codes: readonly string[],
  steps: Steps<Result>,
): Steps<Result | undefined> {
  try {
    return yield* steps
  } catch (error) {
    if (codes.includes(codeOf(error) as string)) return undefined
    throw error
  }
}

export function runBlocking<Result>(fs: FileSystem, steps: Steps<Result>): Result {
  let step = steps.next()
  while (!step.done) {
    let result: unknown
    try {
      result = Reflect.apply(fs.call, fs, step.value)
    } catch (error) {
      step = steps.throw(withErrno(error))
      continue
    }
    step = steps.next(result)
  }
  return step.value
}

export async function runInBackground<Result>(
  fs: FileSystem,
  steps: Steps<Result>,
): Promise<Result> {
  let step = steps.next()
  while (!step.done) {
    let result: unknown
    try {
      result = await Reflect.apply(fs.request, fs, step.value)
    } catch (error) {
      step = steps.throw(withErrno(error))
      continue
    }
    step = steps.next(result)
  }
  return step.value
}

function withErrno(error: unknown): unknown {
  const number: unknown = Reflect.get(constants.errno, String(codeOf(error)))
  return typeof number === 'number' ? Object.assign(error as Error, { errno: -number }) : error
}

/**
 * Makes a generator abortable: once the signal is aborted, each further system call throws, except
 * close().
 */
export function* abortable<Result>(steps: Steps<Result>, signal: AbortSignal): Steps<Result> {
  let step = steps.next()
  while (!step.done) {
    let result: unknown
    try {
      if (signal.aborted && step.value[0] !== 'close') throw abortError(signal)
      result = yield step.value
    } catch (error) {
      step = steps.throw(error)
      continue
    }
    step = steps.next(result)
  }
  return step.value
}

function abortError({ reason }: AbortSignal): Error {
  const error = new Error('The operation was aborted', { cause: reason })
  return Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' })
}
