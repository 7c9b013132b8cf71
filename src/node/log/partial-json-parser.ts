// A streaming parser for the members of a JSON object that is malformed, or too long to buffer. It
// keeps the beginning of each member, because a logger may write the level and the message after a
// huge field.

import { ELLIPSIS } from '../../../protocol/log/field-conversion.ts'

/** The longest member, in characters. A record cannot hold more than this in its fields anyway. */
const MEMBER_CHARS_MAX = 32_768
/**
 * Beyond this many characters, only members that `matters` accepts are kept, up to twice this
 * limit.
 */
const CHARS_MAX = 262_144
const KEY = /^\s*("[^"]*")\s*:\s*/
/** Truncation may leave an incomplete escape sequence of up to this many characters. */
const ESCAPE_CHARS_MAX = 5

/** The members of one object. */
export class PartialJsonParser {
  readonly #matters: (key: string) => boolean
  readonly #members: string[] = []
  #chars = 0
  #omittedCount = 0
  /**
   * The beginning of the current member, up to one character over the limit, so that truncation can
   * be detected.
   */
  #member = ''
  #state: 'before' | 'inside' | 'after' | 'broken' = 'before'
  #depth = 0
  #isInString = false
  #isEscaped = false

  /** @param matters whether to keep a member even after CHARS_MAX is reached. */
  constructor(matters: (key: string) => boolean) {
    this.#matters = matters
  }

  /**
   * The JSON of each member so far, as an object of its own. A value that was too long is a string
   * that ends with an ellipsis.
   */
  get parts(): string[] {
    return this.#members.map((member) => `{${member}}`)
  }

  /** The JSON of the shortened object. Undefined unless the text was exactly one object. */
  get json(): string | undefined {
    if (this.#state !== 'after') return undefined
    const markers = this.#omittedCount > 0 ? [`"${ELLIPSIS}":"${this.#omittedCount} more"`] : []
    // The count of omitted members comes early, because a record keeps only its first fields.
    const [first, ...others] = this.#members
    return `{${[first ?? [], markers, others].flat()}}`
  }

  add(text: string): this {
    let from = 0
    for (let at = 0; at < text.length && this.#state !== 'broken'; at++) {
      const char = text[at] as string
      if (this.#state !== 'inside') {
        if (char.trim() === '') continue
        this.#state = this.#state === 'before' && char === '{' ? 'inside' : 'broken'
        from = at + 1
      } else if (this.#endsMember(char)) {
        this.#extend(text, from, at)
        this.#endMember()
        from = at + 1
        if (char !== ',') this.#state = 'after'
      }
    }
    if (this.#state === 'inside') this.#extend(text, from, text.length)
    return this
  }

  #endsMember(char: string): boolean {
    if (this.#isEscaped) this.#isEscaped = false
    else if (char === '"') this.#isInString = !this.#isInString
    else if (this.#isInString) this.#isEscaped = char === '\\'
    else if (char === '{' || char === '[') this.#depth++
    else if (this.#depth === 0) return char === ',' || char === '}'
    else if (char === '}' || char === ']') this.#depth--
    return false
  }

  #extend(text: string, from: number, to: number): void {
    const leftChars = MEMBER_CHARS_MAX + 1 - this.#member.length
    this.#member += text.slice(from, Math.min(to, from + leftChars))
  }

  #endMember(): void {
    const member = this.#member
    this.#member = ''
    const [head = '', key] = KEY.exec(member) ?? []
    const charsMax =
      key !== undefined && this.#matters(key.slice(1, -1)) ? 2 * CHARS_MAX : CHARS_MAX
    if (key === undefined || this.#chars >= charsMax) {
      if (member.trim() !== '') this.#omittedCount++
      return
    }
    const value = member.slice(head.length)
    const kept = `${key}:${member.length > MEMBER_CHARS_MAX ? truncated(value) : value.trim()}`
    this.#members.push(kept)
    this.#chars += kept.length
  }
}

/** The beginning of a value as a JSON string. */
function truncated(beginning: string): string {
  for (let cut = 0; beginning.startsWith('"') && cut <= ESCAPE_CHARS_MAX; cut++) {
    try {
      const text: string = JSON.parse(`${beginning.slice(0, beginning.length - cut)}"`)
      return JSON.stringify(text + ELLIPSIS)
    } catch {}
  }
  return JSON.stringify(beginning + ELLIPSIS)
}
