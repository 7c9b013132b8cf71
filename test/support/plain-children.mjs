/**
 * .taprc loads this before each file of tests, so that child processes and threads start as they do
 * for users. With the hooks of tap, each would start up to seconds later, read all source maps, and
 * write to .tap/.
 */

import { syncBuiltinESMExports } from 'node:module'
import threads from 'node:worker_threads'
import processOnSpawn from 'process-on-spawn'
import './fast-promises.mjs'
// tap sets NODE_OPTIONS while it loads, so it has to load first.
import 'tap'

// tap adds its hooks inside spawn(), whatever the environment that a test gives.
processOnSpawn.removeAllListeners()
delete process.env.NODE_OPTIONS

// The flags of this process load the hooks and the compilers. Subcommands pass them to their
// children, and a thread would inherit them.
process.execArgv = []
threads.Worker = class extends threads.Worker {
  constructor(file, options) {
    super(file, { execArgv: [], ...options })
  }
}
syncBuiltinESMExports()

/**
 * Node.js reads these certificates at each start, which can take longer than all else. Only npm
 * needs them.
 */
export const { NODE_EXTRA_CA_CERTS } = process.env
delete process.env.NODE_EXTRA_CA_CERTS
