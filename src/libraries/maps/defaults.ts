// The option `defaults`: what a map shows for keys without a valid value. Tabs use it too.

import { matches } from '../../../protocol/base/glob-patterns.ts'
import type { KeyValidators } from '../kit.ts'
import type { MapEntry } from './types.ts'

/** Defaults are never written, because a new machine would overwrite the real settings. */
export class Defaults {
  readonly #validators: KeyValidators

  constructor(validators: KeyValidators) {
    this.#validators = validators
  }

  /** What the validator of a key makes of a missing value. Undefined if it has no default. */
  entryOf(key: string): MapEntry | undefined {
    const result = this.#validators.validate(key, undefined)
    if (result.failure !== undefined || result.value === undefined) return undefined
    return { key, value: result.value, writer: '', writtenAt: 0, isDefault: true }
  }

  /** The value to store for the effect of the default. They differ if the validator transforms. */
  inputOf(key: string, schema: unknown): unknown {
    const output = this.entryOf(key)?.value
    if (output === undefined) return undefined

    return [output, Object(schema).default].find((input) => {
      try {
        const result = this.#validators.validate(key, JSON.parse(JSON.stringify(input)))
        return (
          result.failure === undefined && JSON.stringify(result.value) === JSON.stringify(output)
        )
      } catch {
        // A description can only carry JSON.
        return false
      }
    })
  }

  /** The defaults of the keys that match a pattern, and are not among the stored entries. */
  missingFrom(stored: readonly MapEntry[], pattern: string): MapEntry[] {
    const keys = new Set([pattern, ...this.#validators.patterns])
    for (const { key } of stored) keys.delete(key)
    return [...keys]
      .filter((key) => !key.includes('*') && matches(pattern, key))
      .flatMap((key) => this.entryOf(key) ?? [])
  }

  /** The stored entries of a pattern together with its defaults, sorted by key. */
  addTo(stored: readonly MapEntry[], pattern: string): MapEntry[] {
    const entries = [...stored, ...this.missingFrom(stored, pattern)]
    return entries.sort((one, other) => (one.key < other.key ? -1 : 1))
  }
}
