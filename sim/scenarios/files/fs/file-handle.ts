// The `FileHandle` that open() of node:fs/promises gives to a program file.

import type fs from 'node:fs'
import { createInterface } from 'node:readline'
import { noteWork } from '../../../../src/base/work-observer.ts'
import { type Machine, refusing } from '../process-interface.ts'

/**
 * The key of a FileHandle method that fills in a stream's options, so that the stream closes the
 * handle.
 */
export const STREAM_OPTIONS = Symbol('stream options')

const READ_BYTES = 16_384
/**
 * Maps each FileHandle method that only forwards its arguments to the fs function that it calls.
 */
const METHODS = {
  readFile: 'readFile',
  writeFile: 'writeFile',
  appendFile: 'writeFile',
  truncate: 'ftruncate',
  stat: 'fstat',
  chmod: 'fchmod',
  chown: 'fchown',
  sync: 'fsync',
  datasync: 'fdatasync',
}

/**
 * Normalizes the arguments of read() so that the buffer comes first. Callers may omit the buffer,
 * or pass it in the options.
 */
export function readArguments(args: readonly unknown[]): readonly unknown[] {
  const [first] = args
  if (ArrayBuffer.isView(first)) return args
  return [Object(first).buffer ?? Buffer.alloc(READ_BYTES), first]
}

/**
 * Creates a FileHandle.
 * @param promised the promise versions of the node:fs functions, including those that take a
 *   descriptor.
 */
export function createHandle(
  machine: Machine,
  module: typeof fs,
  promised: Readonly<Record<string, (...args: unknown[]) => Promise<unknown>>>,
  path: string,
  fd: number,
): object {
  const pending = new Set<unknown>()
  let closed: Promise<unknown> | undefined

  const start = (name: string, args: readonly unknown[]) => promised[name]?.(fd, ...args)
  const use = async (name: string, args: readonly unknown[]) => {
    if (closed !== undefined) throw Object.assign(new Error('file closed'), { code: 'EBADF' })
    const work = start(name, args)
    pending.add(work)
    try {
      return await work
    } finally {
      pending.delete(work)
    }
  }

  const close = async () => {
    closed ??= Promise.allSettled(pending).then(() => start('close', []))
    await closed
  }

  const streamOptions = (options: object | undefined) => {
    const end = (_: number, done: (error?: unknown) => void) =>
      void close().then(() => done(), done)
    return { ...options, fd, fs: { ...module, writev: undefined, close: end } } as object
  }

  const writer = (name: string, key: string) => {
    const write = async (args: unknown[]) => ({
      bytesWritten: await use(name, args),
      [key]: args[0],
    })
    const method = (...args: unknown[]): unknown =>
      noteWork(write(args), method, () => `${name}(${path})`)
    return method
  }

  const createReadStream = (options?: object) => module.createReadStream('', streamOptions(options))
  return {
    get fd() {
      return closed === undefined ? fd : -1
    },
    ...Object.fromEntries(
      Object.entries(METHODS).map(([key, name]) => {
        const method = (...args: unknown[]): unknown =>
          noteWork(use(name, args), method, () => `${key}(${path})`)
        return [key, method]
      }),
    ),
    ...Object.fromEntries(
      ['utimes', 'readv', 'readableWebStream'].map((method) => [
        method,
        refusing(machine, `${method}() of a FileHandle`),
      ]),
    ),
    async read(...given: unknown[]) {
      const args = readArguments(given)
      return { bytesRead: await use('read', args), buffer: args[0] }
    },
    write: writer('write', 'buffer'),
    writev: writer('writev', 'buffers'),
    createReadStream,
    createWriteStream: (options?: object) => module.createWriteStream('', streamOptions(options)),
    readLines: (options?: object) =>
      createInterface({ input: createReadStream(options), crlfDelay: Number.POSITIVE_INFINITY }),
    close,
    [STREAM_OPTIONS]: streamOptions,
    [Symbol.asyncDispose]: close,
  }
}
