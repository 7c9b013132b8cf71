// Passes what Lyre notes of a program's work to the run of that program.

import { watchWorkWith } from '../../../src/base/work-observer.ts'
import { currentExecutionContext, type ExecutionContext } from '../execution-context.ts'

/** Call it once in each thread. Outside of runs, the hooks do nothing. */
export function installWorkHooks(): void {
  watchWorkWith({
    begun: (...work) => withProcess((context) => context.handlers.begin(context, ...work)),
    done: (kind, handler) =>
      withProcess((context) => {
        context.handlers.work.noteDone(context, kind)
        if (handler !== undefined) context.handlers.errors.handlePassed(context, handler)
      }),
    attempt: (site, called) =>
      withProcess((context) => context.handlers.work.beginCall(context, site, called)),
    read: (kind, name) =>
      withProcess((context) => context.handlers.work.noteRead(context, kind, name)),
    offer: (kind, name) => withProcess((context) => context.handlers.work.noteOffer(kind, name)),
    standby: (takesEvents) =>
      withProcess((context) => context.handlers.work.noteStandby(context, takesEvents)),
  })
}

/** Called by a bundle before each statement of the user with an `await`, and after the last. */
export function noteAwait(frame: number, site?: string): void {
  withProcess((context) => context.handlers.work.noteProgress(context, frame, site))
}

/**
 * Called by a bundle when a try block of the user's code ends.
 * @param thrown has the error, if there is one.
 */
export function noteTry(line: number, thrown: readonly [unknown] | undefined): void {
  withProcess((context) => {
    const { work, errors } = context.handlers
    if (thrown === undefined) return work.noteUncaught(context, line)
    work.catchers.noteCaught(line, thrown[0])
    // The catch block may take the error apart, and so have no name for it.
    errors.handleCaught(context, thrown[0], false)
  })
}

/** Like noteTry(), when a function with a `throw` ends. */
export function noteThrower(offset: number, thrown: readonly [unknown] | undefined): void {
  withProcess((context) => {
    const { work, errors } = context.handlers
    const place = `the function at ${offset}`
    if (thrown === undefined) errors.handlePassed(context, place)
    else work.catchers.noteThrown(place, thrown[0])
  })
}

function withProcess<Result>(act: (context: ExecutionContext) => Result): Result | undefined {
  const context = currentExecutionContext()
  return context?.isOver === false ? act(context) : undefined
}
