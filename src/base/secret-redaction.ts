// Redacts keys and tokens in messages. People put them where a path or another argument belongs,
// and errors repeat arguments. Secrets have no fixed prefix, so this is a heuristic: they look
// random, while names and paths are made of words.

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
/** The names of the variables that are secrets even if no project file says so. */
const SECRET_NAME = /(^|_)(TOKEN|SECRET|PASSWORD|API_KEY)$/i
const GUESSED_LENGTH_MIN = 8
/**
 * An absolute path, one that begins with `.` or `~`, or a relative one to a file with an ending.
 */
const PATH = /^((~|\.{0,2}|[A-Za-z]:)[\\/][^+=]*|[\w.-]+([\\/][\w.-]+)+\.\w+)$/
/** A constant that callers compare, such as `sensor-not-ready`. */
const ORDINARY_CODE = /^[\p{L}_-]+$/u

type Variable = readonly [name: string, value: string]
type Hide = (text: string, kind?: 'code') => string

/** A function, so that the bundle of a page, which has no such secrets, lacks hideValues(). */
let ownHider: Hide | undefined
let ownNames: readonly string[] = []
/** Variables belong to the process, so a name stays readable once any node has listed it. */
const readableNames = /* @__PURE__ */ new Set<string>()

/**
 * Lets errors and the log hide the secrets of this process: the variables that its project file
 * names, and those with the usual names.
 * @param readable variables that are no secrets despite their names.
 */
export function hideOwnSecrets(
  variables: Readonly<Record<string, string | undefined>>,
  readable: readonly string[] = [],
): void {
  for (const name of readable) readableNames.add(name)
  const named = variables[SECRETS_VARIABLE]?.match(/[^\s,]+/g) ?? []
  const guessed = Object.keys(variables).filter(
    (name) => SECRET_NAME.test(name) && !readableNames.has(name) && maybeSecret(variables[name]),
  )
  ownNames = [...new Set([...named, ...guessed])]
  const secrets = ownNames.map((name): Variable => [name, variables[name] ?? ''])
  ownHider = secrets.length > 0 ? hiderOf(secrets) : undefined
}

/** A secret in base64 can begin with a slash, too. */
function maybeSecret(value = ''): boolean {
  return value.length >= GUESSED_LENGTH_MIN && (!PATH.test(value) || isRandom(value))
}

/** Whether a value is the `$NAME` that has replaced a secret of this process. */
export function isOwnSecretName(value: unknown): boolean {
  return ownNames.some((name) => value === `$${name}`)
}

/**
 * Replaces the secrets of this process, and guesses no others. Each text that Lyre makes of an
 * error passes it before it is cut, sent or printed.
 * @param kind an ordinary `code` stays unless it equals a secret. A secret inside it is only a
 *   word, such as the user name `sensor`.
 */
export function withoutOwnSecrets(text: string, kind?: 'code'): string {
  return ownHider?.(text, kind) ?? text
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
