// The text of a function has the calls that esbuild and the rewrites have added to it. If a program
// evaluates that text, it runs outside of the bundle, and finds their names among the real globals.

import { noteCaught, noteIgnored } from '../../errors/error-hooks.ts'
import { currentExecutionContext } from '../../execution-context.ts'
import { unwindingError } from '../dead-process-unwinding.ts'
import { noteHanded } from './mock-callbacks.ts'
import { LOADER } from './module-names.ts'

/** These hooks get places in a bundle, and the text may come from that of another program. */
const OF_PLACES = ['noteAwait', 'noteCall', 'noteCatch', 'noteThrower', 'noteTry']

const GLOBALS = {
  [LOADER]: {
    ...Object.fromEntries(OF_PLACES.map((name) => [name, () => {}])),
    noteCaught,
    noteHanded,
    noteIgnored,
    checkAlive(): void {
      const context = currentExecutionContext()
      if (context?.isOver) throw unwindingError(context)
    },
  },
  __lyreGlobal: globalThis,
  // The helper of esbuild's option `keepNames`.
  __name: (target: object, value: string): object =>
    Object.defineProperty(target, 'name', { value, configurable: true }),
}

/** Call it before a bundle runs. */
export function supportDetachedFunctions(): void {
  for (const [name, value] of Object.entries(GLOBALS)) {
    if (!(name in globalThis))
      Object.defineProperty(globalThis, name, { value, configurable: true, writable: true })
  }
}
