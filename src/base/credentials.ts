// Masks credentials in their well-known places: the values of fields with the usual names, also
// where a text has such a field, and the password of a URL.
// Spec: log.md 5.11.

import { isOwnSecretName } from './secret-redaction.ts'

export const MASK = '[hidden]'

/** These and the other names are compared in lower case, without `-` and `_`. */
const HEADERS = [
  'authorization',
  'proxyauthorization',
  'cookie',
  'setcookie',
  'xapikey',
  'xauthtoken',
  'xaccesstoken',
  'xamzsecuritytoken',
  'privatetoken',
]
const FIELDS = [
  ...HEADERS,
  'cookies',
  'password',
  'passwd',
  'passphrase',
  'token',
  'accesstoken',
  'refreshtoken',
  'idtoken',
  'authtoken',
  'apitoken',
  'sessiontoken',
  'apikey',
  'secret',
  'clientsecret',
  'secretkey',
  'secretaccesskey',
  'privatekey',
]
/** The HTTP client of Node.js takes `user:password` as this option. */
const LOGIN = 'auth'

const URL_PASSWORD = /(:\/\/[^\s/:"[]{0,256}:)(?!\d*[/?#])([^\s"]{1,512}?)(?=@(?![^\s"/]{0,512}@))/g
/** A string in quotes. A cut text lacks the closing one. */
const QUOTED = String.raw`"[^]*?(?:(?<!\\)"|$)|'[^]*?(?:(?<!\\)'|$)`
/** Node.js prints a string with line feeds as a sum of strings. */
const STRING = String.raw`(?:${QUOTED})(?: \+\s+(?:${QUOTED}))*`
/** What precedes a key in an object, which may arrive line by line. */
const BEFORE_KEY = String.raw`["']|[{,]\s{0,64}|(?:^|\n) {1,64}`
const PARAMETER = String.raw`[^\s&;"'\\]+`

/** A way in which a text can have a field. The parts are regular expressions. */
interface Form {
  readonly names: readonly string[]
  /** What precedes the name. It keeps a sentence such as `Unexpected token: '<'` whole. */
  readonly before: string
  /** What stands between the name and the value. */
  readonly between: string
  readonly value: string
}

const FORMS: readonly Form[] = [
  // A query, a form or a connection string.
  { names: FIELDS, before: String.raw`^|[\s"'?&#;]`, between: '=', value: PARAMETER },
  // JSON, or an object or a map as Node.js prints it.
  {
    names: FIELDS,
    before: BEFORE_KEY,
    between: `(?:["']?: ?|' => )`,
    value: String.raw`${STRING}|\[[^\]]*\]?|\d+`,
  },
  { names: [LOGIN], before: BEFORE_KEY, between: `"?: ?`, value: `(?=["'][^"':]*:)${STRING}` },
  // A list such as `rawHeaders`, as Node.js prints it.
  { names: HEADERS, before: "'", between: String.raw`',\s+`, value: `(?=')${STRING}` },
  // JSON in a string of JSON.
  {
    names: FIELDS,
    before: '"',
    between: String.raw`\\+": ?\\+"`,
    value: String.raw`.*?(?=(?<!\\)\\"|$)`,
  },
  // A line of HTTP, or an authorization in a sentence.
  {
    names: HEADERS,
    before: String.raw`^|\\n|[^\w-]`,
    between: ': ',
    value: String.raw`.{1,8192}?(?=\r|\\r)|(?:Bearer|Basic) [^\s"']+`,
  },
]

export class Credentials {
  readonly #fields: ReadonlySet<string>
  /** Created at the first use, because most nodes log nothing. */
  #patterns: readonly RegExp[] | undefined

  /** @param readable the names of fields that are not to be masked. */
  constructor(readable: readonly string[] = []) {
    const kept = readable.map(plainName)
    this.#fields = new Set(FIELDS.filter((name) => !kept.includes(name)))
  }

  /** The value of a field, or its mask. A value that only says whether there is one stays. */
  maskField(name: string, value: unknown): unknown {
    if (value === null || value === undefined || value === '' || typeof value === 'boolean')
      return value
    const isLogin = name === LOGIN && typeof value === 'string' && value.includes(':')
    const isMasked = this.#fields.has(isLogin ? 'password' : plainName(name))
    return isMasked && !isOwnSecretName(value) ? MASK : value
  }

  /** Whether the next item of a list is a credential, as in `rawHeaders`. */
  isHeader(name: string): boolean {
    return this.#fields.has(plainName(name)) && HEADERS.includes(plainName(name))
  }

  maskText(text: string): string {
    if (!text.includes(':') && !text.includes('=')) return text
    this.#patterns ??= [URL_PASSWORD, ...FORMS.flatMap((form) => this.#patternOf(form) ?? [])]
    return this.#patterns.reduce((rest, pattern) => rest.replace(pattern, maskMatch), text)
  }

  #patternOf({ names, before, between, value }: Form): RegExp | undefined {
    const masked = names.filter((name) => this.#fields.has(name === LOGIN ? 'password' : name))
    if (masked.length === 0) return undefined
    const name = masked.map((plain) => [...plain].join('[-_]?')).join('|')
    // The name comes first, because looking back from each character would be slow.
    return RegExp(`((?:${name})(?<=(?:${before})(?:${name}))${between})(${value})`, 'gi')
  }
}

function maskMatch(match: string, start: string, value: string): string {
  const quote = /^["']/.exec(value)?.[0] ?? ''
  const content = quote === '' ? value : value.slice(1).replace(/["']$/, '')
  const isHidden = content === '' || /^\[hidden[\]:]/.test(content) || isOwnSecretName(content)
  return isHidden ? match : start + quote + MASK + quote
}

function plainName(name: string): string {
  return name.toLowerCase().replace(/[-_]/g, '')
}
