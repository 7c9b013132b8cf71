#!/usr/bin/env node
// Entry point of the `lyre` command: connects the process's streams, environment and signals to
// program.ts, and sets the exit code. It also runs in worker threads: `lyre sim` executes its runs
// there, and `lyre log` saves its records.

import { isMainThread, workerData } from 'node:worker_threads'
import { call } from './program.ts'
import { useCompileCache } from './shared/compile-cache.ts'

/**
 * Time limit for shutting down after a signal. It is only reached if the output is not being read.
 */
const LEAVE_TIMEOUT_MS = 5_000

async function main(): Promise<void> {
  if (!isMainThread && workerData?.storeSettings !== undefined) {
    const { serveStores } = await import('../src/log-store/store-worker.ts')
    return serveStores(workerData)
  }
  if (!isMainThread) {
    const { playTasks } = await import('../sim/sweeps/worker-tasks.ts')
    const { CONTENT_BYTES, captured, captureLine } = await import('./subcommands/trace/capture.ts')
    await playTasks((event) => captureLine(captured(event, CONTENT_BYTES)))
    return
  }

  const { argv, stdin: input, stdout: output, stderr: errors, env: variables } = process
  useCompileCache(variables)
  // Both streams fail when the terminal is closed. Ignore that, so that the subcommand can still
  // say goodbye to its peers.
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
      // The first signal starts a graceful shutdown; the second exits at once.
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
