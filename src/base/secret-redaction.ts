// Redacts keys and tokens in messages. People put them where a path or another argument belongs,
// and errors repeat arguments. Secrets have no fixed prefix, so this is a heuristic: they look
// random, while names and paths are made of words.

import { dropOldest } from './bounded-cache.ts'
import { isSecretVariable } from './secret-names.ts'

const HIDDEN = '[hidden: may be a secret]'

/** Matches a secret that follows a label such as `token=` or `Bearer`. */
const LABELLED =
  /((?:secret-key\s*=\s*[\\"'\u201c\u201d]*)|token=|Bearer )(?!\[hidden:)[^\s"'\u201c\u201d\\][^\s"'\u201c\u201d]*/gi
/** Base64 and hexadecimal digits as tools print them: full lines, and a last one of any length. */
const WRAPPED =
  /(?<![\w+/])[A-Za-z\d+/]{60,76}(?:(?:\r?\n| |\\n)[A-Za-z\d+/]{60,76}){2,64}(?:(?:\r?\n| |\\n)[A-Za-z\d+/=]+)?/g
/** 32 bytes or more. Uuids have 16. */
const HEX = /[\da-f]{64}[\da-f]*/gi
/**
 * Matches a run of Z85, base64 or base64url characters, including the backslashes with which shells
 * escape them.
 */
const RUN = /[\w.:+=^!/*?&<>()[\]{}@%$#\\-]+/g
/** A word, a single-case part of a path or an address, or the punctuation between such parts. */
const READABLE =
  /(?<![^-_./\\:])(?:[a-z\d]+|[A-Z\d]+)(?![^-_./\\:])|[A-Z]?[a-z]{3}[a-z]*|[-_./\\:]/g
/** The tokens that the web server generates: 16 bytes as base64url. */
const TOKEN = /(?<![\w-])[\w-]{21}[AQgw](?![\w-])/

/**
 * The form of a secret that stands alone: a token, or 32 bytes as Z85 or base64. A message may add
 * a full stop or colon.
 */
const ALONE = /^(?:[\w-]+|.{40}|.{43}=)[.:]?$/
/** Few paths have these. */
const SYMBOL = /[+=^!*?&<>()[\]{}@%$#]/

const RUN_LENGTH_MIN = 16
/**
 * The noise score from which a string counts as a secret. The random part of a temporary folder's
 * name scores up to 6.
 */
const NOISE_MIN = { anywhere: 13, alone: 7, token: 2 }

/** Shorter values, such as 1 or true, are no secrets, and would garble a message. */
const VALUE_LENGTH_MIN = 6
/** An installed program finds the names of its secrets here, with commas between them. */
export const SECRETS_VARIABLE = 'LYRE_SECRETS'
/** How many values of one variable are hidden, because a program may renew a token each hour. */
const VALUES_MAX = 4
/**
 * An absolute path, one that begins with `.` or `~`, or a relative one to a file with an ending.
 */
const PATH = /^((~|\.{0,2}|[A-Za-z]:)[\\/][^+=]*|[\w.-]+([\\/][\w.-]+)+\.\w+)$/
/** A constant that callers compare, such as `sensor-not-ready`. */
const ORDINARY_CODE = /^[\p{L}_-]+$/u

type Variables = Readonly<Record<string, string | undefined>>
type Variable = readonly [name: string, value: string]
type Hide = (text: string, kind?: 'code') => string

/**
 * Set by the first node, so that the bundle of a page, which has no such secrets, lacks the class.
 */
let own: OwnSecrets | undefined
/** Variables belong to the process, so a name stays readable once any node has listed it. */
const readableNames = /* @__PURE__ */ new Set<string>()

/**
 * Lets errors and the log hide the secrets of this process: the variables that its project file
 * names, and those with the usual names.
 * @param readable variables that are no secrets despite their names.
 */
export function hideOwnSecrets(variables: Variables, readable: readonly string[] = []): void {
  if (own?.variables !== variables) own = new OwnSecrets(variables)
  for (const name of readable) {
    if (!readableNames.has(name)) own.forget(name)
    readableNames.add(name)
  }
  own.read()
}

/** Finds the secrets that the program has loaded in the meantime, as with dotenv. */
export function rereadOwnSecrets(): void {
  own?.read()
}

/** A value stays secret when the program deletes or replaces its variable. */
class OwnSecrets {
  readonly variables: Variables
  /** The values of each name, oldest first. */
  readonly values = new Map<string, Set<string>>()
  #hide: Hide | undefined

  constructor(variables: Variables) {
    this.variables = variables
  }

  read(): void {
    const { variables } = this
    for (const name of variables[SECRETS_VARIABLE]?.match(/[^\s,]+/g) ?? [])
      this.#add(name, variables[name] ?? '')
    // For the variables of a process, this takes half the time of Object.keys().
    for (const name of Object.getOwnPropertyNames(variables)) {
      const value = isSecretVariable(name) && !readableNames.has(name) ? variables[name] : undefined
      if (value !== undefined && maybeSecret(value)) this.#add(name, value)
    }
  }

  forget(name: string): void {
    if (this.values.delete(name)) this.#hide = undefined
  }

  hide(text: string, kind?: 'code'): string {
    if (this.values.size === 0) return text
    this.#hide ??= hiderOf(
      [...this.values].flatMap(([name, all]) => [...all].map((value): Variable => [name, value])),
    )
    return this.#hide(text, kind)
  }

  #add(name: string, value: string): void {
    const values = this.values.get(name) ?? new Set<string>()
    if (values.has(value)) return
    this.values.set(name, values.add(value))
    dropOldest(values, VALUES_MAX)
    this.#hide = undefined
  }
}

/** A secret in base64 can begin with a slash, too. */
function maybeSecret(value: string): boolean {
  if (value.length < VALUE_LENGTH_MIN || isShortAndPlain(value.trim())) return false
  return !PATH.test(value) || isRandom(value)
}

/** Ordinary text has such words and numbers too. A mask would garble it, and reveal the secret. */
function isShortAndPlain(value: string): boolean {
  return /^(?:\p{Ll}{0,7}|\d{0,7})$/u.test(value)
}

/** Whether a value is the `$NAME` that has replaced a secret of this process. */
export function isOwnSecretName(value: unknown): boolean {
  return typeof value === 'string' && value[0] === '$' && own?.values.has(value.slice(1)) === true
}

/**
 * Replaces the secrets of this process, and guesses no others. Each text that Lyre makes of an
 * error passes it before it is cut, sent or printed.
 * @param kind an ordinary `code` stays unless it equals a secret. A secret inside it is only a
 *   word, such as the user name `sensor`.
 */
export function withoutOwnSecrets(text: string, kind?: 'code'): string {
  rereadOwnSecrets()
  return withoutKnownSecrets(text, kind)
}

/** Like withoutOwnSecrets(), but without reading the variables, which takes microseconds. */
export function withoutKnownSecrets(text: string, kind?: 'code'): string {
  return own?.hide(text, kind) ?? text
}

/**
 * Replaces each value with `$NAME`, also as JSON prints it. It goes line by line, because the
 * journal splits a PEM key.
 */
export function hideValues(output: string, variables: readonly Variable[]): string {
  return hiderOf(variables)(output)
}

/** A value as it is, and as JSON and URLs have it. */
function formsOf(value: string): string[] {
  const plain = [value, JSON.stringify(value).slice(1, -1)]
  if (value.length < VALUE_LENGTH_MIN) return plain

  // The encoders throw for half of a surrogate pair.
  const whole = value.replace(/\p{Cs}/gu, '\ufffd')
  const encoded = [value, encodeURIComponent(whole), encodeURI(whole)]
  return [...new Set([...plain, ...encoded, ...encoded.flatMap(formsInUrl)])]
}

/** The class URL escapes other characters in each of its parts, also in an encoded value. */
function formsInUrl(value: string): string[] {
  const { password, search } = Object.assign(new URL('http://host'), {
    password: value,
    search: value,
  })
  const parameter = String(new URLSearchParams({ '': value }))
  return [password, search.slice(1), parameter.slice(1)]
}

function hiderOf(variables: readonly Variable[]): Hide {
  const forms = variables
    .flatMap(([name, value]) => value.split('\n').map((line) => ({ name, line: line.trim() })))
    .flatMap(({ name, line }) => formsOf(line).map((form) => ({ name, form })))
    .filter(({ form }) => form.length >= VALUE_LENGTH_MIN)
    .sort((one, other) => other.form.length - one.form.length)

  return (output, kind) => {
    const isOrdinary = kind === 'code' && ORDINARY_CODE.test(output)
    const hidden = isOrdinary ? forms.filter(({ form }) => form === output) : forms
    return hidden.reduce((text, { name, form }) => text.replaceAll(form, () => `$${name}`), output)
  }
}

/**
 * Replaces everything in a text that may be a network key or the token of a page. Lyre's error
 * messages are already redacted.
 * @param known secrets to replace whatever they look like.
 */
export function hideSecrets(text: string, known: readonly string[] = []): string {
  return known
    .reduce(
      (rest, secret) => (secret === '' ? rest : rest.replaceAll(secret, HIDDEN)),
      withoutOwnSecrets(text),
    )
    .replace(LABELLED, `$1${HIDDEN}`)
    .replace(WRAPPED, HIDDEN)
    .replace(RUN, (run) => (isRandom(run) ? HIDDEN + punctuationAfter(run) : run))
    .replace(HEX, HIDDEN)
}

/** Whether a text without spaces has a part that looks random. */
export function isRandom(run: string): boolean {
  if (run.length < RUN_LENGTH_MIN || !/[a-z]/.test(run) || !/[A-Z]/.test(run)) return false
  const [token = ''] = TOKEN.exec(run) ?? []
  const noiseMin = ALONE.test(run) ? NOISE_MIN.alone : NOISE_MIN.anywhere
  return noiseOf(run) >= noiseMin || noiseOf(token) >= NOISE_MIN.token
}

/**
 * The full stop or colon that ends `run`, if any. In a run of 40 characters it is not punctuation,
 * but may be part of a Z85 key.
 */
function punctuationAfter(run: string): string {
  return run.length !== 40 && /[.:]$/.test(run) ? run.slice(-1) : ''
}

/**
 * Scores how random the most random part of a text looks. Characters in readable words lower the
 * score, and all others raise it.
 */
function noiseOf(text: string): number {
  let most = 0
  let noise = 0
  for (const character of text.replace(READABLE, (part) => ' '.repeat(part.length))) {
    if (character === ' ') noise = Math.max(0, noise - 0.5)
    else noise += SYMBOL.test(character) ? 2 : 1
    most = Math.max(most, noise)
  }
  return most
}
