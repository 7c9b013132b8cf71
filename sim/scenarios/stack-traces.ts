// Describes errors, and finds the lines of the user's own code in their stacks.

import { isAbsolute } from 'node:path'
import { inspect, types } from 'node:util'
import type { CallSite } from '../../src/base/call-site.ts'
import { framesOf, isOfUser, placeOf, userPlaceOf } from '../../src/base/stack-frames.ts'

/** Enough frames to get from the depths of a node to the program that called it. */
const FRAMES_MAX = 40
const CAUSES_MAX = 5
/** Matches the names of built-in errors, which a subclass inherits unless it sets its own name. */
const BUILT_IN_NAME = /^(Aggregate|Eval|Range|Reference|Syntax|Type|URI)?Error$/

const origins = new WeakMap<object, CallSite>()

/**
 * Lets reports name the line that has opened a socket, which the stack of its error lacks. The
 * error itself stays as on Node.js.
 */
export function noteOrigin(error: unknown, site: CallSite): void {
  if (isError(error) && !origins.has(error)) origins.set(error, site)
}

/**
 * The frames of an error and of its causes that are outside of Node.js and Lyre, or all frames of
 * the error if there are none. Undefined without a stack.
 */
export function userStack(error: unknown): string | undefined {
  const frames = framesWithOrigin(Object(error))
  const lines = frames.filter(isOfUser)

  for (const cause of causesOf(error).filter(isError)) {
    const added = framesWithOrigin(cause).filter(
      (frame) => isOfUser(frame) && !lines.includes(frame),
    )
    const [headline] = describeOne(cause).split('\n')
    if (added.length > 0) lines.push(`caused by ${headline}`, ...added)
  }

  return (lines.length > 0 ? lines : frames).map((line) => line.trim()).join('\n') || undefined
}

function framesWithOrigin(error: CallSite): string[] {
  return [...framesOf(error.stack), ...framesOf(origins.get(error)?.stack)]
}

/** The file and line of the user's code that runs now, or that created an error. */
export function userSite(error?: unknown): string | undefined {
  const restore = deepenStacks()
  const { stack } = (error ?? new Error()) as Error
  restore()
  return userPlaceOf(stack)
}

/** The locations in a stack that are in the user's own files, the innermost first. */
export function ownSites({ stack }: { readonly stack?: unknown }): string[] {
  const places = framesOf(stack).filter(isOfUser).map(placeOf)
  return places.filter((place) => !place.includes('node_modules'))
}

/** The file of the user or of a package whose code runs now. */
export function callingFile(): string | undefined {
  const frame = framesOf(new Error().stack).find(isOfUser)
  return frame && placeOf(frame).replace(/:\d+:\d+$/, '')
}

/** The package that the user's own code has called: the outermost one on the current stack. */
export function calledPackage(): string | undefined {
  return calledPackages().at(-1)
}

/** The packages on the current stack, from the innermost to the one that the user has called. */
export function calledPackages(): string[] {
  const limit = Error.stackTraceLimit
  // No limit, because each level of nested imports adds two frames.
  Error.stackTraceLimit = Number.POSITIVE_INFINITY
  const places = framesOf(new Error().stack).filter(isOfUser).map(placeOf)
  Error.stackTraceLimit = limit
  const own = places.findIndex((place) => !place.includes('node_modules') && isAbsolute(place))
  const inner = places.slice(0, own < 0 ? undefined : own).filter((place) => isAbsolute(place))
  return inner.flatMap((place) => packageOf(place) ?? [])
}

/** The name of the package that has a file. */
export function packageOf(path: string): string | undefined {
  return /.*node_modules\/((@[^/]+\/)?[^/]+)/.exec(path.replaceAll('\\', '/'))?.[1]
}

/** Whether the innermost frame is code of the user or of a package. */
export function beginsAtUser({ stack }: { readonly stack?: unknown }): boolean {
  return isOfUser(framesOf(stack)[0] ?? '')
}

/** Whether the innermost frame outside of Node.js and Lyre is code of a package. */
export function isInPackage({ stack }: { readonly stack?: unknown }): boolean {
  return framesOf(stack).find(isOfUser)?.includes('node_modules') === true
}

/**
 * Raises Error.stackTraceLimit, so that stacks reach the user's code.
 * @returns a function that restores the limit.
 */
export function deepenStacks(): () => void {
  const before = Error.stackTraceLimit
  Error.stackTraceLimit = Math.max(before, FRAMES_MAX)
  return () => {
    Error.stackTraceLimit = before
  }
}

/** The name and message of an error and of its causes, or whatever else was thrown. */
export function describeError(error: unknown): string {
  let text = describeOne(error)
  for (const cause of causesOf(error)) {
    // Many errors quote the message of their cause.
    const isQuoted = isError(cause) && cause.message !== '' && text.includes(cause.message)
    if (!isQuoted) text += `, caused by ${describeOne(cause)}`
  }
  return text
}

/**
 * What an error wraps as its `cause` or as the `errors` of an AggregateError, the nearest first.
 */
export function causesOf(error: unknown): unknown[] {
  const found = new Set([error])
  for (const outer of found) {
    if (!isError(outer)) continue
    const { cause, errors } = outer as Partial<AggregateError>
    const isAggregate = outer instanceof AggregateError && Array.isArray(errors)
    for (const inner of [cause, ...(isAggregate ? errors : [])]) {
      if (inner !== undefined && found.size <= CAUSES_MAX) found.add(inner)
    }
  }
  return [...found].slice(1)
}

function isError(value: unknown): value is Error {
  return types.isNativeError(value) || value instanceof Error
}

function describeOne(error: unknown): string {
  if (!isError(error)) return inspect(error, { breakLength: Number.POSITIVE_INFINITY })
  const isUnnamed = BUILT_IN_NAME.test(error.name) && !Object.hasOwn(error, 'name')
  const name = (isUnnamed && error.constructor?.name) || error.name
  return `${name}: ${String(error.message).trim()}`
}
