// Shows a run the errors that its programs catch, before they turn into text.

import { inspect } from 'node:util'
import { type CallSite, captureSite } from '../../../src/base/call-site.ts'
import {
  type DroppedShout,
  type HandlerFailure,
  watchFailuresWith,
} from '../../../src/base/failure-observer.ts'
import { isAssertion } from '../../assertions.ts'
import { currentExecutionContext } from '../execution-context.ts'

type Handler = (error: unknown) => unknown

interface Original {
  readonly handler: Handler
  readonly site?: CallSite
}

/** Marks the function that stands in for the handler of a catch(). */
const ORIGINAL = Symbol('the handler of the program')
const ofConsoles = new WeakSet<object>()

/** Call it once in each thread. Outside of runs, the hooks do nothing. */
export function installErrorHooks(): void {
  watchFailuresWith({
    failed: noteFailure,
    logged: noteLogged,
    dropped: noteDropped,
    handled: noteHandled,
  })
  watchThen()

  const real = Promise.prototype.catch
  Promise.prototype.catch = function (this: Promise<never>, handler) {
    const context = currentExecutionContext()
    if (context === undefined || typeof handler !== 'function')
      return Reflect.apply(real, this, [handler])

    const site = captureSite(Promise.prototype.catch)
    const note = context.handlers.errors.watchCatch(context, site, ofConsoles.has(handler))
    const noting = (error: unknown): unknown => {
      note(error)
      return handler(error)
    }
    return Reflect.apply(real, this, [Object.assign(noting, { [ORIGINAL]: { handler, site } })])
  }
}

/** Express, Fastify and Promise.allSettled() take errors with the second argument of then(). */
function watchThen(): void {
  const real: (...handlers: never[]) => Promise<never> = Promise.prototype.then
  // biome-ignore lint/suspicious/noThenProperty: this is the then() of promises.
  Promise.prototype.then = function (this: Promise<never>, onValue, onError) {
    const context = typeof onError === 'function' ? currentExecutionContext() : undefined
    if (context === undefined || !onError) return Reflect.apply(real, this, [onValue, onError])

    const { work, errors } = context.handlers
    const { handler, site }: Original = Reflect.get(onError, ORIGINAL) ?? { handler: onError }
    // A stack is costly, and here it only tells the handlers of mocks from those of the program.
    const addedAt = site ?? (errors.hasMocks(context) ? captureSite(Promise.prototype.then) : {})
    const noting = (error: unknown): unknown => {
      noteCaught(error, false, addedAt)
      work.catchers.noteCaught(handler, error, site)
      return onError(error)
    }
    if (!work.catchers.isWatched(handler)) return Reflect.apply(real, this, [onValue, noting])

    const passing = (value: never): unknown => {
      work.noteUncaught(context, handler, site)
      return typeof onValue === 'function' ? onValue(value) : value
    }
    return Reflect.apply(real, this, [passing, noting])
  }
}

/** An error that was caught counts only if it is then printed, or fails a request. */
export function noteCaught(error: unknown, isAroundLoop = false, site?: CallSite): void {
  const context = currentExecutionContext()
  context?.handlers.errors.handleCaught(context, error, isAroundLoop, site)
}

/** A package drops an error unread. That matters only for the failed assertion of a mock. */
export function noteIgnored(error: unknown): void {
  if (error instanceof Error && isAssertion(error)) noteCaught(error)
}

export function noteFailure(failure: HandlerFailure): void {
  const context = currentExecutionContext()
  context?.handlers.handlerFailed(context, failure)
}

function noteDropped(shout: DroppedShout): void {
  const context = currentExecutionContext()
  if (context === undefined || context.isOver) return
  context.handlers.work.noteDropped(context, shout.content)
  context.handlers.errors.handleDropped(context, shout)
}

function noteHandled(error: unknown): void {
  const context = currentExecutionContext()
  context?.handlers.errors.forget(context, error)
}

function noteLogged(text: unknown, fields: unknown): void {
  const context = currentExecutionContext()
  const shown = context && inspect(fields, { customInspect: false })
  context?.handlers.errors.handleOutput(context, `${text} ${shown}`)
}

/** Lets a console note the errors that it prints, with their classes and causes. */
export function watchConsole(console: Console): Console {
  for (const key of ['error', 'warn', 'log', 'info'] as const) {
    const print = console[key]
    console[key] = function (...args: unknown[]) {
      const context = currentExecutionContext()
      const isHandler = this !== console
      for (const one of args) context?.handlers.errors.handlePrinted(context, one, isHandler)
      print(...args)
    }
    ofConsoles.add(console[key])
  }
  return console
}
