/**
 * Tests call much code a few thousand times, each with other kinds of objects. V8 would optimize it
 * again and again, which takes a third of the processor time. So it optimizes later here. Child
 * processes, and the slow tests with real sockets and memory, keep the defaults that users have.
 */

import { setFlagsFromString } from 'node:v8'
import { IS_LONG_SIMULATION, IS_QUICK } from './kinds.mjs'

const FLAGS = process.versions.node.startsWith('20.')
  ? ['--interrupt-budget=1000000', '--no-turbo-inlining']
  : [
      '--invocation-count-for-maglev=2000',
      '--invocation-count-for-turbofan=30000',
      '--no-maglev-inlining',
    ]

if (IS_QUICK || IS_LONG_SIMULATION) {
  for (const flag of [...FLAGS, '--no-flush-bytecode']) setFlagsFromString(flag)
}
