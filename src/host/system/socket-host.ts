// The host of sockets for Node.js.

import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { performance } from 'node:perf_hooks'
import timers from 'node:timers'
import type { ProgramHandlers, SocketHost } from '../socket-host.ts'
import { interfaces, resolve } from './addresses.ts'
import { allocate } from './allocate.ts'
import { loadCiphers } from './ciphers.ts'
import { systemThreads } from './inproc-threads.ts'
import { nodeCrypto } from './lazy-crypto.ts'
import { connect, faultOfPath, listen } from './socket-listen-connect.ts'
import { systemTimers } from './timers.ts'

// Captured now, because test frameworks may replace it later (see timers.ts).
const { setInterval } = timers
const { nodeTiming } = performance
const DELAY_MAX_MS = 2 ** 31 - 1

/**
 * A dummy timer that keeps the process alive while it is ref'd. It is reused, so that waiting for a
 * message creates no timer.
 */
let anchor: NodeJS.Timeout | undefined
let holdCount = 0
const watchers = new Set<ProgramHandlers>()

export const systemSocketHost: SocketHost = {
  clock: systemTimers,
  busyMs: () => systemTimers.now() - (nodeTiming?.idleTime ?? 0),
  resolve,
  interfaces,
  allocate,
  random: (count) => nodeCrypto().randomFillSync(new Uint8Array(count)),
  ciphers: loadCiphers,
  ...(process.platform !== 'win32' && {
    freePath: () => join(tmpdir(), `lyre-${nodeCrypto().randomUUID().slice(-12)}`),
  }),
  faultOfPath,
  threads: systemThreads(),
  listen,
  connect,
  hold() {
    anchor ??= setInterval(() => {}, DELAY_MAX_MS)
    if (holdCount++ === 0) anchor.ref()
  },
  release() {
    if (--holdCount === 0) anchor?.unref()
  },
  watchProgram(handlers) {
    if (watchers.size === 0) process.on('beforeExit', notifyIdle).on('exit', notifyExit)
    watchers.add(handlers)
    return () => {
      watchers.delete(handlers)
      if (watchers.size === 0) process.off('beforeExit', notifyIdle).off('exit', notifyExit)
    }
  },
  warn(message, isUrgent) {
    // Emit an urgent warning synchronously, because emitWarning() waits for the next tick.
    if (isUrgent) process.emit('warning', Object.assign(new Error(message), { name: 'WARNING' }))
    else process.emitWarning(message, 'WARNING')
  },
}

function notifyIdle(): void {
  for (const watcher of watchers) watcher.idle()
}

function notifyExit(): void {
  for (const watcher of watchers) watcher.exit()
}
