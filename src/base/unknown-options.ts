// Finds misspelt options. Ignoring one can do harm: `excludes` for `exclude` would share every file
// of a folder.

import { RecentMap } from '../../protocol/base/recent-map.ts'
import { UsageError } from '../errors.ts'
import { checkObject, shown } from './argument-checks.ts'
import { suggestName } from './nearest-name.ts'
import { hideSecrets } from './secret-redaction.ts'

/** An object with a key for each option of a type. The compiler notices if one is missing. */
export type OptionNames<Options> = Readonly<Record<keyof NonNullable<Options>, unknown>>

/**
 * `OptionNames` for use as a parameter type, without inferring `Options` from the argument.
 * TypeScript 5.3 has no NoInfer.
 */
export type NamesFor<Options> = [OptionNames<Options>][Options extends unknown ? 0 : never]

/** The part of a node that is needed to emit the warning. */
interface WarnedNode {
  readonly clock: { defer(callback: () => void): void }
  emit(
    type: 'warning',
    warning: { type: 'warning'; code: 'option-unknown'; text: string; causes: [] },
  ): boolean
}

/** The usual events of other libraries, with the events of a node that take their place. */
const OUR_EVENTS: ReadonlyMap<string, readonly string[]> = /* @__PURE__ */ new Map([
  ['message', ['shout', 'whisper']],
  ['data', ['shout', 'whisper']],
  ['error', ['warning', 'problem']],
  ['connect', ['enter']],
  ['connected', ['enter']],
  ['connection', ['enter']],
  ['peer', ['enter']],
  ['online', ['enter']],
  ['disconnect', ['exit']],
  ['disconnected', ['exit']],
  ['expired', ['exit']],
  ['offline', ['evasive', 'exit']],
  ['reconnect', ['heard', 'enter']],
  ['subscribe', ['join']],
  ['unsubscribe', ['leave']],
  ['ready', ['start']],
  ['open', ['start']],
  ['close', ['stop']],
  ['end', ['stop']],
])

const REPORTED_MAX = 256
/** The map key for calls that have no node. */
const NO_NODE = {}
const reportedOf = new WeakMap<object, RecentMap<string, true>>()

/**
 * @param call such as `openFeed()`.
 * @throws UsageError if `options` is no object, or has an unknown key.
 */
export function refuseUnknownOptions<Options extends object>(
  call: string,
  options: Options,
  names: NamesFor<Options>,
): void {
  const keys = Object.keys(checkObject(`the argument with the options of ${call}`, options))
  const unknown = keys.find((key) => !Object.hasOwn(names, key))
  // Unknown getters cause only a warning, because a class may have getters that are not meant as
  // options.
  if (unknown === undefined) return void warnOfUnknownOptions(undefined, call, options, names)
  throw new UsageError(`there is no option ${unknown} of ${call}; ${adviceFor(unknown, names)}`)
}

/**
 * For a released function that accepts any option, and so must not throw. Each mistake is reported
 * once: as the warning `option-unknown`, or on the console if there is no node or no handler.
 */
export function warnOfUnknownOptions<Options extends object | undefined>(
  node: WarnedNode | undefined,
  call: string,
  options: Options,
  names: NamesFor<Options>,
): void {
  if (options === undefined || options === null) return
  // Programs call some functions for each message, so correct options cost no allocation.
  let isRight = Object.getPrototypeOf(options) === Object.prototype
  for (const key in options) isRight &&= Object.hasOwn(names, key)
  if (isRight) return
  for (const mistake of mistakesIn(options, names)) report(node, `${call} ignores ${mistake}`)
}

/**
 * Warns of a handler for an unknown event. It does not throw, because a program may emit its own
 * events.
 * @param owner such as `a map`.
 */
export function warnOfUnknownEvent(
  node: WarnedNode,
  owner: string,
  type: string | symbol,
  names: object,
): void {
  if (typeof type !== 'string' || Object.hasOwn(names, type)) return
  // once() and on() of node:events listen for errors on each emitter.
  if (type === 'error' && /\b(once|on) \(node:events:/.test(String(new Error().stack))) return

  const ours = (OUR_EVENTS.get(type) ?? []).filter((name) => Object.hasOwn(names, name))
  const advice =
    ours.length > 0
      ? `did you mean ${ours.join(' or ')}?`
      : suggestName(type, Object.keys(names), 'event')
  report(node, `${owner} never emits the event ${type}; ${advice}`)
}

/** For a pattern with the wildcards of MQTT, which are ordinary characters here. */
export function warnOfMqttPattern(node: WarnedNode | undefined, pattern: string): void {
  const meant = pattern.replace(/(?<=^|\/)[#+](?=\/|$)/g, '*')
  if (meant === pattern) return
  report(node, `# and + are no wildcards in the pattern ${pattern}; did you mean ${meant}?`)
}

/** Whether `text` is one of this module's console warnings about an unknown option or event. */
export function isOptionWarning(text: string): boolean {
  return /^lyre: .+; (did you mean|the only \w+ is|the (option|event)s are|no \w+ has a similar) /.test(
    text,
  )
}

function mistakesIn(options: unknown, names: object): string[] {
  const isPlain = typeof options === 'object' && !Array.isArray(options)
  if (!isPlain || options instanceof AbortSignal) {
    const given = typeof options === 'object' ? shown(options) : `a ${typeof options}`
    return [`${given}, because it takes an object; ${adviceFor('', names)}`]
  }
  // Methods are not reported as unknown options, because an AbortController, which has `abort`, may
  // be passed as `{ signal }`.
  const keys = [...Object.keys(options as object), ...gettersOf(options as object)]
  return keys
    .filter((key) => !Object.hasOwn(names, key))
    .map((key) => `the unknown option ${key}; ${adviceFor(key, names)}`)
}

/** The names of the getters that an object has from its classes. */
function gettersOf(options: object): string[] {
  const parent: object | null = Object.getPrototypeOf(options)
  if (parent === null) return []
  const getters = Object.entries(Object.getOwnPropertyDescriptors(parent))
    .filter(([name, { get }]) => get !== undefined && name !== '__proto__')
    .map(([name]) => name)
  return [...getters, ...gettersOf(parent)]
}

function adviceFor(key: string, names: object): string {
  return suggestName(key, Object.keys(names), 'option')
}

function report(node: WarnedNode | undefined, mistake: string): void {
  const text = hideSecrets(mistake)
  const reported = reportedOf.get(node ?? NO_NODE) ?? new RecentMap<string, true>(REPORTED_MAX)
  if (reported.has(text)) return
  reportedOf.set(node ?? NO_NODE, reported.set(text, true))
  // biome-ignore lint/style/noRestrictedGlobals: a program may listen to no warning.
  const print = (): void => console.warn(`lyre: ${text}`)
  if (node === undefined) print()
  else {
    node.clock.defer(() => {
      if (!node.emit('warning', { type: 'warning', code: 'option-unknown', text, causes: [] }))
        print()
    })
  }
}
