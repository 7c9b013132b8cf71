// Puts the schemas that a tab sends into the description of its node. The tab itself validates.

import { parseForeignJson } from '../../../protocol/base/untrusted-json.ts'
import { DESCRIPTION_BYTES_MAX } from '../../../protocol/descriptions/descriptions.ts'
import { type Lyre, UsageError } from '../../../src/index.ts'
import { describerOf } from '../../../src/libraries/kit.ts'

/** The field of the command `describe`. */
export interface TabSchema {
  /** Missing for a value. */
  readonly service?: string
  /** A method, or the key or pattern of a value. */
  readonly name: string
  /** As JSON, which is parsed only when a peer asks. */
  readonly schema: string
}

/** Each schema counts this much more, so that their number is limited too. */
const ENTRY_LENGTH = 128

export class TabDescription {
  readonly #lyre: Lyre
  readonly #schemas = new Map<string, TabSchema>()

  constructor(lyre: Lyre) {
    this.#lyre = lyre
  }

  /** @throws UsageError if the schemas of the tab would exceed a description. */
  add(given: TabSchema): void {
    const { service, name } = given
    const id = JSON.stringify([service, name])
    let length = given.schema.length
    for (const [other, { schema }] of this.#schemas) {
      if (other !== id) length += schema.length + ENTRY_LENGTH
    }
    if (length > DESCRIPTION_BYTES_MAX) throw new UsageError('this tab has too many schemas')

    this.#schemas.set(id, given)
    describerOf(this.#lyre)?.set(id, () => {
      const schema = parse(given.schema)
      if (service === undefined) return { values: [{ key: name, schema }] }
      return { methods: [{ service, method: name, schema }] }
    })
  }

  withdraw(service: unknown): void {
    for (const [id, given] of this.#schemas) {
      if (given.service !== service) continue
      this.#schemas.delete(id)
      describerOf(this.#lyre)?.delete(id)
    }
  }
}

function parse(json: string): unknown {
  try {
    return parseForeignJson(json, DESCRIPTION_BYTES_MAX)
  } catch {
    return undefined
  }
}
