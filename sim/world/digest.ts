// The digest of a run: SHA-256 over binary records of its history. Two runs with the same digest
// were identical. Records are hashed in batches of 64 KiB, because each hash call costs a
// microsecond, but a record only a few nanoseconds. Hashing takes less than 5% of a run (measured).

// The simulated world may use this module of Node.js, because a hash is the same in every run.
import { createHash } from 'node:crypto'

const BUFFER_BYTES = 65_536
/** Words of the longest record without bytes: a time, a kind and three numbers. */
const RECORD_WORDS = 8
/** How many strings are interned. Beyond this, the table is cleared and strings get new numbers. */
const NAMES_MAX = 65_536

/** Computes the digest. */
export class HistoryDigest {
  readonly #hash = createHash('sha256')
  readonly #words = new Uint32Array(BUFFER_BYTES / 4)
  readonly #bytes = new Uint8Array(this.#words.buffer)
  readonly #names = new Map<string, Map<string, number>>()
  #nameCount = 0
  #size = 0
  #atUs = -1
  /** How many records there are. */
  count = 0

  /** Adds a record: its time in microseconds, its kind, and up to three numbers. */
  add(atUs: number, kind: number, one: number, other = 0, third = 0): void {
    if (this.#size + RECORD_WORDS > this.#words.length) this.#flush()
    this.count++
    const words = this.#words
    let size = this.#size
    if (atUs !== this.#atUs) {
      // Write the time only when it changes, after the marker 0xffff, which is not the kind of any
      // record.
      words[size++] = 0xffff
      words[size++] = atUs
      words[size++] = atUs / 0x1_0000_0000
      this.#atUs = atUs
    }
    words[size++] = kind
    words[size++] = one
    words[size++] = other
    words[size++] = third
    this.#size = size
  }

  /** Adds bytes to the last record. */
  addBytes(bytes: Uint8Array): void {
    const { length } = bytes
    if (4 * this.#size + 8 + length > BUFFER_BYTES) this.#flush()
    this.#words[this.#size++] = length
    if (length + 8 > BUFFER_BYTES) {
      this.#flush()
      this.#hash.update(bytes)
      return
    }
    const words = (length + 3) >> 2
    const start = 4 * this.#size
    // Clears what an older record has left in the last word.
    if (words > 0) this.#words[this.#size + words - 1] = 0
    if (length > 32) this.#bytes.set(bytes, start)
    else {
      for (let index = 0; index < length; index++) {
        this.#bytes[start + index] = bytes[index] as number
      }
    }
    this.#size += words
  }

  /**
   * Interns a string and returns its number. The string itself is added to the digest only when it
   * gets that number.
   * @param kind the first word of the text, if it has several. Looking up two words is faster than
   *   joining them.
   */
  name(rest: string, kind = ''): number {
    let names = this.#names.get(kind)
    const known = names?.get(rest)
    if (known !== undefined) return known

    if (this.#nameCount >= NAMES_MAX) {
      this.#names.clear()
      this.#nameCount = 0
      names = undefined
    }
    if (names === undefined) {
      names = new Map()
      this.#names.set(kind, names)
    }

    const number = this.#nameCount++
    names.set(rest, number)

    const text = kind === '' ? rest : `${kind} ${rest}`
    const units = new Uint8Array(2 * text.length)
    for (let index = 0; index < text.length; index++) {
      const unit = text.charCodeAt(index)
      units[2 * index] = unit >> 8
      units[2 * index + 1] = unit
    }

    this.add(this.#atUs, 0xfffe, number)
    this.addBytes(units)
    return number
  }

  /** The hash of all records so far, as 64 hexadecimal digits. */
  digest(): string {
    this.#flush()
    return this.#hash.copy().digest('hex')
  }

  #flush(): void {
    this.#hash.update(this.#bytes.subarray(0, 4 * this.#size))
    this.#size = 0
  }
}
