// Shows a run the errors that its programs catch, before they turn into text.

import { subscribe } from 'node:diagnostics_channel'
import { type HandlerFailure, watchFailuresWith } from '../../../src/base/failure-observer.ts'
import { currentExecutionContext } from '../execution-context.ts'

/** Fastify takes the error of an async route with then(), and prints nothing by default. */
const FASTIFY_ERRORS = 'tracing:fastify.request.handler:error'

/** Call it once in each thread. Outside of runs, the hooks do nothing. */
export function installErrorHooks(): void {
  watchFailuresWith(noteFailure)
  subscribe(FASTIFY_ERRORS, (message) => noteCaught(Object(message).error))

  const real = Promise.prototype.catch
  Promise.prototype.catch = function (this: Promise<never>, handler) {
    const context = currentExecutionContext()
    if (context === undefined || typeof handler !== 'function')
      return Reflect.apply(real, this, [handler])

    const note = context.handlers.errors.watchCatch(context, Promise.prototype.catch)
    const noting = (error: unknown): unknown => {
      note(error)
      return handler(error)
    }
    return Reflect.apply(real, this, [noting])
  }
}

/** An error that was caught counts only if it is then printed, or fails a request. */
export function noteCaught(error: unknown): void {
  const context = currentExecutionContext()
  context?.handlers.errors.handleCaught(context, error)
}

export function noteFailure(failure: HandlerFailure): void {
  const context = currentExecutionContext()
  context?.handlers.handlerFailed(context, failure)
}

/** Lets a console note the errors that it prints, with their classes and causes. */
export function watchConsole(console: Console): Console {
  for (const key of ['error', 'warn', 'log', 'info'] as const) {
    const print = console[key]
    console[key] = (...args: unknown[]) => {
      args.forEach(noteCaught)
      print(...args)
    }
  }
  return console
}
