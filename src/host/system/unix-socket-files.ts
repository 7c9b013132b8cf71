// The files of Unix sockets. When a server of Node.js closes, it removes its path, also if a later
// server has taken that path meanwhile. So a server listens at a temporary name, and its file is
// then renamed.

import { lstatSync, renameSync, statSync, unlinkSync } from 'node:fs'
import type { Server } from 'node:net'
import { basename, dirname, resolve } from 'node:path'

/** The longest path of a Unix socket on macOS. Linux allows four bytes more. */
const PATH_BYTES_MAX = 103
const NAME_BYTES_MAX = 12

const removers = new Set<() => void>()

/**
 * Like libzmq, it replaces a Unix socket that is at the path, because a killed process leaves one
 * behind.
 * @returns a function that removes the file if it is still ours. The end of the process calls it,
 *   too.
 * @throws Error with the code EADDRINUSE if another kind of file is at the path, or ENOENT if its
 *   folder is missing.
 */
export function listenAtFile(
  server: Server,
  path: string,
  listenAt: (path: string) => void,
): () => void {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSocket() === false) {
    throw Object.assign(new Error('EADDRINUSE'), { code: 'EADDRINUSE' })
  }
  // Check the folder first, because listen() would report a missing folder as EACCES.
  statSync(dirname(path))

  const temporary = temporaryPathOf(path)
  const from = resolve(temporary)
  const to = resolve(path)
  let inode: bigint | undefined

  const remove = (): void => {
    server.off('listening', move)
    if (!removers.delete(remove)) return
    if (removers.size === 0) process.off('exit', removeAll)
    try {
      if (lstatSync(to, { bigint: true }).ino === inode) unlinkSync(to)
    } catch {
      // Ignore the error: either the file is already gone, or the next server will replace it.
    }
  }

  const move = (): void => {
    inode = lstatSync(from, { bigint: true }).ino
    try {
      renameSync(from, to)
    } catch (error) {
      server.close()
      throw error
    }
    if (removers.size === 0) process.on('exit', removeAll)
    removers.add(remove)
  }

  listenAt(temporary)
  if (server.listening) move()
  else server.prependOnceListener('listening', move)
  return remove
}

/**
 * A random name in the same folder, which keeps the path within its limit. It begins with a letter,
 * so that it is no port.
 */
function temporaryPathOf(path: string): string {
  const name = basename(path)
  const folder = path.slice(0, path.lastIndexOf(name))
  const nameBytesMax = Math.max(Buffer.byteLength(name), PATH_BYTES_MAX - Buffer.byteLength(folder))
  const random = `z${Math.random().toString(36).slice(2)}`
  return folder + random.slice(0, Math.min(nameBytesMax, NAME_BYTES_MAX))
}

function removeAll(): void {
  for (const remove of removers) remove()
}
