// The lists of device topics that a bridge is given, and which entry applies to a topic.
// Spec: devices.md.

import { fits, TEXT_BYTES_MAX } from '../zre/zre.ts'
import { countLevels, type Level, parseLevels, partsOf } from './device-patterns.ts'

/** One entry of a list. */
export type DeviceRule = { readonly levels: readonly Level[] } & (
  | {
      readonly role: 'values'
      /** Whether it is a plain MQTT topic filter, without `{node}` or `{key}`. */
      readonly isPlain: boolean
      /** The fields of the payload that name the device. */
      readonly fields: readonly string[]
    }
  | {
      /**
       * A gateway's topic names no device: it reports the availability of all devices behind it.
       */
      readonly role: 'offline' | 'gateway'
      /** The payloads that mean offline, in lower case. */
      readonly words: readonly string[]
    }
  | { readonly role: 'command'; readonly method: string }
  | { readonly role: 'ignore' }
)

/**
 * Breaks ties: of two rules with the same number of fixed levels, the one whose role comes first
 * here wins.
 */
const ROLES: readonly DeviceRule['role'][] = ['offline', 'values', 'command']
const NAMING_FIELDS = /=\{([^{}/]+(?:\}\/\{[^{}/]+)*)\}$/
const NO_NODE = 'it names no device; in a shell, put double quotes around it'

/**
 * Reads `PATTERN` or `PATTERN={FIELD}/{FIELD}` (devices.md 2.3).
 * @throws SyntaxError that says what is wrong.
 */
export function parseValuesRule(text: string): DeviceRule {
  const fields = NAMING_FIELDS.exec(text)?.[1]?.split('}/{') ?? []
  const levels = parseLevels(text.replace(NAMING_FIELDS, ''))
  if (fields.length > 0) return { role: 'values', levels, isPlain: false, fields }
  const isPlain = countLevels(levels, 'node') + countLevels(levels, 'key') === 0
  return { role: 'values', levels: naming(levels), isPlain, fields }
}

/**
 * Reads `PATTERN` or `PATTERN=WORD,WORD` (devices.md 3.2).
 * @throws SyntaxError that says what is wrong.
 */
export function parseOfflineRule(text: string): DeviceRule {
  const [pattern, list] = splitSuffix(text)
  const levels = parseLevels(pattern)
  const words = (list ?? 'false,0').split(',').map((word) => word.trim().toLowerCase())
  if (words.includes('')) throw new SyntaxError('a word after the = is empty')
  if (list !== undefined && pattern.endsWith('/')) {
    throw new SyntaxError('its last level is empty; in a shell, a $ needs single quotes')
  }
  if (countLevels(levels, 'fixed') === levels.length) return { role: 'gateway', levels, words }
  return { role: 'offline', levels: naming(levels), words }
}

/**
 * Reads `PATTERN` or `PATTERN=METHOD` (devices.md 4.1).
 * @throws SyntaxError that says what is wrong.
 */
export function parseCommandRule(text: string): DeviceRule {
  const [pattern, name] = splitSuffix(text)
  const levels = naming(parseLevels(pattern))
  if (countLevels(levels, 'any') > 0) {
    throw new SyntaxError('a command has one topic, so write {key} in place of a further + or #')
  }
  const method = name ?? levels.findLast((level) => level.kind === 'fixed')?.text ?? ''
  if (!/^[^.]+$/.test(method) || method in Object.prototype || !fits(method, TEXT_BYTES_MAX)) {
    throw new SyntaxError('end it with = and a name for its method, without a dot')
  }
  return { role: 'command', levels, method }
}

/** @throws SyntaxError that says what is wrong. */
export function parseIgnoreRule(text: string): DeviceRule {
  return { role: 'ignore', levels: parseLevels(text) }
}

function splitSuffix(text: string): [pattern: string, suffix: string | undefined] {
  const at = text.lastIndexOf('=')
  const hasSuffix = at > text.lastIndexOf('/')
  return hasSuffix ? [text.slice(0, at), text.slice(at + 1)] : [text, undefined]
}

/** Ensures that a pattern has a `{node}` level. If it has none, its first `+` becomes one. */
function naming(levels: readonly Level[]): readonly Level[] {
  if (countLevels(levels, 'node') > 0) return levels
  const first = levels.findIndex(({ kind, isMany }) => kind === 'any' && !isMany)
  if (first < 0) throw new SyntaxError(NO_NODE)
  return levels.with(first, { kind: 'node', isMany: false })
}

/** The rules that apply to a topic (devices.md 2.4). */
export function rulesFor(rules: readonly DeviceRule[], topic: string): DeviceRule[] {
  const matching = rules.filter(({ levels }) => partsOf(levels, topic) !== undefined)
  const gateway = matching.find(({ role }) => role === 'gateway')
  const overriding = gateway ?? matching.find(({ role }) => role === 'ignore')
  if (overriding !== undefined) return [overriding]
  if (matching.every((rule) => rule.role === 'values' && rule.isPlain)) {
    const places = matching.map(({ levels }) => levels.findIndex(({ kind }) => kind === 'node'))
    return matching.filter((_, index) => places.indexOf(places[index] as number) === index)
  }
  const rankOf = ({ levels, role }: DeviceRule): number =>
    ROLES.length * countLevels(levels, 'fixed') - ROLES.indexOf(role)
  const firstFixedOf = ({ levels }: DeviceRule): number =>
    levels.findIndex(({ kind }) => kind === 'fixed')
  return matching
    .sort((a, b) => rankOf(b) - rankOf(a) || firstFixedOf(a) - firstFixedOf(b))
    .slice(0, 1)
}

/**
 * The rules for a gateway's devices: those that share the longest prefix of levels with its topic
 * (devices.md 3.3).
 */
export function rulesBehind(rules: readonly DeviceRule[], gateway: DeviceRule): DeviceRule[] {
  const sharedBy = ({ levels }: DeviceRule): number =>
    levels.findIndex((level, index) => {
      const own = gateway.levels[index]
      return level.kind !== 'fixed' || own?.kind !== 'fixed' || own.text !== level.text
    })
  const readers = rules.filter(({ role }) => role === 'values' || role === 'offline')
  const most = Math.max(1, ...readers.map(sharedBy))
  return readers.filter((rule) => sharedBy(rule) === most)
}
