// Encodes and decodes the values of one typed group: as one frame of plain JSON where that delivers
// them unchanged, because every program can read it, and otherwise as a call does.

import { jsonExcess, measureJson } from '../../../protocol/base/json-size.ts'
import { type Path, toPlainData } from '../../../protocol/base/plain-data.ts'
import { utf8InSlab } from '../../../protocol/base/text-slab.ts'
import { decodeCallValue } from '../../../protocol/services/calls.ts'
import { encodeExactShout, isExactShout } from '../../../protocol/services/exact-shouts.ts'
import type { Frames } from '../../../protocol/zre/zre.ts'
import { UsageError } from '../../errors.ts'
import { warnOfDates } from '../advice/dates.ts'
import type { Lyre } from '../lyre.ts'
import { type CheckedWrite, checkJsonWrite } from '../values/json-writes.ts'
import type { KeyValidators, Validated } from '../values/key-validators.ts'

/** A valid value as JSON. */
interface JsonShout {
  readonly write: CheckedWrite
  readonly dates: readonly Path[]
}

/** It drops a byte order mark, which tools on Windows put before their JSON. */
const decoder = /* @__PURE__ */ new TextDecoder('utf-8', { fatal: true })

export class ShoutCodec {
  readonly #lyre: Lyre
  readonly #group: string
  readonly #jsonBytesMax: number
  readonly #validators: KeyValidators

  constructor(lyre: Lyre, group: string, validators: KeyValidators) {
    this.#lyre = lyre
    this.#group = group
    this.#jsonBytesMax = lyre.limits.jsonBytesMax
    this.#validators = validators
  }

  /** @throws UsageError if the value is invalid, cannot travel, or exceeds a limit. */
  encode(value: unknown): Frames {
    try {
      const content = this.#encode(value)
      const excess = this.#excessOf(content)
      if (excess !== undefined) throw new RangeError(excess)
      return content
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : String(cause)
      throw new UsageError(`the shout to ${this.#group} is not sent, because ${reason}`, { cause })
    }
  }

  /** Never throws, and quotes none of the content, which may come from any peer. */
  decode(content: Frames): Validated {
    const isExact = isExactShout(content)
    if (!isExact && content.length !== 1) return { failure: 'it is not exactly one frame' }
    const excess = this.#excessOf(content)
    if (excess !== undefined) return { failure: excess }

    let value: unknown
    try {
      value = isExact ? decodeCallValue(content) : JSON.parse(decoder.decode(content[0]))
    } catch {
      return { failure: 'it is not JSON' }
    }
    return this.#validators.validate(this.#group, value)
  }

  #encode(value: unknown): Frames {
    const json = this.#tryJson(value)
    if (json?.write.losesDate === false) return this.#framesOf(json)

    try {
      const { sent, isChanged } = this.#validators.strip(this.#group, value)
      // Perhaps only a stripped field was no JSON data.
      const rest = isChanged ? this.#tryJson(sent) : undefined
      return rest?.write.losesDate === false ? this.#framesOf(rest) : encodeExactShout(sent)
    } catch (error) {
      // JSON takes some values that a call refuses, such as a URL.
      if (json === undefined) throw error
      return this.#framesOf(json)
    }
  }

  /** Undefined if JSON cannot hold the value, or if it is invalid after the round trip. */
  #tryJson(given: unknown): JsonShout | undefined {
    const dates: Path[] = []
    try {
      const received = toPlainData(given, refuseBytes, dates)
      const write = checkJsonWrite(this.#validators, this.#group, { given, received, dates })
      return { write, dates }
    } catch {
      return undefined
    }
  }

  #framesOf({ write: { sent, output }, dates }: JsonShout): Frames {
    if (dates.length > 0) warnOfDates(this.#lyre, `a shout to ${this.#group}`, dates, output)
    return [utf8InSlab(JSON.stringify(sent))]
  }

  #excessOf([first]: Frames): string | undefined {
    const excess = first && jsonExcess(measureJson(first), this.#jsonBytesMax)
    return excess && `it has ${excess}`
  }
}

function refuseBytes(): never {
  throw new TypeError('bytes are no JSON data')
}
