// Finds the fields that a validator drops from entries because its schema does not name them, as
// z.object() does. An archive would lack them without a word.

import { isNonArrayObject } from '../../../protocol/base/plain-data.ts'
import { readPropertyAt } from '../../../protocol/descriptions/fields.ts'

/** A writer can make up any number of fields. */
const FIELDS_MAX = 20

export class RemovedFields {
  readonly #schema: unknown
  readonly #report: (name: string) => void
  readonly #reported = new Set<string>()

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
    if (given === valid || this.#reported.size >= FIELDS_MAX) return
    if (Array.isArray(given) && Array.isArray(valid) && given.length === valid.length) {
      for (const [index, item] of given.entries()) this.compare(item, valid[index], path)
    }
    if (!isNonArrayObject(given) || !isNonArrayObject(valid)) return

    for (const [key, value] of Object.entries(given)) {
      if (Object.hasOwn(valid, key)) this.compare(value, Reflect.get(valid, key), [...path, key])
      else if (!this.#mayRename(given, valid, path)) this.#note([...path, key])
    }
  }

  /**
   * Whether a new key may come from a step before the schema, which sees all fields. A default
   * does not, and a later transform makes keys that the schema does not name.
   */
  #mayRename(given: object, valid: object, path: readonly string[]): boolean {
    const isMadeEarly = (key: string): boolean =>
      this.#schema === undefined ||
      readPropertyAt(this.#schema, [...path, key])?.hasDefault === false
    return Object.keys(valid).some((key) => !Object.hasOwn(given, key) && isMadeEarly(key))
  }

  #note(path: readonly string[]): void {
    const name = path.join('.')
    if (this.#reported.has(name) || this.#reported.size >= FIELDS_MAX) return
    if (readPropertyAt(this.#schema, path)) return
    this.#reported.add(name)
    this.#report(name)
  }
}
