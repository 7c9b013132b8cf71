// `lyre leader run` writes its output through the watchdog. Writing directly could block while the
// stream shared with the child command is full, and then the node could not renew its lease. A
// worker thread would not help, because a blocked thread prevents exit.

import { write } from 'node:fs'
import { Writable } from 'node:stream'
import { finished } from 'node:stream/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { isatty } from 'node:tty'
import { promisify } from 'node:util'
import { POLL_MS, type WriteFailure } from './watchdog-messages.ts'

/** After a signal, the reader has this long to take the last lines. */
const LAST_LINES_MS = 1_000

/**
 * Has the watchdog write a text.
 * @returns false if the watchdog is gone.
 * @throws the system error of a failed write.
 */
type Forward = (fd: 1 | 2, text: string) => Promise<boolean>

/** Takes the place of standard output or standard error. */
export class Relay extends Writable {
  readonly #stream: Writable & { readonly fd?: number }
  readonly #forward: Forward

  constructor(stream: Writable, forward: Forward) {
    super({ decodeStrings: false })
    this.#stream = stream
    this.#forward = forward
    this.on('error', () => {})
  }

  override _write(text: string, _encoding: string, done: (error?: Error | null) => void): void {
    const { fd } = this.#stream
    // Skip the write if close() has given up and destroyed this stream, because the write would
    // block.
    const writeHere = () => void (this.destroyed || this.#stream.write(text, done))
    // Write directly to a Windows console, because only the Node.js stream converts text for it.
    if ((fd !== 1 && fd !== 2) || (process.platform === 'win32' && isatty(fd))) writeHere()
    else this.#forward(fd, text).then((isWritten) => (isWritten ? done() : writeHere()), done)
  }

  /** Resolves when all lines are written, or soon after the signal. */
  async close(signal: AbortSignal): Promise<void> {
    const closed = new AbortController()
    const giveUp = () =>
      sleep(LAST_LINES_MS, undefined, { signal: closed.signal }).then(
        () => this.destroy(),
        () => {},
      )
    if (signal.aborted) void giveUp()
    else signal.addEventListener('abort', giveUp, { signal: closed.signal })
    const gone = finished(this).catch(() => {})
    // Do not call end(): a late write would then destroy the stream, with all its queued lines.
    while (this.writableLength > 0 && !this.destroyed) {
      await Promise.race([gone, new Promise((resolve) => this.write('', resolve))])
    }
    this.destroy()
    closed.abort()
  }
}

/** The watchdog's side of a Relay. The write blocks only a thread of the libuv pool. */
export async function writeInBackground(
  fd: 1 | 2,
  text: string,
): Promise<WriteFailure | undefined> {
  for (let rest = Buffer.from(text); rest.length > 0; ) {
    try {
      rest = rest.subarray((await promisify(write)(fd, rest)).bytesWritten)
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException
      if (code !== 'EAGAIN') return { code, message }
      await sleep(POLL_MS)
    }
  }
  return undefined
}
