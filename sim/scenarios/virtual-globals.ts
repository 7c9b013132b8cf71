// Replaces the timers, clocks and random numbers of this thread by functions that ask for the
// current execution context. Outside of an execution context they call the real ones. They stay
// installed, because modules keep the references that they took when they were imported.

import { AsyncResource } from 'node:async_hooks'
import nodeCrypto from 'node:crypto'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import net from 'node:net'
import os from 'node:os'
import timers, { type TimerOptions } from 'node:timers'
import promises from 'node:timers/promises'
import zlib from 'node:zlib'
import { findCallersWith } from '../../src/base/socket-node.ts'
import { installErrorHooks } from './errors/error-hooks.ts'
import { currentExecutionContext, type ExecutionContext, outside } from './execution-context.ts'
import type { FetchArguments } from './http/simulated-fetch.ts'
import { trackNodeTimers } from './jobs/node-timers.ts'
import { replaceRareClocks } from './other-time-apis.ts'
import { replaceKeys } from './seeded-crypto-keys.ts'
import { stateOf } from './state-proxy.ts'
import { noteDate, noteReading, replaceLocalTime, withoutLocalTime } from './time/local-time.ts'
import { Timeout, ticks, wait } from './timers.ts'
import { replaceCompilers } from './web-assembly.ts'
import { installWorkHooks } from './work/work-hooks.ts'

type AnyFunction = (...args: never[]) => unknown
type Callback = (...args: unknown[]) => void

const FILE_CHANGES = [
  ...['writeFile', 'appendFile', 'truncate', 'copyFile', 'cp', 'rename'],
  ...['link', 'symlink', 'unlink', 'mkdir', 'rmdir', 'rm', 'fsync', 'fdatasync'],
]

let isInstalled = false

/**
 * Makes timers, clocks and random numbers virtual for the code of scenarios, and leaves them real
 * for all other code. Call it before you import a scenario. It is idempotent.
 */
export function installVirtualGlobals(): void {
  if (isInstalled) return
  isInstalled = true

  replaceTimers()
  replacePromisedTimers()
  trackNodeTimers()
  replaceClocks()
  replaceLocalTime()
  replaceRareClocks(replace)
  replaceRandomness()
  replaceThreadWork()
  replaceCompilers(replace)
  replaceKeys(replace)
  replaceProcess()
  installErrorHooks()
  replace(
    globalThis,
    'fetch',
    (executionContext, args: FetchArguments, real) =>
      executionContext.handlers.fetch(executionContext, fetch, args) ?? real(),
  )
  // A check may copy an exported object, and the real function refuses the proxy around it.
  replace(globalThis, 'structuredClone', (_, args: unknown[], real) => real(args.map(stateOf)))

  noticeRealWork()
  findCallersWith(() => {
    const executionContext = currentExecutionContext()
    executionContext?.handlers.useSockets?.()
    return executionContext?.lyre
  })
  installWorkHooks()

  syncBuiltinESMExports()
}

/**
 * Replaces a method by one that is virtual in an execution context.
 * @param virtual gets the execution context, the arguments, and a function that calls the real
 *   method, by default with the same arguments.
 */
function replace<Args extends unknown[]>(
  owner: object,
  key: string,
  virtual: (
    executionContext: ExecutionContext,
    args: Args,
    real: (args?: unknown[]) => unknown,
  ) => unknown,
): void {
  const real = Reflect.get(owner, key) as AnyFunction
  function either(this: unknown, ...args: Args): unknown {
    const executionContext = currentExecutionContext()
    if (executionContext === undefined) return Reflect.apply(real, this, args)
    return virtual(executionContext, args, (given = args) => Reflect.apply(real, this, given))
  }
  const { prototype: _, ...members } = Object.getOwnPropertyDescriptors(real as object)
  const value = Object.defineProperties(either, members)
  if (!Reflect.set(owner, key, value)) Reflect.defineProperty(owner, key, { value })
}

/**
 * Replaces a constant property by a getter that returns a virtual value inside an execution
 * context.
 */
function replaceValue(
  owner: object,
  key: string,
  virtual: (executionContext: ExecutionContext) => unknown,
): void {
  const real: unknown = Reflect.get(owner, key)
  Object.defineProperty(owner, key, {
    configurable: true,
    get() {
      const executionContext = currentExecutionContext()
      return executionContext === undefined ? real : virtual(executionContext)
    },
  })
}

function replaceTimers(): void {
  for (const owner of [globalThis, timers]) {
    for (const [key, kind] of [
      ['setTimeout', 'timeout'],
      ['setInterval', 'interval'],
      ['setImmediate', 'immediate'],
    ] as const) {
      replace(
        owner,
        key,
        (executionContext, [callback, ...rest]: [Callback, ...unknown[]], real) => {
          // Let Node.js throw its usual error.
          if (typeof callback !== 'function') return real()
          const ms = kind === 'immediate' ? undefined : (rest.shift() as number)
          const timer: Timeout = new Timeout(
            executionContext,
            kind,
            () => callback.apply(timer, rest),
            ms,
            callback,
          )
          return timer
        },
      )
    }

    for (const key of ['clearTimeout', 'clearInterval', 'clearImmediate'] as const) {
      const real = owner[key] as (timer: unknown) => void
      Reflect.set(owner, key, (given: unknown) => {
        const timer = Timeout.of(given, currentExecutionContext())
        if (timer === undefined) real(given)
        else timer.close()
      })
    }
  }

  replace(AbortSignal, 'timeout', (executionContext, [ms]: [number], real) => {
    if (!Number.isInteger(ms) || ms < 0) return real()
    const controller = new AbortController()
    const reason = new DOMException('The operation was aborted due to timeout', 'TimeoutError')
    new Timeout(executionContext, 'deadline', () => controller.abort(reason), ms)
    return controller.signal
  })
}

/**
 * Virtualizes `node:timers/promises`. This also covers util.promisify() of the timer functions,
 * which returns the same functions.
 */
function replacePromisedTimers(): void {
  type Args = [ms?: number, value?: unknown, options?: TimerOptions]
  replace(promises, 'setTimeout', (executionContext, [ms, value, options]: Args) =>
    wait(executionContext, 'timeout', { ...options, ms, value }),
  )
  replace(promises, 'setInterval', (executionContext, [ms, value, options]: Args) =>
    ticks(executionContext, { ...options, ms, value }),
  )
  replace(
    promises,
    'setImmediate',
    (executionContext, [value, options]: [unknown?, TimerOptions?]) =>
      wait(executionContext, 'immediate', { ...options, value }),
  )
  replace(promises.scheduler, 'wait', (executionContext, [ms, options]: [number, TimerOptions?]) =>
    wait(executionContext, 'timeout', { ...options, ms, value: undefined }),
  )
  replace(promises.scheduler, 'yield', (executionContext) =>
    wait(executionContext, 'immediate', { value: undefined }),
  )
}

function read(executionContext: ExecutionContext, clock: 'now' | 'wall' | 'uptime'): number {
  executionContext.countSpin('reads the clock')
  if (clock === 'wall') executionContext.handlers.jobs.noteReading(executionContext, 'instant')
  return executionContext.clock[clock]()
}

function replaceClocks(): void {
  const RealDate = Date
  replace(RealDate, 'now', (executionContext) => read(executionContext, 'wall'))
  // Use a proxy, so that `instanceof Date` stays true for dates that were created earlier, or by
  // Node.js.
  globalThis.Date = new Proxy(RealDate, {
    apply: () => String(new Date()),
    construct(target, args, newTarget) {
      const executionContext = args.length === 0 ? currentExecutionContext() : undefined
      executionContext?.handlers.readDate(executionContext)
      const given = executionContext ? [read(executionContext, 'wall')] : withoutLocalTime(args)
      return Reflect.construct(target, given, newTarget)
    },
  })
  RealDate.prototype.constructor = Date

  replace(performance, 'now', (executionContext) => read(executionContext, 'now'))
  replaceValue(performance, 'timeOrigin', ({ clock }) => clock.wall() - Math.floor(clock.now()))

  const nanoseconds = (executionContext: ExecutionContext) =>
    BigInt(Math.round(read(executionContext, 'now') * 1_000)) * 1_000n
  replace(process.hrtime, 'bigint', nanoseconds)
  replace(
    process,
    'hrtime',
    (executionContext, [[seconds, rest] = [0, 0]]: [[number, number]?]) => {
      const since = nanoseconds(executionContext) - BigInt(seconds) * 1_000_000_000n - BigInt(rest)
      return [Number(since / 1_000_000_000n), Number(since % 1_000_000_000n)]
    },
  )

  replaceFormats()
  replace(os, 'uptime', (executionContext) => read(executionContext, 'uptime') / 1_000)
  replace(
    process,
    'uptime',
    (executionContext) => (read(executionContext, 'now') - executionContext.beganAt) / 1_000,
  )
}

/** Makes Intl.DateTimeFormat use the virtual time when it is called without a date. */
function replaceFormats(): void {
  const { prototype } = Intl.DateTimeFormat
  const orNow = (date: unknown) => {
    noteReading('format')
    if (date !== undefined) return date
    noteDate()
    return Date.now()
  }
  replace(prototype, 'formatToParts', (_, [date], real) => real([orNow(date)]))
  const bind = Object.getOwnPropertyDescriptor(prototype, 'format')?.get as () => Callback
  Object.defineProperty(prototype, 'format', {
    get() {
      const format = bind.call(this)
      return (date: unknown) => format(orNow(date))
    },
  })
}

/** From 0 to below 1, with 53 random bits. */
function fraction({ random }: ExecutionContext): number {
  return ((random.u32() >>> 5) * 2 ** 26 + (random.u32() >>> 6)) / 2 ** 53
}

/**
 * Overwrites a buffer with seeded random bytes. The real function fills it first, so that Node.js
 * validates the arguments.
 */
function refill(
  executionContext: ExecutionContext,
  filled: unknown,
  offset = 0,
  count?: number,
): unknown {
  const view = ArrayBuffer.isView(filled) ? filled : new Uint8Array(filled as ArrayBuffer)
  const unit = (view as Partial<Uint8Array>).BYTES_PER_ELEMENT ?? 1
  const bytes = count === undefined ? view.byteLength - offset * unit : count * unit
  new Uint8Array(view.buffer, view.byteOffset + offset * unit).set(
    executionContext.random.bytes(bytes),
  )
  return filled
}

/** Returns a result, or passes it to the last argument if that is a callback. */
function answer(
  executionContext: ExecutionContext,
  args: readonly unknown[],
  draw: (args: unknown[]) => unknown,
): unknown {
  const callback = args.at(-1)
  if (typeof callback !== 'function') return draw([...args])
  const result = draw(args.slice(0, -1))
  new Timeout(executionContext, 'immediate', () => callback(null, result))
  return undefined
}

function replaceRandomness(): void {
  replace(Math, 'random', fraction)
  const web = Object.getPrototypeOf(nodeCrypto.webcrypto) as object
  replace(web, 'getRandomValues', (executionContext, _, real) => refill(executionContext, real()))
  for (const owner of [web, nodeCrypto]) {
    replace(owner, 'randomUUID', ({ random }) =>
      'xxxxxxxx-xxxx-4xxx-yxxx-xxxxxxxxxxxx'.replace(/[xy]/g, (digit) =>
        (digit === 'x' ? random.below(16) : random.between(8, 11)).toString(16),
      ),
    )
  }

  replace(
    nodeCrypto,
    'randomFillSync',
    (executionContext, [, offset, count]: [unknown, number?, number?], real) =>
      refill(executionContext, real(), offset, count),
  )
  replace(nodeCrypto, 'randomFill', (executionContext, args) =>
    answer(executionContext, args, (given) =>
      Reflect.apply(nodeCrypto.randomFillSync, nodeCrypto, given),
    ),
  )
  replace(nodeCrypto, 'randomBytes', (executionContext, args, real) =>
    answer(executionContext, args, (given) => refill(executionContext, real(given))),
  )

  replace(nodeCrypto, 'randomInt', (executionContext, args, real) =>
    answer(executionContext, args, (given) => {
      real(given)
      const [min, max] = (given[1] === undefined ? [0, given[0]] : given) as [number, number]
      return min + Math.floor(fraction(executionContext) * (max - min))
    }),
  )
}

/**
 * Stops virtual time until real work is done, and then schedules `done` in the execution context.
 */
function awaitWork(
  executionContext: ExecutionContext,
  work: Promise<unknown>,
  done: () => void,
): void {
  executionContext.handlers.hold(work, () => executionContext.clock.defer(done))
}

/**
 * These functions run in the thread pool, and the real time that they take differs from run to run.
 */
function replaceThreadWork(): void {
  const subtle = Object.getPrototypeOf(nodeCrypto.subtle) as object
  for (const key of Object.getOwnPropertyNames(subtle)) {
    if (key === 'constructor') continue
    replace(subtle, key, (executionContext, _, real) => {
      const work = outside(() => real()) as Promise<unknown>
      return new Promise((resolve) => awaitWork(executionContext, work, () => resolve(work)))
    })
  }

  for (const owner of [zlib, nodeCrypto]) {
    // Each has a `Sync` variant, except sign() and verify(), which are synchronous without a
    // callback.
    const isThreaded = (key: string) => `${key}Sync` in owner || key === 'sign' || key === 'verify'
    for (const key of Object.keys(owner).filter(isThreaded)) {
      if (key === 'randomFill') continue
      replace(owner, key, (executionContext, args, real) => {
        const callback = args.at(-1)
        if (typeof callback !== 'function') return real()

        let results: unknown[] = []
        let finish = () => {}
        const work = new Promise<void>((resolve) => {
          finish = resolve
        })
        const keep = (...given: unknown[]) => {
          results = given
          finish()
        }

        outside(() => real([...args.slice(0, -1), keep]))
        const call = AsyncResource.bind(() => executionContext.enter(() => callback(...results)))
        return awaitWork(executionContext, work, call)
      })
    }
  }
}

/** Virtualizes `process`, so that what a program does to it does not affect the real process. */
function replaceProcess(): void {
  replaceValue(process, 'pid', ({ pid }) => pid)
  replace(os, 'hostname', ({ hostname }) => hostname)

  for (const [owner, key] of [
    [process, 'nextTick'],
    [globalThis, 'queueMicrotask'],
  ] as const) {
    replace(owner, key, (executionContext, [callback, ...rest]: [Callback, ...unknown[]], real) => {
      if (typeof callback !== 'function') return real()
      executionContext.countSpin('queues ticks or microtasks')
      const guarded = () => {
        try {
          callback(...rest)
        } catch (error) {
          executionContext.fail(error)
        }
      }
      return key === 'nextTick' && executionContext.ticks.add(guarded) ? undefined : real([guarded])
    })
  }

  for (const stream of [process.stdout, process.stderr]) {
    replace(
      stream,
      'write',
      (executionContext, [chunk, ...rest]: [string | Uint8Array, ...unknown[]]) => {
        if (!executionContext.isOver)
          executionContext.handlers.print(executionContext, Buffer.from(chunk).toString())
        const done = rest.at(-1)
        if (typeof done === 'function') process.nextTick(done)
        return true
      },
    )
  }

  replace(process, 'exit', (executionContext, [code]: [number?]) => {
    const error = new Error(`process.exit(${code ?? ''}) was called`)
    executionContext.fail(error)
    throw error
  })

  // Intercepts emit() instead of adding a listener, because the test runner's listeners would also
  // get the rejection and fail the test.
  replace(process, 'emit', (executionContext, [event, error, promise], real) => {
    if (event !== 'unhandledRejection') return event === 'rejectionHandled' || real()
    if (!executionContext.handlers.rejected?.(error, promise)) executionContext.fail(error)
    return true
  })

  // A simulated process gets no signals, and its listeners would keep each run in memory. once()
  // calls on().
  for (const key of ['on', 'addListener', 'prependListener']) replace(process, key, () => process)
}

/**
 * Detects the real I/O that real-io-detector.ts cannot handle:
 * - Synchronous writes, which create no async resource, and would outlive power cuts and runs.
 * - zlib streams, whose resource type the synchronous functions share, and sockets, which connect
 *   before the hook sees them.
 */
function noticeRealWork(): void {
  for (const [owner, keys, what] of [
    [fs, FILE_CHANGES.map((name) => `${name}Sync`), 'files'],
    [zlib, Object.keys(zlib).filter((key) => key.startsWith('create')), 'zlib streams'],
    [net.Socket.prototype, ['connect'], 'sockets'],
  ] as const) {
    for (const key of keys) {
      replace(owner, key, (executionContext, _, real) => {
        executionContext.handlers.beginRealIo(executionContext, what, true)
        return real()
      })
    }
  }
  replace(
    fs,
    'openSync',
    (executionContext, [, flags = 'r']: [unknown, (string | number)?], real) => {
      const { O_WRONLY, O_RDWR } = fs.constants
      const writes = typeof flags === 'number' ? flags & (O_WRONLY | O_RDWR) : /[wa+]/.test(flags)
      if (writes) executionContext.handlers.beginRealIo(executionContext, 'files', true)
      return real()
    },
  )
}
