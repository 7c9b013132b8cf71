// Notices when a program begins real I/O. Virtual time does not wait for it, so the run cannot be
// repeated.

import { createHook, type HookCallbacks } from 'node:async_hooks'
import { currentExecutionContext } from './execution-context.ts'

/** The kind of I/O for each resource type of `node:async_hooks`. */
const REAL_IO: ReadonlyMap<string, string> = new Map([
  ['FSREQCALLBACK', 'files'],
  ['FSREQPROMISE', 'files'],
  ['FSEVENTWRAP', 'files'],
  ['TCPWRAP', 'sockets'],
  ['TCPSERVERWRAP', 'sockets'],
  ['UDPWRAP', 'sockets'],
  ['PIPECONNECTWRAP', 'sockets'],
  ['GETADDRINFOREQWRAP', 'DNS'],
  ['QUERYWRAP', 'DNS'],
  ['PROCESSWRAP', 'processes'],
  ['WORKER', 'threads'],
])

const ADVICE: ReadonlyMap<string, string> = new Map([
  ['files', 'Use the `disk` of the program, and import modules at the top of the file'],
  [
    'sockets',
    'Use the `lyre` of the program, not createLyre(), and give it the option `fetch` or a stand-in for other servers',
  ],
  ['zlib streams', 'Use gzip() or gzipSync() and their relatives'],
])

const NO_WAIT = 'Virtual time does not wait for real I/O, and faults do not reach it.'

/**
 * Reports real I/O to the execution context that begins it.
 * @returns a function that ends this.
 */
export function watchRealIo(): () => void {
  const options: HookCallbacks & { readonly trackPromises: boolean } = {
    // Hooks slow down each promise. Earlier versions of Node.js ignore this option.
    trackPromises: false,
    init(_id, type) {
      const what = type === 'PROMISE' ? undefined : REAL_IO.get(type)
      if (what === undefined) return
      const executionContext = currentExecutionContext()
      executionContext?.handlers.beginRealIo(executionContext, what)
    },
  }
  const hook = createHook(options).enable()
  return () => void hook.disable()
}

/**
 * The warning about real I/O.
 * @param site the line that began it, if it is known.
 */
export function describeRealIo(who: string, what: string, site: string | undefined): string {
  const advice = ADVICE.get(what) ?? 'Give the program a stand-in in the scenario'
  return (
    `${who} uses real ${what}${site === undefined ? '' : ` at ${site}`}. ` + `${NO_WAIT} ${advice}`
  )
}

/** Whether a warning of a run comes from describeRealIo(). */
export function isAboutRealIo(warning: string): boolean {
  return warning.includes(NO_WAIT)
}
