// Topic patterns that name their parts, such as `esphome/{node}/sensor/{key}/state`.
// Spec: devices.md.

import { isFilter, ROOT } from './topics.ts'

/** One level of a pattern. `isMany`: it stands for several levels of a topic. */
export type Level =
  | { readonly kind: 'fixed'; readonly text: string; readonly isMany?: undefined }
  | { readonly kind: 'node' | 'key' | 'any'; readonly isMany: boolean }

/** What a pattern finds in a topic. */
export interface TopicParts {
  /** The levels that name the device. */
  readonly node: readonly string[]
  /** The levels at `{key}`. */
  readonly key: readonly string[]
  /** The levels before the device's name, each with the kind of pattern level that matched it. */
  readonly before: readonly { readonly kind: Level['kind']; readonly text: string }[]
  /** The levels after the start of the device's name that are not part of the name. */
  readonly after: readonly string[]
}

const WILDCARDS: ReadonlyMap<string, Level> = new Map([
  ['+', { kind: 'any', isMany: false }],
  ['#', { kind: 'any', isMany: true }],
  ['{node}', { kind: 'node', isMany: false }],
  ['{node...}', { kind: 'node', isMany: true }],
  ['{key}', { kind: 'key', isMany: false }],
  ['{key...}', { kind: 'key', isMany: true }],
])
/** A misspelt name in braces. Other braces, such as those around a GUID, are part of the topic. */
const MISSPELT = /\{[a-z_.#+* ]*(\}|$)|^[a-z.]+\}/i

/** @throws SyntaxError that says what is wrong (devices.md 2.1). */
export function parseLevels(pattern: string): Level[] {
  if (/^'.*'$/.test(pattern)) throw new SyntaxError('use double quotes around it in cmd.exe')
  if (!isFilter(pattern)) {
    throw new SyntaxError(
      'a + or # has to be a whole level, a # has to be the last, and a topic has no control characters',
    )
  }
  const levels = pattern.split('/').map((text): Level => {
    const wildcard = WILDCARDS.get(text)
    if (wildcard !== undefined || !MISSPELT.test(text)) return wildcard ?? { kind: 'fixed', text }
    throw new SyntaxError('a whole level can be {node}, {key}, {node...} or {key...}')
  })
  if (levels.filter(({ isMany }) => isMany).length <= 1) return levels
  throw new SyntaxError('it can have only one of {node...}, {key...} and #')
}

/** How many levels are of a kind. */
export function countLevels(levels: readonly Level[], kind: Level['kind']): number {
  return levels.filter((level) => level.kind === kind).length
}

/** The MQTT topic filter that matches all topics of a pattern. */
export function filterOf(levels: readonly Level[]): string {
  const texts = levels.map((level) => (level.kind === 'fixed' ? level.text : '+'))
  const many = levels.findIndex(({ isMany }) => isMany)
  return (many < 0 ? texts : [...texts.slice(0, many), '#']).join('/')
}

/** Undefined if the topic does not match (devices.md 2.2). */
export function partsOf(levels: readonly Level[], topic: string): TopicParts | undefined {
  const rest = topic.split('/')
  const manyCount = rest.length - levels.length + 1
  const parts = { node: [] as string[], key: [] as string[], after: [] as string[] }
  const before: TopicParts['before'][number][] = []
  for (const level of levels) {
    const { kind, isMany } = level
    const texts = rest.splice(0, isMany ? manyCount : 1)
    // As in MQTT, a # also matches no level at all.
    if (texts.length === 0 && !(kind === 'any' && isMany)) return undefined
    if (level.kind === 'fixed' && level.text !== texts[0]) return undefined
    for (const text of texts) {
      if (kind === 'key') parts.key.push(text)
      if (kind === 'node') parts.node.push(text)
      else if (parts.node.length > 0) parts.after.push(text)
      else before.push({ kind, text })
    }
  }
  return rest.length === 0 ? { ...parts, before } : undefined
}

/**
 * Fills a device's name into a pattern. Undefined if the name does not fit, or would make the
 * pattern match more (devices.md 4.2).
 */
export function withNode(levels: readonly Level[], node: string): Level[] | undefined {
  const places = levels.filter(({ kind }) => kind === 'node')
  const parts = partsOf(places, node)?.node
  if (parts === undefined || !isName(node)) return undefined
  const rest = [...parts]
  return levels.map((level): Level => {
    if (level.kind !== 'node') return level
    const count = level.isMany ? parts.length - places.length + 1 : 1
    return { kind: 'fixed', text: rest.splice(0, count).join('/') }
  })
}

/**
 * Builds a topic from a result of withNode(), filling each `{key}` from `keys`. Undefined if no
 * command may go there (devices.md 4.2).
 */
export function withKeys(levels: readonly Level[], keys: readonly string[]): string | undefined {
  const rest = [...keys]
  const texts = levels.map((level) => {
    if (level.kind === 'fixed') return level.text
    const key = rest.shift() ?? ''
    return isName(key) && (level.isMany || !key.includes('/')) ? key : undefined
  })
  const topic = texts.join('/')
  const isReserved = topic.startsWith('$') || topic.split('/')[0] === ROOT
  return texts.includes(undefined) || isReserved || !isFilter(topic) ? undefined : topic
}

function isName(text: string): boolean {
  return isFilter(text) && !/[+#]/.test(text) && !text.split('/').includes('')
}
