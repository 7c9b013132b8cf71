/**
 * tap follows each promise with an asynchronous hook, only to give an uncaught error to the test
 * that caused it. That takes up to a third of the time of a long simulation, so their files run
 * without the hook. An uncaught error then ends the process of the file with its stack, and the
 * file fails. This module has to load before tap.
 */

import hooks from 'node:async_hooks'
import { syncBuiltinESMExports } from 'node:module'
import { relative } from 'node:path'
import { fileURLToPath } from 'node:url'

const PROJECT = fileURLToPath(new URL('../..', import.meta.url))
const [, FILE = '.'] = process.argv

if (/^(test.(sim|src)|tools.fuzz)\b.*\.slow\.test\.ts$/.test(relative(PROJECT, FILE))) {
  const { createHook } = hooks
  hooks.createHook = (callbacks) =>
    createHook(new Error().stack.includes('async-hook-domain') ? {} : callbacks)
  syncBuiltinESMExports()
}
