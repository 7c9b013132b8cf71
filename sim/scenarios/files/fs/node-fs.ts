// The module node:fs of a program file: each function in its blocking form, with a callback and
// with a promise, and the streams.

import realFs from 'node:fs'
import { buffer } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { noteWork } from '../../../../src/base/work-observer.ts'
import type { FileSystem } from '../../../../src/host/disk/file-system.ts'
import { type Machine, refusingMembers } from '../process-interface.ts'
import { optionsOf, pathOf, wrongType } from './arguments.ts'
import { descriptorFunctions } from './descriptors.ts'
import { createHandle, readArguments, STREAM_OPTIONS } from './file-handle.ts'
import { nameFunctions } from './path-functions.ts'
import { abortable, runBlocking, runInBackground, type Steps } from './syscall-generators.ts'
import { wholeFileFunctions } from './whole-files.ts'

export type NodeFs = typeof realFs
type Functions = Record<string, (...args: unknown[]) => unknown>
type Stepper = (...args: unknown[]) => Steps<unknown>

/** The functions whose callback also receives the buffer. */
const WITH_BUFFER = ['read', 'write', 'writev']
/** The failure report lists calls of these functions that a crash has interrupted. */
const CHANGES =
  /^((write|append|copy)File|writev?|rename|unlink|rm|(mk|rm)dir|(sym)?link|f?truncate|f(data)?sync)$/
/** The functions of the real module that use no disk. */
const HARMLESS = /^(Stats|Dirent|_toUnixTimestamp)$/
/** Older versions of Node.js have these constants in the module itself too. */
const ACCESS_MODES = ['F_OK', 'R_OK', 'W_OK', 'X_OK'] as const

/** Creates the module. Functions that the simulated disk does not have fail the run. */
export function createNodeFs(machine: Machine, files: FileSystem): NodeFs {
  const descriptors = descriptorFunctions(machine)
  const functions = {
    ...descriptors,
    ...wholeFileFunctions(descriptors),
    ...nameFunctions(machine),
  }

  const fs = refusingMembers(machine, 'node:fs', realFs, (key) => !HARMLESS.test(key)) as Functions
  const promises = refusingMembers(machine, 'node:fs/promises', realFs.promises, () => true)

  /**
   * Includes the functions that take a descriptor, which node:fs/promises offers only as methods of
   * a FileHandle.
   */
  const promised: Record<string, (...args: unknown[]) => Promise<unknown>> = {}
  for (const [name, steps] of Object.entries(functions) as [string, Stepper][]) {
    const start = (...args: unknown[]) => {
      const signal = signalOf(name, args)
      return runInBackground(files, signal ? abortable(steps(...args), signal) : steps(...args))
    }
    promised[name] = async (...args) => {
      if (/^(write|append)File$/.test(name) && isChunked(args[1])) args[1] = await buffer(args[1])
      return await start(...args)
    }

    if (name in promises) promises[name] = noted(name, promised[name])
    fs[name] = withCallback(machine, name, start)
    fs[`${name}Sync`] = function blocking(...args) {
      try {
        return runBlocking(files, steps(...args))
      } catch (error) {
        // Recapture the stack, because the generators' frames would crowd out the program's frames.
        Error.captureStackTrace(error as Error, blocking)
        throw error
      }
    }
  }

  const { constants, Stats, Dirent } = realFs
  const module = Object.assign(fs, { constants, Stats, Dirent, promises }) as unknown as NodeFs
  Object.assign(fs, existenceOf(machine, module), streamsOf(module))
  for (const key of ACCESS_MODES) if (key in realFs) Reflect.set(fs, key, constants[key])
  for (const key of ['realpath', 'realpathSync']) Object.assign(fs[key] ?? {}, { native: fs[key] })

  Object.assign(promises, {
    constants,
    open: async (...args: unknown[]) =>
      createHandle(
        machine,
        module,
        promised,
        String(args[0]),
        await runInBackground(files, Reflect.apply(descriptors.open, null, args) as Steps<number>),
      ),
  })
  return module
}

/**
 * Tracks calls that change the disk, so that the failure report can list those that a crash has
 * interrupted.
 */
function noted(name: string, act: Functions[string]): Functions[string] {
  if (!CHANGES.test(name)) return act
  const method = (...args: unknown[]): unknown =>
    noteWork(act(...args), method, () => describe(name, args[0]))
  return method
}

function describe(name: string, file: unknown): string {
  return typeof file === 'number' ? `${name}() of an open file` : `${name}(${String(file)})`
}

function signalOf(name: string, args: readonly unknown[]): AbortSignal | undefined {
  if (!/^(read|write|append)File$/.test(name)) return undefined
  return optionsOf(args[name === 'readFile' ? 1 : 2]).signal
}

/** writeFile() with a promise also takes a stream or another iterable. */
function isChunked(data: unknown): data is AsyncIterable<Uint8Array> {
  if (typeof data !== 'object' || data === null || ArrayBuffer.isView(data)) return false
  return Symbol.asyncIterator in data || Symbol.iterator in data
}

function withCallback(
  machine: Machine,
  name: string,
  start: (...args: unknown[]) => Promise<unknown>,
): Functions[string] {
  function call(...given: unknown[]): void {
    const at = given.findLastIndex((arg) => typeof arg === 'function')
    if (at < 0 && name !== 'close') throw wrongType('cb', 'a function', given.at(-1))
    const callback = given[at] as ((...results: unknown[]) => void) | undefined
    const [first, ...rest] = at < 0 ? given : given.slice(0, at)
    const args = name === 'read' ? readArguments(rest) : rest
    const answer = (...results: unknown[]) =>
      machine.executionContext.enter(() => callback?.(...results))
    const more = WITH_BUFFER.includes(name) ? [args[0]] : []
    const work = start(first, ...args)
    if (CHANGES.test(name)) void noteWork(work, call, () => describe(name, first))
    work.then((result) => answer(null, result, ...more), answer)
  }
  // Copy the symbol that tells util.promisify() how to name multiple results.
  const real = Reflect.get(realFs, name) as object
  for (const key of Object.getOwnPropertySymbols(real)) {
    if (key !== promisify.custom) Reflect.set(call, key, Reflect.get(real, key))
  }
  return call
}

function existenceOf(machine: Machine, { accessSync, promises }: NodeFs): object {
  const { access } = promises
  const check = (path: string) =>
    access(path).then(
      () => true,
      () => false,
    )
  const exists = (path: string, callback: (exists: boolean) => void) =>
    void check(path).then((answer) => machine.executionContext.enter(() => callback(answer)))
  return {
    exists: Object.assign(exists, { [promisify.custom]: check }),
    existsSync(path: string) {
      try {
        accessSync(path)
        return true
      } catch {
        machine.checkAlive()
        return false
      }
    },
  }
}

/**
 * Creates the stream classes. They are the real ones, given the simulated functions through their
 * `fs` option.
 */
function streamsOf({ open, close, read, write, fsync }: NodeFs): object {
  const streams: Record<string, unknown> = {}
  for (const name of ['ReadStream', 'WriteStream'] as const) {
    const real = realFs[name]
    // graceful-fs calls these classes without `new`.
    function create(this: unknown, path: unknown, given: unknown): unknown {
      const asked = Object(optionsOf(given))
      const options = asked.fd?.[STREAM_OPTIONS]?.(asked) ?? asked
      // Without `fs`, the stream would use the real disk.
      const fs = options.fs || { open, close, read, write, fsync }
      const hasFd = options.fd !== undefined && options.fd !== null
      const args = [hasFd ? undefined : pathOf(path), { ...options, fs }]
      return this instanceof real ? Reflect.apply(real, this, args) : Reflect.construct(real, args)
    }
    streams[name] = Object.assign(create, { prototype: real.prototype })
    streams[`File${name}`] = streams[name]
    streams[`create${name}`] = (path: unknown, options: unknown) => create.call(null, path, options)
  }
  return streams
}
