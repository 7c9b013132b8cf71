/**
 * tap follows each promise with an asynchronous hook until it is collected, only to give an
 * uncaught error to the test that caused it. That takes up to a third of the time of a simulation,
 * so most files run without the hook:
 *
 * - In quick tests, the supervisor knows which test has caused an error, and tells tap.
 * - In long simulations, an uncaught error ends the process with its stack, and the file fails.
 *
 * This module has to load before tap.
 */

import hooks from 'node:async_hooks'
import { syncBuiltinESMExports } from 'node:module'
import { IS_LONG_SIMULATION, IS_QUICK } from './kinds.mjs'

let callbacksOfTap

if (IS_QUICK || IS_LONG_SIMULATION) {
  const { createHook } = hooks
  hooks.createHook = (callbacks) => {
    if (!new Error().stack.includes('async-hook-domain')) return createHook(callbacks)
    callbacksOfTap = callbacks
    return createHook({})
  }
  syncBuiltinESMExports()
}

/** Lets tap give the uncaught errors of the present asynchronous context to a test. */
export function blame(test) {
  callbacksOfTap?.init(hooks.executionAsyncId(), 'Error', test.hookDomain.eid)
}
