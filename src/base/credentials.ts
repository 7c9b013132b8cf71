// Masks credentials in their well-known places: the values of fields with the usual names, also
// where a text has such a field, the password of a URL, and the further places in an error.
// Spec: log.md 5.11 to 5.13.

import { NodeRegistry } from './node-registry.ts'
import { endsInSecretWord } from './secret-names.ts'
import { isOwnSecretName } from './secret-redaction.ts'
import { replacePathTokens, replaceQueryValues } from './url-secrets.ts'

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
  'pass',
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
const LOGINS = [LOGIN]

const URL_PASSWORD = /(:\/\/[^\s/:"[]{0,256}:)(?!\d*[/?#])([^\s"]{1,512}?)(?=@(?![^\s"/]{0,512}@))/g
/** A string in quotes. A cut text lacks the closing one. */
const QUOTED = String.raw`"[^]*?(?:(?<!\\)"|$)|'[^]*?(?:(?<!\\)'|$)`
/** Node.js prints a string with line feeds as a sum of strings. */
const STRING = String.raw`(?:${QUOTED})(?: \+\s+(?:${QUOTED}))*`
/** What precedes a key in an object, which may arrive line by line, or as a diff of `assert`. */
const BEFORE_KEY = String.raw`["']|[{,]\s{0,64}|(?:^|\n)(?:[-+] )? {1,64}`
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
  { names: LOGINS, before: BEFORE_KEY, between: `"?: ?`, value: `(?=["'][^"':]*:)${STRING}` },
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

/** A form, ready for a search. */
interface Search {
  readonly names: readonly string[]
  /** Finds a name that ends in one of `names`, and captures all of it. */
  readonly name: RegExp
  readonly value: RegExp
}

/** Created at the first use, because most programs log nothing. */
let searches: readonly Search[] | undefined
let anyName: RegExp | undefined

export const CREDENTIALS = /* @__PURE__ */ new NodeRegistry<Credentials>()

/** The rules of a node, or the default ones if `node` is none. */
export function credentialsOf(node: unknown): Credentials {
  return CREDENTIALS.get(node) ?? new Credentials()
}

export class Credentials {
  readonly #readable: ReadonlySet<string>

  /** @param readable the names of fields that are not to be masked. */
  constructor(readable: readonly string[] = []) {
    this.#readable = new Set(readable.map(plainName))
  }

  /** The value of a field, or its mask. A value that only says whether there is one stays. */
  maskField(name: string, value: unknown): unknown {
    if (value === null || value === undefined || value === '' || typeof value === 'boolean')
      return value
    const isLogin = name === LOGIN && typeof value === 'string' && value.includes(':')
    return this.#isAmong(isLogin ? LOGINS : FIELDS, name) && !isOwnSecretName(value) ? MASK : value
  }

  /** Whether the next item of a list is a credential, as in `rawHeaders`. */
  isHeader(name: string): boolean {
    return this.#isAmong(HEADERS, name)
  }

  maskText(text: string): string {
    if (!text.includes(':') && !text.includes('=')) return text
    const masked = text.includes('@')
      ? text.replace(URL_PASSWORD, (_, start: string, value: string) => start + maskOf(value))
      : text
    if (!hasName(masked)) return masked
    searches ??= FORMS.map(searchOf)
    return searches.reduce((rest, search) => this.#maskForm(rest, search), masked)
  }

  /**
   * For a message or a stack. Like maskErrorDetail(), and also masks the tokens in a URL's path.
   */
  maskErrorText(text: string): string {
    return replacePathTokens(this.maskErrorDetail(text), MASK)
  }

  /**
   * For the other texts of an error, in which a path may be an address that its reader needs. Like
   * maskText(), and also masks the values in the query of a URL.
   */
  maskErrorDetail(text: string): string {
    return replaceQueryValues(this.maskText(text), (name, value) =>
      this.#readable.has(plainName(name)) ? value : maskOf(value),
    )
  }

  #maskForm(text: string, { names, name, value }: Search): string {
    let masked = ''
    let copiedLength = 0
    name.lastIndex = 0
    for (let found = name.exec(text); found !== null; found = name.exec(text)) {
      if (!this.#isAmong(names, found[1] as string)) continue
      value.lastIndex = name.lastIndex
      const [given] = value.exec(text) ?? []
      if (given === undefined) continue

      masked += text.slice(copiedLength, name.lastIndex) + maskOf(given)
      copiedLength = value.lastIndex
      name.lastIndex = copiedLength
    }
    return masked + text.slice(copiedLength)
  }

  #isAmong(names: readonly string[], name: string): boolean {
    if (!hasName(name)) return false
    const plain = plainName(name)
    if (!names.includes(plain) && !(endsInSecretWord(name) && takesAnyName(names, name)))
      return false
    return !this.#readable.has(plain === LOGIN ? 'password' : plain)
  }
}

/** Whether a text contains any of the names. Most have none, which saves all other searches. */
function hasName(text: string): boolean {
  if (anyName === undefined) {
    const names = [...FIELDS, LOGIN]
    const stems = names.filter((name) => !names.some((one) => one !== name && name.includes(one)))
    anyName = RegExp(stems.map((stem) => [...stem].join('[-_]*')).join('|'), 'i')
  }
  return anyName.test(text)
}

/**
 * A word in a list or a sentence counts only if it looks like a header, unlike `reset-password`.
 */
function takesAnyName(names: readonly string[], name: string): boolean {
  return names === FIELDS || (names === HEADERS && /^x-/i.test(name))
}

function searchOf({ names, before, between, value }: Form): Search {
  const endings = names === HEADERS ? FIELDS : names
  const ending = endings.map((plain) => [...plain].join('[-_]?')).join('|')
  return {
    names,
    // The ending comes first, because looking back from each character would be slow.
    name: RegExp(String.raw`(?:${ending})(?<=(?:${before})([\w-]{1,128}?))${between}`, 'gi'),
    value: RegExp(value, 'iy'),
  }
}

/** A mask in the quotes of a value, unless that is empty or hidden already. */
function maskOf(value: string): string {
  const quote = /^["']/.exec(value)?.[0] ?? ''
  const content = quote === '' ? value : value.slice(1).replace(/["']$/, '')
  const isHidden = content === '' || /^\[hidden([\]:]|$)/.test(content) || isOwnSecretName(content)
  return isHidden ? value : quote + MASK + quote
}

function plainName(name: string): string {
  return name.toLowerCase().replace(/[-_]/g, '')
}
