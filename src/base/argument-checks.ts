// Checks what programs pass to Lyre. Each function throws a UsageError that names the option and
// what is wrong with it.

import { utf8 } from '../../protocol/base/bytes.ts'
import { fits, TEXT_BYTES_MAX } from '../../protocol/zre/zre.ts'
import { UsageError } from '../errors.ts'
import { isOwnNode } from './node-registry.ts'

/** The values that an option may have. */
export interface NumberRange {
  readonly min: number
  /** Default: any safe integer. */
  readonly max?: number | undefined
}

/** Checks that an option has the given type or is undefined. */
export function checkType<Value>(
  option: string,
  value: Value,
  type: 'string' | 'boolean' | 'function',
): Value {
  if (value === undefined || typeof value === type) return value
  throw new UsageError(`${option} has to be a ${type}, not ${shown(value, type)}`)
}

/** Checks that an option is a string short enough for a ZRE string field. */
export function checkText(option: string, value: string): string {
  if (typeof value === 'string' && fits(value, TEXT_BYTES_MAX)) return value
  const found = typeof value === 'string' ? `one of ${utf8(value).length}` : shown(value)
  throw new UsageError(
    `${option} has to be a string of at most ${TEXT_BYTES_MAX} bytes of UTF-8, not ${found}`,
  )
}

export function checkInteger(option: string, value: number, range: NumberRange): number {
  if (Number.isInteger(value) && isIn(range, value)) return value
  throw outside(range, `${option} has to be an integer`, value)
}

export function checkNumber(option: string, value: number, range: NumberRange): number {
  if (typeof value === 'number' && isIn(range, value)) return value
  throw outside(range, `${option} has to be a number`, value)
}

/**
 * Checks that an option is an object with named properties. Rejects Maps and arrays, because their
 * entries would be ignored.
 */
export function checkObject<Value extends object>(option: string, value: Value): Value {
  if (typeof value === 'object' && value !== null && !(Symbol.iterator in value)) return value
  throw new UsageError(`${option} has to be an object, such as { key: value }, not ${shown(value)}`)
}

/** Checks that `signal` is an AbortSignal or undefined. An aborted signal is accepted. */
export function checkSignal(signal: AbortSignal | undefined): AbortSignal | undefined {
  if (signal === undefined || typeof signal?.addEventListener === 'function') return signal
  throw new UsageError('signal has to be an AbortSignal')
}

/**
 * Formats a wrong value for an error message. Strings are quoted, so that "7" from an environment
 * variable differs from 7.
 */
export function shown(value: unknown, type = 'string'): string {
  if (typeof value === 'string') return `${type === 'string' ? '' : 'the text '}"${value}"`
  if (typeof value !== 'object' || value === null) return String(value)
  const { name } = value.constructor ?? Object
  return name === 'Object' ? 'an object' : `${/^[AEIO]/.test(name) ? 'an' : 'a'} ${name}`
}

function isIn({ min, max = Number.MAX_SAFE_INTEGER }: NumberRange, value: number): boolean {
  return value >= min && value <= max
}

function outside({ min, max }: NumberRange, rule: string, value: unknown): UsageError {
  const upTo = max === undefined ? '' : ` to ${max}`
  return new UsageError(`${rule} from ${min}${upTo}, not ${shown(value, 'number')}`)
}

/** @throws UsageError if `lyre` is a node whose internals this copy of Lyre cannot reach. */
export function checkReachable(lyre: unknown, call: string): void {
  if (Object(lyre)[Symbol.toStringTag] !== 'Lyre') return
  try {
    // This getter reads a private field.
    Reflect.get(lyre as object, 'state')
  } catch (cause) {
    throw new UsageError(
      `${call} got a node behind a Proxy that hides its private fields: pass the node itself`,
      { cause },
    )
  }

  if (isOwnNode(lyre)) return
  throw new UsageError(
    `${call} got a node of another copy of Lyre. Keep Lyre out of the bundle (in next.config: serverExternalPackages: ['lyre']), or run npm dedupe if it is installed twice`,
  )
}

/**
 * Checks that `lyre` is a node or a wrapper of a node.
 * @param call the function's name, such as `publish()`.
 * @throws UsageError
 */
export function checkNode(lyre: unknown, call: string): void {
  checkNodeOfAnyCopy(lyre, call)
  checkReachable(lyre, call)
}

/** Like checkNode(), for code that uses only the public methods of a node. */
export function checkNodeOfAnyCopy(lyre: unknown, call: string): void {
  if (typeof Object(lyre).channel === 'function') return
  throw new UsageError(
    `the first argument of ${call} is a node from startLyre(), not ${shown(lyre)}`,
  )
}
