// Locks a folder with a Unix socket in it, which also works between containers and on a full disk.
// The system closes the socket when its process ends, and it needs no disk space. Each contender
// binds a socket of its own before it checks for others, so of two contenders at least one sees the
// other.

import { randomBytes, randomInt } from 'node:crypto'
import fs from 'node:fs'
import { createServer } from 'node:net'
import type { SystemLock } from '../disk/file-system.ts'
import { encodePath } from './file-names.ts'

const SOCKET = /^\.lyre-[\da-f]{12}\.sock$/
const ATTEMPTS_MAX = 10
/** The longest random backoff before a retry, when several processes contend for the lock. */
const PAUSE_MS_MAX = 100
/**
 * How long to wait for the probing thread. Only an overloaded machine takes longer to start a
 * thread.
 */
const PROBE_MS = 20_000
const UNKNOWN = 0
const LISTENS = 1
const ENDED = 2

/**
 * Worker code that connects to each socket. EAGAIN also counts as listening, because it means a
 * full backlog, as of a frozen process.
 */
const PROBE = `
const { paths, states } = require('node:worker_threads').workerData
let rest = paths.length
for (const [index, path] of paths.entries()) {
  const socket = require('node:net').connect(path)
  const tell = (state) => {
    socket.destroy()
    Atomics.store(states, index + 1, state)
    if (--rest > 0) return
    Atomics.store(states, 0, 1)
    Atomics.notify(states, 0)
  }
  socket.on('connect', () => tell(${LISTENS}))
  socket.on('error', ({ code }) =>
    tell(code === 'EAGAIN' ? ${LISTENS} : code === 'ECONNREFUSED' ? ${ENDED} : ${UNKNOWN}))
}`

/** See `FileSystem.occupy()`. */
export function occupy(folder: string): SystemLock | 'taken' | undefined {
  if (process.platform !== 'linux') return undefined
  let before: string[] = []
  for (let attempt = 1; ; attempt++) {
    const own = listenIn(folder)
    if (own === undefined) return undefined

    const others = namesIn(own.folder).filter((name) => name !== own.name)
    const { rivals, unchecked } = check(own.folder, others)
    // A rival may have removed our socket as stale, between our bind and listen.
    const inode = inodeOf(`${own.folder}/${own.name}`)
    if (rivals.length === 0 && inode !== undefined) {
      return {
        // Compare inodes, because a socket file restored from a backup has the same name, but no
        // process listens on it.
        isIntact: () => inodeOf(`${folder}/${own.name}`) === inode,
        doubt: () => doubtAbout(unchecked().map((name) => `${folder}/${name}`)),
        release: own.close,
      }
    }

    own.close()
    // Contenders take a new name for each attempt, so a name that stays is that of the holder.
    if (attempt === ATTEMPTS_MAX || rivals.some((name) => before.includes(name))) return 'taken'
    before = rivals
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, randomInt(PAUSE_MS_MAX))
  }
}

function inodeOf(path: string): number | undefined {
  try {
    return fs.lstatSync(encodePath(path)).ino
  } catch {
    return undefined
  }
}

function doubtAbout(unchecked: readonly string[]): string | undefined {
  const path = unchecked.find((one) => inodeOf(one) !== undefined)
  if (path === undefined) return undefined
  return `this process cannot check whether ${path} belongs to a running node, which may share the folder: allow it to start a thread and to connect to that socket, or remove the socket if no other node runs`
}

/** @returns undefined if the disk allows no socket, as FAT or a read-only one. */
function listenIn(
  path: string,
): { readonly folder: string; readonly name: string; close(): void } | undefined {
  const name = `.lyre-${randomBytes(6).toString('hex')}.sock`
  const server = createServer((socket) => socket.destroy()).on('error', () => {})
  let descriptor: number | undefined
  const close = () => {
    // This also removes the name.
    server.close()
    if (descriptor !== undefined) fs.closeSync(descriptor)
    descriptor = undefined
  }
  try {
    descriptor = fs.openSync(encodePath(path), 'r')
    // The path of a socket has at most 107 bytes.
    const folder = `/proc/self/fd/${descriptor}`
    server.listen({ path: `${folder}/${name}`, exclusive: true, writableAll: true }).unref()
    if (server.listening) return { folder, name, close }
  } catch {
    // Fall back to the lock file alone.
  }
  close()
  return undefined
}

function namesIn(folder: string): string[] {
  try {
    return fs.readdirSync(folder).filter((name) => SOCKET.test(name))
  } catch {
    return []
  }
}

/**
 * Probes the sockets, and removes those whose process has ended.
 * @returns `rivals`: the sockets with a live process. `unchecked()`: the sockets not yet known to
 *   be dead, since a probe may finish late.
 */
function check(
  folder: string,
  names: readonly string[],
): { readonly rivals: string[]; unchecked(): string[] } {
  if (names.length === 0) return { rivals: [], unchecked: () => [] }
  const states = probe(names.map((name) => `${folder}/${name}`))
  const having = (state: number) => names.filter((_, index) => states[index] === state)
  for (const name of having(ENDED)) {
    try {
      fs.unlinkSync(`${folder}/${name}`)
    } catch {
      // A stale socket that cannot be removed is harmless.
    }
  }
  return { rivals: having(LISTENS), unchecked: () => [...having(UNKNOWN), ...having(LISTENS)] }
}

/**
 * Probes sockets in a worker, because Node.js can block on a thread but not on a connection.
 * Results may arrive after the timeout.
 */
function probe(paths: readonly string[]): Int32Array {
  const states = new Int32Array(new SharedArrayBuffer(4 * (1 + paths.length)))
  try {
    const { Worker } = process.getBuiltinModule('node:worker_threads')
    const options = { eval: true, execArgv: [], env: {}, workerData: { paths, states } }
    const worker = new Worker(PROBE, options).on('error', () => {})
    worker.unref()
    Atomics.wait(states, 0, 0, PROBE_MS)
  } catch {
    // The process may lack permission to start threads. The states then stay UNKNOWN.
  }
  return states.subarray(1)
}
