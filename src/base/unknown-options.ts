// Finds misspelt options. Ignoring one can do harm: `excludes` for `exclude` would share every file
// of a folder.

import { RecentMap } from '../../protocol/base/recent-map.ts'
import { UsageError } from '../errors.ts'
import { checkObject } from './argument-checks.ts'
import { similarNames, suggestName } from './nearest-name.ts'
import { hideSecrets } from './secret-redaction.ts'
import { createWarning, warn } from './warn.ts'

/** An object with a key for each option of a type. The compiler notices if one is missing. */
export type OptionNames<Options> = Readonly<Record<keyof NonNullable<Options>, unknown>>

/**
 * `OptionNames` for use as a parameter type, without inferring `Options` from the argument.
 * TypeScript 5.3 has no NoInfer.
 */
export type NamesFor<Options> = [OptionNames<Options>][Options extends unknown ? 0 : never]

interface Mistake {
  readonly type: 'warning'
  readonly code: 'option-unknown' | 'group-wildcard'
  readonly text: string
  readonly causes: readonly never[]
}

/** A node, or a tab. */
interface WarnedNode {
  readonly clock: { defer(callback: () => void): void }
  emit(type: 'warning', warning: Mistake): boolean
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
  // Programs call some functions for each message, so correct options cost no allocation.
  let isRight = Object.getPrototypeOf(options ?? 0) === Object.prototype
  for (const key in options) isRight &&= Object.hasOwn(names, key)
  if (isRight) return

  const what = `the argument with the options of ${call}`
  if (options instanceof AbortSignal)
    throw new UsageError(`${what} has to be an object, such as { signal }, not the signal itself`)
  checkObject(what, options)

  // A class may have methods and getters that are not meant as options, as an AbortController has
  // `abort`. So a getter counts only if it resembles an option.
  const known = Object.keys(names)
  const getters = gettersOf(options).filter((name) => similarNames(name, known).length > 0)
  const keys = [...Object.keys(options), ...getters]
  const unknown = keys.find((key) => !Object.hasOwn(names, key))
  if (unknown === undefined) return
  const advice = suggestName(unknown, known, 'option')
  throw new UsageError(`there is no option ${unknown} of ${call}; ${advice}`)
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
  report(node, 'option-unknown', `${owner} never emits the event ${type}; ${advice}`)
}

/**
 * Warns of a method that has options but no handler, because it may be misspelt. It does not throw,
 * because a server may have only some methods of its service.
 */
export function warnOfUnservedMethods(
  node: WarnedNode,
  service: string,
  defined: readonly string[],
  served: readonly string[],
): void {
  for (const method of defined.filter((name) => !served.includes(name))) {
    const advice = suggestName(method, served, 'method')
    report(node, 'option-unknown', `the service ${service} has no handler for ${method}; ${advice}`)
  }
}

/** For a pattern with the wildcards of MQTT, which are ordinary characters here. */
export function warnOfMqttPattern(node: WarnedNode | undefined, pattern: string): void {
  const meant = pattern.replace(/(?<=^|\/)[#+](?=\/|$)/g, '*')
  if (meant === pattern) return
  report(
    node,
    'group-wildcard',
    `# and + are no wildcards in the pattern ${pattern}; did you mean ${meant}?`,
  )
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

/** Each mistake is reported once, and in a later turn, so that no handler interrupts the call. */
function report(node: WarnedNode | undefined, code: Mistake['code'], mistake: string): void {
  const text = hideSecrets(mistake)
  const reported = reportedOf.get(node ?? NO_NODE) ?? new RecentMap<string, true>(REPORTED_MAX)
  if (reported.has(text)) return
  reportedOf.set(node ?? NO_NODE, reported.set(text, true))

  const warning: Mistake = createWarning(code, text)
  if (node === undefined) warn(node, warning)
  else node.clock.defer(() => warn(node, warning))
}
