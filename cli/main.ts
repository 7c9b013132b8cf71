#!/usr/bin/env node
// The `lyre` command as a process: joins its standard streams, variables and signals to the command line, and ends with its exit
// code. `lyre sim` also starts this file in threads, which play its runs.

import { isMainThread } from 'node:worker_threads'
import { call } from './program.ts'

/** How long leaving may take after a signal. It takes longer only if nobody reads the output. */
const LEAVE_TIMEOUT_MS = 5_000

async function main(): Promise<void> {
  if (!isMainThread) {
    const { playTasks } = await import('../sim/sweeps/thread.ts')
    const { CONTENT_BYTES, captured, captureLine } = await import('./subcommands/trace/capture.ts')
    await playTasks((event) => captureLine(captured(event, CONTENT_BYTES)))
    return
  }
  const { argv, stdin: input, stdout: output, stderr: errors, env: variables } = process
  // When a terminal is closed, both streams fail. The subcommand still says goodbye to its peers.
  for (const stream of [output, errors]) stream.on('error', () => {})
  const leaving = new AbortController()
  let hasSucceeded = false
  const succeeded = () => {
    hasSucceeded = true
  }
  const giveUp = () => {
    if (output.writableLength > 0) {
      const saved = hasSucceeded ? '; everything is saved' : ''
      errors.write(`lyre: the output is not being read, so its last lines are left out${saved}\n`)
    }
    process.exit(hasSucceeded ? 0 : 1)
  }
  for (const [name, number] of Object.entries({ SIGINT: 2, SIGTERM: 15, SIGHUP: 1 })) {
    process.on(name, () => {
      // The first signal asks to leave, the second ends the process at once.
      if (leaving.signal.aborted) process.exit(128 + number)
      leaving.abort(128 + number)
      setTimeout(giveUp, LEAVE_TIMEOUT_MS).unref()
    })
  }
  const { signal } = leaving
  const [, file = '', ...args] = argv
  process.exitCode = await call(args, { input, output, errors, variables, signal, file, succeeded })
}

void main()
