// Passes on the standard error of a program, and remembers its end for the crash record.

import { once } from 'node:events'
import type { Readable, Writable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { uncoloured } from '../../../src/json-lines/strip-ansi.ts'

const TAIL_BYTES_MAX = 2_048
/** A process that has escaped from the program may keep the stream open. */
const END_MS = 500

/** @returns a function that gives the last lines. Call it once the program has ended. */
export function watchErrors(from: Readable, to: Writable): () => Promise<string> {
  let tail = Buffer.alloc(0)
  let isCut = false
  from.pipe(to, { end: false })
  from.on('data', (chunk: Buffer) => {
    isCut ||= tail.length + chunk.length > TAIL_BYTES_MAX
    tail = Buffer.concat([tail, chunk]).subarray(-TAIL_BYTES_MAX)
  })
  // A closed terminal must not block the program.
  to.once('error', () => from.resume())
  const closed = once(from, 'close').catch(() => {})

  return async () => {
    await Promise.race([closed, sleep(END_MS, undefined, { ref: false })])
    from.destroy()
    const text = uncoloured(tail.toString()).trimEnd()
    // A line that has lost its beginning could show a secret without the name that masks it.
    return isCut ? text.replace(/^.*\n?/, '') : text
  }
}
