// Decides which entities Home Assistant gets for the values of a node, and how it reads their
// states.
// Spec: home-assistant.md 2.

import { utf8 } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { isObject } from '../base/plain-data.ts'
import { type Hint, isControl, type Platform, rangeOf, readHint } from './home-assistant-hints.ts'
import { selectOptionsOf, selectStateOf } from './home-assistant-select.ts'
import { listedMethods } from './mqtt.ts'
import type { NodeInfo } from './payloads.ts'
import { encodeLevel, HOME_ASSISTANT, topicOf } from './topics.ts'

/** The data of a node from which its Home Assistant entities are derived. */
export interface DescribedNode extends Pick<NodeInfo, 'methods'> {
  readonly site: string
  readonly name: string
  /** The node's listed (exported) values, by key. */
  readonly values: ReadonlyMap<
    string,
    { readonly value: unknown; readonly group?: string | undefined }
  >
  /** The node's values whose keys start with `homeassistant/`, by key without that prefix. */
  readonly hints: ReadonlyMap<string, unknown>
}

/** The configuration of an entity, except its `unique_id`. */
export interface Entity {
  readonly platform: Platform
  /**
   * The value's group, encoded as a topic level. Stored here for a later bridge to read back; Home
   * Assistant ignores unknown options.
   */
  readonly lyre_group?: string
  readonly [option: string]: unknown
}

/** The entities that a node currently describes. Their ids are the results of idOf(). */
export interface Description {
  readonly entities: Map<string, Entity>
  /** The entities that a hint hides. */
  readonly hidden: Set<string>
  /** The entities that are still wanted, although the node does not describe them now. */
  readonly held: Set<string>
  /** A sentence for each hint that does not work. */
  readonly problems: string[]
}

/** A value, or a field of one, that can be the state of an entity. */
interface Source {
  readonly key: string
  readonly field?: string
  readonly value: unknown
}

/** Home Assistant refuses longer states. */
const STATE_LENGTH_MAX = 255
const SLUG_LENGTH_MAX = 24

/**
 * An id of only the characters that Home Assistant allows. A 64-bit FNV-1a hash distinguishes names
 * that have the same slug.
 */
export function idOf(...names: readonly string[]): string {
  const step = (hash: bigint, byte: number) =>
    BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n)
  const hash = utf8(JSON.stringify(names)).reduce(step, 0xcbf29ce484222325n)
  const slugs = names.map((name) => name.replace(/\W+/g, '_').slice(0, SLUG_LENGTH_MAX))
  return [...slugs, hash.toString(16).padStart(16, '0')].join('_')
}

/**
 * The listed methods that the hints refer to. Needed for a sleeping node, which cannot announce its
 * methods.
 */
export function methodsInHints(
  hints: DescribedNode['hints'],
  calls: readonly string[],
): NodeInfo['methods'] {
  const named = new Map<string, string[]>()
  for (const hint of hints.values()) {
    const [, service, method = ''] = /^(.+)\.([^.]+)$/.exec(callIn(hint)) ?? []
    if (service !== undefined) named.set(service, [...(named.get(service) ?? []), method])
  }
  return listedMethods(calls, [...named.keys()], Object.fromEntries(named))
}

function callIn(hint: unknown): string {
  const { call } = Object(hint)
  return typeof call === 'string' ? call : ''
}

/** The entities of a node. */
export function describe(node: DescribedNode): Description {
  const found: Description = {
    entities: new Map(),
    hidden: new Set(),
    held: new Set(),
    problems: [],
  }

  for (const source of sourcesOf(node)) {
    const { key, value } = source
    const path = pathOf(source)
    const id = idOf(path)
    if (source.field !== undefined && node.values.has(path)) {
      found.problems.push(
        `the field ${source.field} of the value ${key} of ${node.name} is no entity, because the value ${path} has its name: rename one`,
      )
      continue
    }

    const given = node.hints.get(path)
    if (given === false || node.hints.get(key) === false) {
      found.hidden.add(id)
      continue
    }

    const report = (cause: string) =>
      void found.problems.push(`the hint ${HOME_ASSISTANT}/${path} of ${node.name} ${cause}`)
    const entity = entityOf(node, source, hintOf(given, value, report), report)
    if (entity !== undefined) found.entities.set(id, entity)
    else if (given !== undefined || value === null) found.held.add(id)
  }

  return found
}

function sourcesOf({ values, hints }: DescribedNode): Source[] {
  const sources = [...values].flatMap(([key, { value }]): Source[] => {
    if (!isObject(value) || Symbol.iterator in value) return [{ key, value }]
    return Object.entries(value).map(([field, part]) => ({ key, field, value: part }))
  })
  const paths = new Set(sources.map(pathOf))
  for (const path of hints.keys()) {
    if (paths.has(path)) continue
    sources.push({ key: path, value: values.get(path)?.value })
  }
  return sources
}

function pathOf({ key, field }: Source): string {
  return field === undefined ? key : `${key}/${field}`
}

/** Parses a hint. An invalid hint is ignored entirely. */
function hintOf(given: unknown, value: unknown, report: (cause: string) => void): Hint {
  const usual = PLATFORM_OF_TYPE.get(typeof value)
  try {
    return readHint(given, usual)
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    const { platform, call } = Object(given)
    // Without a value or a platform, the valid fields are not known yet, so nothing is reported.
    if ([value, platform, call].some((part) => part !== undefined))
      report(`is ignored: ${error.message}`)
    return readHint(undefined, usual)
  }
}

const PLATFORM_OF_TYPE: ReadonlyMap<string, Platform> = new Map([
  ['number', 'sensor'],
  ['string', 'sensor'],
  ['boolean', 'binary_sensor'],
])

/**
 * By platform, the payloads that Home Assistant sends and expects as states. A command's payload is
 * the call's array of arguments.
 */
const PAYLOADS: Readonly<Record<Platform, object>> = {
  sensor: {},
  binary_sensor: { payload_on: 'true', payload_off: 'false' },
  switch: { payload_on: '[true]', payload_off: '[false]', state_on: 'true', state_off: 'false' },
  button: { payload_press: '[]' },
  number: { command_template: '[{{ value }}]' },
  select: {},
}

function entityOf(
  node: DescribedNode,
  source: Source,
  hint: Hint,
  report: (cause: string) => void,
): Entity | undefined {
  const { platform, call, options, choices } = hint
  const { key, field, value } = source
  if (isObject(value)) {
    if (node.hints.has(pathOf(source))) report(`has no effect: ${NO_STATE}`)
    return undefined
  }

  // Skip an entity without a value, unless it is a control, which is useful even without a state.
  if (platform === undefined || (value === undefined && !isControl(platform))) return undefined

  const place = { site: node.site, node: node.name }
  const type = platform === 'button' ? undefined : stateTypeOf(hint, value, report)
  const isGraph = platform === 'sensor' && type === 'number' && !('device_class' in options)
  const { device_class: deviceClass } = options

  const method = findMethod(node, call)
  const group = node.values.get(key)?.group
  if (call !== undefined && method === undefined) {
    report(`names ${call}: the node has to serve it, and the bridge to list it in calls (--call)`)
    return undefined
  }

  return {
    platform,
    // Home Assistant refuses a whole message that has a lone surrogate.
    name: pathOf(source).replace(/[/\p{Cs}]/gu, ' '),
    // Home Assistant draws a graph only if it knows that the states are numbers.
    ...(isGraph && { state_class: 'measurement' }),
    ...options,
    ...(type && {
      state_topic: topicOf({ kind: 'value', ...place, key }),
      value_template: templateOf(deviceClass === 'timestamp' ? 'timestamp' : type, field, choices),
    }),
    ...(method && { command_topic: topicOf({ kind: 'call', ...place, ...method }) }),
    ...PAYLOADS[platform],
    ...(choices && selectOptionsOf(choices)),
    ...(group !== undefined && { lyre_group: encodeLevel(group) }),
  }
}

type StateType = 'boolean' | 'number' | 'string'

/** The state type that an entity needs. Reports a value that Home Assistant would reject. */
function stateTypeOf(
  { platform, options, isNumeric }: Hint,
  value: unknown,
  report: (cause: string) => void,
): StateType {
  const isNumber = isNumeric || (typeof value === 'number' && !('device_class' in options))
  const isBoolean = platform === 'binary_sensor' || platform === 'switch'
  const type = isBoolean ? 'boolean' : isNumber ? 'number' : 'string'
  if (type !== 'string' && value !== null && value !== undefined && typeof value !== type) {
    report(`needs a ${type} as its value, so the state is unknown`)
  }
  const [min, max] = rangeOf(options)
  if (platform === 'number' && typeof value === 'number' && (value < min || value > max)) {
    report(`allows ${min} to ${max}, so Home Assistant ignores the value: set min and max`)
  }
  return type
}

const NO_STATE =
  'only a number, a text or a boolean is a state. The hint for a field of an object is homeassistant/KEY/FIELD'

/**
 * Finds the method for `SERVICE.METHOD`. Compares whole names instead of splitting, because both
 * parts may contain dots.
 */
function findMethod(
  { methods }: DescribedNode,
  call: string | undefined,
): { readonly service: string; readonly method: string } | undefined {
  return Object.entries(methods)
    .flatMap(([service, names]) => names.map((method) => ({ service, method })))
    .find(({ service, method }) => `${service}.${method}` === call)
}

/**
 * The Jinja template for a state. A payload of another type gives `None`, the state "unknown"
 * (home-assistant.md 2.3).
 */
function templateOf(
  type: StateType | 'timestamp',
  field: string | undefined,
  choices: Hint['choices'],
): string {
  const v = field === undefined ? 'value_json' : 'v'
  const state = {
    boolean: `${v} | lower if ${v} is boolean`,
    number: `${v} if ${v} is number and ${v} is not boolean`,
    string: `(${v} | string)[:${STATE_LENGTH_MAX}] if ${v} is string or ${v} is number`,
    // A timestamp above 10^11 is in milliseconds, and a smaller one is in seconds.
    timestamp: `${v}[:${STATE_LENGTH_MAX}] if ${v} is string else (${v} / 1000 if ${v} > 100000000000 else ${v}) | timestamp_utc if ${v} is number and ${v} is not boolean`,
  }[type]
  const template = `{{ ${choices ? selectStateOf(choices, v) : state} else none }}`
  if (field === undefined) return template
  // Jinja reads the escapes of a JSON string, so the name of a field cannot become code.
  return `{% set v = value_json.get(${JSON.stringify(field)}) if value_json is mapping else none %}${template}`
}
