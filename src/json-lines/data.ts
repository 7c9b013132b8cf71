// Converts the data of calls and live values to JSON and back. The forms are documented in
// docs/reference/pipe.md.

import { UsageError } from '../index.ts'
import { asBuffer, fromStrictBase64 } from './json-reader.ts'
import { LongJson, longBase64, PIECE_BYTES } from './json-writer.ts'

/** The approximate heap overhead of a value, in addition to its text. */
const VALUE_BYTES = 64
const NUMBERS_PER_PIECE = 4_096

type Numbers = ArrayBufferView & {
  readonly length: number
  subarray(a: number, b: number): Iterable<number | bigint>
}

/** Data in a form for encodeJson(). Parts that JSON can hold are not copied. */
export function valueToJson(value: unknown): unknown {
  if (typeof value === 'bigint') return bigintToJson(value)
  if (typeof value === 'number') return Number.isFinite(value) ? value : String(value)
  if (typeof value !== 'object' || value === null || value instanceof Date) return value
  if (value instanceof ArrayBuffer) return bytesToJson(new Uint8Array(value))
  if (value instanceof Uint8Array || value instanceof DataView) return bytesToJson(value)
  if (ArrayBuffer.isView(value)) return numbersToJson(value as Numbers)
  if (value instanceof Map || value instanceof Set) return valueToJson([...value])
  if (value instanceof Error) {
    const { name, message, cause } = value
    return valueToJson({ ...value, name, message, cause })
  }
  return withItems(value, valueToJson)
}

/**
 * Converts bytes to `{"base64":...}`.
 * @param isLong whether to encode them lazily, in pieces.
 */
export function bytesToJson(view: ArrayBufferView, isLong = view.byteLength > PIECE_BYTES): object {
  const bytes = asBuffer(view)
  return { base64: isLong ? longBase64(bytes) : bytes.toString('base64') }
}

/**
 * The bytes of an object that has only the key `base64`, or undefined.
 * @throws UsageError with `complaint` if it is no base64.
 */
export function bytesFromJson(value: unknown, complaint: string): Uint8Array | undefined {
  if (value instanceof Uint8Array) return value
  if (typeof value !== 'object' || value === null || !('base64' in value)) return undefined
  if (Object.keys(value).length > 1) return undefined
  const bytes = typeof value.base64 === 'string' ? fromStrictBase64(value.base64) : undefined
  if (bytes === undefined) throw new UsageError(complaint)
  return bytes
}

/**
 * Reads arguments or a result, with bytes at any depth.
 * @throws UsageError if one of them is no base64.
 */
export function dataFromJson(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  return (
    bytesFromJson(value, 'the value of "base64" is no base64') ?? withItems(value, dataFromJson)
  )
}

/** Estimates the memory that a value takes. */
export function bytesOfData(value: unknown): number {
  if (typeof value === 'string') return VALUE_BYTES + 2 * value.length
  if (typeof value !== 'object' || value === null) return VALUE_BYTES
  if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer)
    return VALUE_BYTES + value.byteLength
  let bytes = VALUE_BYTES
  if (Symbol.iterator in value) {
    for (const item of value as Iterable<unknown>) bytes += bytesOfData(item)
  } else {
    for (const key of Object.getOwnPropertyNames(value)) {
      bytes += 2 * key.length + bytesOfData(Reflect.get(value, key))
    }
  }
  return bytes
}

/**
 * Maps the items of an array or object through `convert`. Returns the original if no item changed.
 */
function withItems(whole: object, convert: (item: unknown) => unknown): object {
  const items = whole as Readonly<Record<string | number, unknown>>
  let copy: object | undefined
  for (const key of Array.isArray(whole) ? whole.keys() : Object.keys(whole)) {
    const item = convert(items[key])
    if (item === items[key]) continue
    // Spreading keeps an own `__proto__` key as an own key, so the assignment below cannot change a
    // prototype.
    copy ??= Array.isArray(whole) ? [...whole] : { ...whole }
    Reflect.set(copy, key, item)
  }
  return copy ?? whole
}

function bigintToJson(value: bigint): unknown {
  const number = Number(value)
  return Number.isSafeInteger(number) ? number : new LongJson(VALUE_BYTES, () => [String(value)])
}

function numbersToJson(numbers: Numbers): LongJson {
  const write = (number: number | bigint): string =>
    typeof number === 'bigint' || Number.isFinite(number) ? String(number) : `"${number}"`
  return new LongJson(numbers.byteLength, function* () {
    yield '['
    for (let start = 0; start < numbers.length; start += NUMBERS_PER_PIECE) {
      const piece = Array.from(numbers.subarray(start, start + NUMBERS_PER_PIECE), write).join()
      yield start === 0 ? piece : `,${piece}`
    }
    yield ']'
  })
}
