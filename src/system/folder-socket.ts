// A lock of a folder that also holds between containers, and on a full disk: a Unix socket in it. The system ends it with its
// process, and it needs no room for content. Each contender binds a socket of its own before it looks for others, so of two
// contenders at least one sees the other.

import { randomBytes, randomInt } from 'node:crypto'
import fs from 'node:fs'
import { createServer } from 'node:net'
import { encodePath } from './file-names.ts'

const SOCKET = /^\.lyre-[\da-f]{12}\.sock$/
const ATTEMPTS_MAX = 10
/** Contenders that have seen each other try again within this time. */
const PAUSE_MS_MAX = 100
/** A thread starts within this time, also on a machine that boots. */
const PROBE_MS = 20_000
const [UNKNOWN, LISTENS, ENDED] = [0, 1, 2]

/** The system queues a connection also for a process that is frozen, and says EAGAIN when that queue is full. */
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
export function occupy(folder: string): (() => void) | 'taken' | undefined {
  if (process.platform !== 'linux') return undefined
  let before: string[] = []
  for (let attempt = 1; ; attempt++) {
    const own = listenIn(folder)
    if (own === undefined) return undefined
    const names = namesIn(own.folder)
    const rivals = listening(
      own.folder,
      names.filter((name) => name !== own.name),
    )
    // A rival takes a socket for ended, and removes it, in the moment before it listens.
    if (rivals.length === 0 && fs.existsSync(`${own.folder}/${own.name}`)) return own.close
    own.close()
    // Contenders take a new name for each attempt, so a name that stays is that of the holder.
    if (attempt === ATTEMPTS_MAX || rivals.some((name) => before.includes(name))) return 'taken'
    before = rivals
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, randomInt(PAUSE_MS_MAX))
  }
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
    // The lock file has to do.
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

/** The sockets that have a process. It removes those whose process has ended. */
function listening(folder: string, names: readonly string[]): string[] {
  if (names.length === 0) return []
  const states = probe(names.map((name) => `${folder}/${name}`))
  for (const name of names.filter((_, index) => states[index] === ENDED)) {
    try {
      fs.unlinkSync(`${folder}/${name}`)
    } catch {
      // It locks nothing.
    }
  }
  return names.filter((_, index) => states[index] === LISTENS)
}

/** Node.js cannot wait for a connection, but for a thread that does. */
function probe(paths: readonly string[]): Int32Array {
  const states = new Int32Array(new SharedArrayBuffer(4 * (1 + paths.length)))
  try {
    const { Worker } = process.getBuiltinModule('node:worker_threads')
    const options = { eval: true, execArgv: [], env: {}, workerData: { paths, states } }
    const worker = new Worker(PROBE, options).on('error', () => {})
    worker.unref()
    Atomics.wait(states, 0, 0, PROBE_MS)
    void worker.terminate()
  } catch {
    // The process may not start threads.
  }
  return states.slice(1)
}
