// The standard input of the program behind `lyre pipe`. The pipe keeps both ends of it, because
// nothing else shows which replies the program has left unread.

import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { connect, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Writable } from 'node:stream'
import { buffer } from 'node:stream/consumers'

/** A longer path of a socket may be cut, and so lie outside of its private folder. */
const PATH_BYTES_MAX = 103

interface SocketPair {
  readonly reader: Socket
  readonly writer: Socket
}

/** @returns undefined without Unix sockets or a usable temporary folder. */
export async function createSocketPair(): Promise<SocketPair | undefined> {
  if (process.platform === 'win32') return undefined
  const server = createServer({ pauseOnConnect: true })
  let folder: string | undefined
  try {
    folder = await mkdtemp(join(tmpdir(), 'lyre-'))
    const path = join(folder, 'input')
    if (Buffer.byteLength(path) > PATH_BYTES_MAX) return undefined
    await once(server.listen(path), 'listening')
    const writer = connect(path)
    const [[reader]] = await Promise.all([once(server, 'connection'), once(writer, 'connect')])
    return { reader, writer }
  } catch {
    return undefined
  } finally {
    server.close()
    if (folder !== undefined) await rm(folder, { recursive: true, force: true })
  }
}

/**
 * Closes the pair.
 * @returns the bytes that were still in it.
 */
export async function readRest({ reader, writer }: SocketPair): Promise<Buffer> {
  // spawn() has made the reader blocking, so a read with an open writer could hang this process.
  writer.destroy()
  return buffer(reader).catch(() => Buffer.alloc(0))
}

/** Never fails, because a program may exit while its commands are still being executed. */
export function inputOf(stream: Writable, onUnread: (bytes: Buffer) => void): Writable {
  stream.on('error', () => {})
  return new Writable({
    writev(chunks, done): void {
      const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk))
      stream.write(bytes, (error) => {
        if (error || stream.destroyed) onUnread(bytes)
        done()
      })
    },
    final(done): void {
      stream.end()
      done()
    },
  })
}
