// Turns the arguments of set() and update() into the content of an entry, and warns if set() drops
// a hidden field.

import type { Path } from '../../../protocol/base/plain-data.ts'
import { decodedOf, type Entry } from '../../../protocol/maps/entry.ts'
import { decodeValue } from '../../../protocol/values/values.ts'
import { checkJsonWrite, isPromise, type KeyValidators, UsageError, warnOfDates } from '../kit.ts'
import type { MapContext } from './context.ts'
import { MapError } from './errors.ts'
import { encodeMapValue, expiresMsOf } from './options.ts'
import type { MapSetOptions } from './types.ts'
import type { View } from './view.ts'
import type { Content } from './writes.ts'

export class Edits {
  readonly #context: MapContext
  readonly #view: View
  readonly #validators: KeyValidators | undefined

  constructor(context: MapContext, view: View, validators: KeyValidators | undefined) {
    this.#context = context
    this.#view = view
    this.#validators = validators
  }

  /**
   * Copies the value now.
   * @returns a function that the write queue calls to get the content.
   * @throws as set()
   */
  set(key: string, given: unknown, options: MapSetOptions): () => Content {
    const expiresMs = expiresMsOf(options)
    const mentionsExpiry = options.expiresMs !== undefined
    const value = this.encode(key, given)
    return () => {
      const stored = this.#view.storedOf(key)
      if (!mentionsExpiry && Number.isFinite(stored?.expiresAt)) {
        const text = `${key} in the map ${this.#context.name} expires, so it was not changed: use update() to keep its expiry, or pass expiresMs, which may be Infinity`
        throw new MapError('expiring', text, [key])
      }
      const hidden = stored && this.#droppedFrom(stored, value)
      if (hidden !== undefined) this.#context.reports.handleDropped(key, hidden)
      return { value, expiresMs }
    }
  }

  /**
   * @returns a function that the write queue calls to get the content.
   * @throws as update()
   */
  update(key: string, change: (value: unknown) => unknown): () => Content {
    if (typeof change !== 'function') {
      throw new UsageError('update() takes a key, and a function that returns its new value')
    }
    const { name, clock } = this.#context
    return () => {
      const stored = this.#view.storedOf(key)
      if (stored === undefined) {
        const text = `${key} has no value in the map ${name}, so it was not updated: create it with set()`
        throw new MapError('no-value', text, [key])
      }
      const changed = change(decodedOf(stored))
      if (changed === undefined || isPromise(changed)) {
        throw new UsageError(
          `the function of update() has to return the new value of ${key} at once`,
        )
      }
      const leftMs = Math.max(1, Math.ceil(clock.leftMsOf(stored)))
      const value = this.encode(key, changed, decodedOf(stored))
      return { value, expiresMs: Number.isFinite(leftMs) ? leftMs : 0 }
    }
  }

  /**
   * Encodes a value without the fields that its validator strips.
   * @param stored the value that an update() edits, whose fields stay.
   * @throws UsageError if it cannot be encoded, or the validator refuses it; MapError if it is too
   *   large.
   */
  encode(key: string, given: unknown, stored?: unknown): Uint8Array {
    const dates: Path[] = []
    const data = encodeMapValue(key, given, dates)
    const checked =
      this.#validators &&
      checkJsonWrite(this.#validators, key, { given, received: decodeValue(data), dates, stored })
    if (dates.length > 0)
      warnOfDates(this.#context.scope.lyre, `the value of ${key}`, dates, checked?.output)
    return checked?.isChanged ? encodeMapValue(key, checked.sent) : data
  }

  #droppedFrom(stored: Entry, data: Uint8Array): string | undefined {
    const shown = this.#validators?.validate(stored.key, decodedOf(stored))
    if (shown === undefined || shown.failure !== undefined) return undefined
    return droppedField(decodedOf(stored), shown.value, decodeValue(data))
  }
}

/**
 * The path of a stored field that a write would drop: the validator hid it from the program, and
 * the new value lacks it.
 */
function droppedField(stored: unknown, shown: unknown, written: unknown): string | undefined {
  if (!isContainer(stored) || !isContainer(shown) || !isContainer(written)) return undefined
  for (const [name, field] of Object.entries(stored)) {
    if (!(name in shown) && !Object.hasOwn(written, name)) return name
    const inner = droppedField(field, shown[name], written[name])
    if (inner !== undefined) return `${name}.${inner}`
  }
  return undefined
}

function isContainer(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !ArrayBuffer.isView(value)
}
