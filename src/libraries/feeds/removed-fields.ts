// Finds the fields that a validator drops from entries because its schema does not name them, as
// z.object() does. An archive would lack them without a word.

import { isNonArrayObject } from '../../../protocol/base/plain-data.ts'
import { namesPropertyAt } from '../../../protocol/descriptions/fields.ts'

/** A writer can make up any number of fields. */
const FIELDS_MAX = 20

export class RemovedFields {
  readonly #schema: unknown
  readonly #report: (name: string) => void
  /** The fields that were missing in a result, also those that the schema changes on purpose. */
  readonly #seen = new Set<string>()
  #reportedCount = 0

  /**
   * @param schema as JSON Schema. Undefined if the validator has none.
   * @param report gets each field once.
   */
  constructor(schema: unknown, report: (name: string) => void) {
    this.#schema = schema
    this.#report = report
  }

  /** @param valid what the validator has made of `given`. */
  compare(given: unknown, valid: unknown, path: readonly string[] = []): void {
    if (given === valid || this.#reportedCount >= FIELDS_MAX) return
    if (Array.isArray(given) && Array.isArray(valid) && given.length === valid.length) {
      for (const [index, item] of given.entries()) this.compare(item, valid[index], path)
    }
    if (!isNonArrayObject(given) || !isNonArrayObject(valid)) return

    for (const [key, value] of Object.entries(given)) {
      if (Object.hasOwn(valid, key)) this.compare(value, Reflect.get(valid, key), [...path, key])
      else if (!this.#mayRename(given, valid)) this.#note([...path, key])
    }
  }

  /** Without a JSON Schema, only a new key shows that the validator transforms an object. */
  #mayRename(given: object, valid: object): boolean {
    return (
      this.#schema === undefined && Object.keys(valid).some((key) => !Object.hasOwn(given, key))
    )
  }

  #note(path: readonly string[]): void {
    const name = path.join('.')
    if (this.#seen.has(name) || this.#reportedCount >= FIELDS_MAX) return
    this.#seen.add(name)
    if (namesPropertyAt(this.#schema, path)) return
    this.#reportedCount++
    this.#report(name)
  }
}
