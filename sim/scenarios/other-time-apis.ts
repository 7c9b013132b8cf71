// Virtualizes the APIs that read the time without Date.now() or performance.now(), such as Temporal
// and `Event.timeStamp`.

import buffer from 'node:buffer'
import { currentExecutionContext, type ExecutionContext } from './execution-context.ts'
import { virtualZone } from './time/local-time.ts'

export type Replace = (
  owner: object,
  key: string,
  virtual: (
    executionContext: ExecutionContext,
    args: unknown[],
    real: (args?: unknown[]) => unknown,
  ) => unknown,
) => void

type Constructor = new (...args: unknown[]) => object

/** The part of Temporal that is needed here. Earlier versions of Node.js have none. */
interface TemporalApi {
  readonly Now: { timeZoneId(): string }
  readonly Instant: {
    fromEpochMilliseconds(ms: number): { toZonedDateTimeISO(zone: unknown): object }
  }
}

/** @param replace replaces a method by one that is virtual in an execution context. */
export function replaceRareClocks(replace: Replace): void {
  replaceTemporal(replace)
  replaceMarks(replace)
  replaceStamps()
  for (const key of ['wait', 'waitAsync']) {
    replace(Atomics, key, (executionContext, [, , , ms], real) => {
      if (Number.isFinite(ms) && Number(ms) > 0) {
        executionContext.handlers.beginRealIo(executionContext, `time in Atomics.${key}()`, true)
      }
      return real()
    })
  }
}

function replaceTemporal(replace: Replace): void {
  const temporal: TemporalApi | undefined = Reflect.get(globalThis, 'Temporal')
  if (temporal === undefined) return
  const { Now, Instant } = temporal
  const instant = () => Instant.fromEpochMilliseconds(Math.floor(Date.now()))
  const zoned = (zone: unknown = Now.timeZoneId()) => instant().toZonedDateTimeISO(zone)
  replace(Now, 'instant', instant)
  replace(Now, 'timeZoneId', (_, __, real) => virtualZone()?.name ?? real())
  replace(Now, 'zonedDateTimeISO', (_, [zone]) => zoned(zone))
  for (const kind of ['DateTime', 'Date', 'Time']) {
    replace(Now, `plain${kind}ISO`, (_, [zone]) => {
      const now = zoned(zone)
      return Reflect.apply(Reflect.get(now, `toPlain${kind}`), now, [])
    })
  }
}

function replaceMarks(replace: Replace): void {
  replace(performance, 'mark', (_, [name, options], real) =>
    real([name, { ...Object(options), startTime: Object(options).startTime ?? performance.now() }]),
  )
  replace(performance, 'measure', (_, [name, from, endMark], real) => {
    const options = typeof from === 'string' ? { start: from } : Object(from)
    const { start, duration, end = endMark } = options
    const hasEnd = end !== undefined || (start !== undefined && duration !== undefined)
    return hasEnd ? real() : real([name, { ...options, end: performance.now() }])
  })
}

function replaceStamps(): void {
  const stamps = new WeakMap<object, number>()
  const stamp = (event: object) => {
    if (!stamps.has(event)) stamps.set(event, performance.now())
    return event
  }
  const real = Object.getOwnPropertyDescriptor(Event.prototype, 'timeStamp')?.get
  // An event that Node.js creates gets the time at which a program first asks for it.
  Object.defineProperty(Event.prototype, 'timeStamp', {
    get() {
      return currentExecutionContext() === undefined ? real?.call(this) : stamps.get(stamp(this))
    },
  })
  for (const name of ['Event', 'CustomEvent'])
    replaceClass(name, (args, create) => stamp(create(args)))
  const file = replaceClass('File', (args, create) => {
    if (args.length < 2) return create(args)
    const [parts, name, options] = args
    const lastModified = Object(options).lastModified ?? Date.now()
    return create([parts, name, { ...Object(options), lastModified }])
  })
  Reflect.set(buffer, 'File', file)
}

/** Replaces a global class by one whose instances `virtual` creates in an execution context. */
function replaceClass(
  name: string,
  virtual: (args: unknown[], create: (args: unknown[]) => object) => object,
): Constructor {
  const real: Constructor = Reflect.get(globalThis, name)
  const either = new Proxy(real, {
    construct(target, args, newTarget) {
      const create = (given: unknown[]) => Reflect.construct(target, given, newTarget)
      return currentExecutionContext() === undefined ? create(args) : virtual(args, create)
    },
  })
  real.prototype.constructor = either
  Reflect.set(globalThis, name, either)
  return either
}
