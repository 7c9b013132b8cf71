// Reads from V8 which functions of this thread have run.

import type { Profiler, Session } from 'node:inspector'
import { createRequire } from 'node:module'
import { runInThisContext } from 'node:vm'

/** Reports each function that has run, at least in the first call after that. */
export type ReadCounters = () => Profiler.ScriptCoverage[]

const TEST_SCRIPT = 'lyre-coverage-test'

/**
 * Makes V8 count for the scripts that it compiles from now on, until the thread ends.
 * @returns undefined if there is no inspector, or if the permissions of the process forbid it.
 */
export function openCounters(): ReadCounters | undefined {
  try {
    const inspector: typeof import('node:inspector') = createRequire(process.execPath)(
      'node:inspector',
    )
    const session = new inspector.Session()
    session.connect()

    // V8 has one set of counters. Starting, taking or stopping would reset those of another tool.
    const peek: ReadCounters = () => ask(session, 'getBestEffortCoverage')
    if (isCounting(peek)) return peek

    ask(session, 'enable')
    // With counts of calls, V8 would optimize no code.
    ask(session, 'startPreciseCoverage', { callCount: false, detailed: false })
    return () => ask(session, 'takePreciseCoverage')
  } catch {
    return undefined
  }
}

/**
 * The inspector does not say whether coverage is on, and only some tools set NODE_V8_COVERAGE. But
 * only with it does V8 know that a script which throws at once has run, and its function has not.
 * Otherwise Node.js 20 counts both, and later versions neither.
 */
function isCounting(peek: ReadCounters): boolean {
  try {
    runInThisContext('throw (function idle() {})', TEST_SCRIPT)
  } catch {}
  const functions = peek().findLast(({ url }) => url === TEST_SCRIPT)?.functions ?? []
  return functions.some(({ functionName, ranges }) => functionName === 'idle' && !ranges[0]?.count)
}

/** A session with its own thread answers before post() returns. */
function ask(session: Session, method: string, parameters = {}): Profiler.ScriptCoverage[] {
  let failure: Error | null = null
  let scripts: Profiler.ScriptCoverage[] = []
  session.post(`Profiler.${method}`, parameters, (error, answer) => {
    failure = error
    scripts = Object(answer).result ?? []
  })
  if (failure) throw failure
  return scripts
}
