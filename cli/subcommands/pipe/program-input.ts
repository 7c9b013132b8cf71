// The standard input of the program behind `lyre pipe`. The pipe keeps both ends of it, because
// nothing else shows which replies the program has left unread.

import { once } from 'node:events'
import { writeSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { connect, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Writable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'

/** A longer path of a socket may be cut, and so lie outside of its private folder. */
const PATH_BYTES_MAX = 103
/** The kernel frees the room of a write only when the program has read all of it. */
const PIECE_BYTES = 4_096
const PAUSE_MS_MAX = 128
const LINE_FEED = 0x0a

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

interface InputHandlers {
  onUnread(bytes: Buffer): void
  onRead(): void
}

/** Never fails, because a program may exit while its commands are still being executed. */
export function inputOf(stream: Writable, handlers: InputHandlers): Writable {
  stream.on('error', () => {})
  return new Writable({
    writev(chunks, done): void {
      void write(stream, Buffer.concat(chunks.map(({ chunk }) => chunk)), handlers).then(() =>
        done(),
      )
    },
    final(done): void {
      stream.end()
      done()
    },
  })
}

/**
 * A full socket becomes writable only when most of it has been read, which takes a slow program a
 * minute. So this tries the descriptor again and again, to see each read of the program.
 */
async function write(stream: Writable, bytes: Buffer, handlers: InputHandlers): Promise<void> {
  const { fd = -1 } = (stream as { readonly _handle?: { readonly fd?: number } })._handle ?? {}
  if (fd < 0) return writeWhole(stream, bytes, handlers)

  let rest = bytes
  let pauseMs = 0
  while (rest.length > 0 && !stream.destroyed) {
    try {
      rest = rest.subarray(writeSync(fd, rest, 0, pieceBytesOf(rest)))
      if (pauseMs > 0) handlers.onRead()
      pauseMs = 0
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') break
      pauseMs = Math.min(PAUSE_MS_MAX, 2 * pauseMs || 1)
      await sleep(pauseMs)
    }
  }
  if (rest.length > 0) handlers.onUnread(rest)
}

/** A piece ends with a line, for programs that take each chunk for whole lines. */
function pieceBytesOf(bytes: Buffer): number {
  return bytes.indexOf(LINE_FEED, PIECE_BYTES) + 1 || bytes.length
}

/** For Windows, whose pipes have no descriptor. They take no more than the program reads. */
function writeWhole(stream: Writable, bytes: Buffer, handlers: InputHandlers): Promise<void> {
  return new Promise((resolve) => {
    let hasWaited = false
    stream.write(bytes, (error) => {
      if (error || stream.destroyed) handlers.onUnread(bytes)
      else if (hasWaited) handlers.onRead()
      resolve()
    })
    hasWaited = stream.writableLength > 0
  })
}
