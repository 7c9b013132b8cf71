// The topics of a site, and names as levels of a topic.
// Spec: mqtt.md.

/** The first level of all topics of Lyre. */
export const ROOT = 'lyre'
/** The first level of the topics of Home Assistant, and of the keys of its hints. */
export const HOME_ASSISTANT = 'homeassistant'

/** What a topic below `lyre/` is about. All names are decoded. */
export type Topic = { readonly site: string } & (
  | { readonly kind: 'site-status' | 'resend' | 'clock' }
  | { readonly kind: 'site-shout'; readonly group: string }
  | { readonly kind: 'reply'; readonly id: string }
  | { readonly kind: 'status' | 'info'; readonly node: string }
  | { readonly kind: 'value'; readonly node: string; readonly key: string }
  | { readonly kind: 'shout'; readonly node: string; readonly group: string }
  | {
      readonly kind: 'call'
      readonly node: string
      readonly service: string
      readonly method: string
    }
)

/**
 * A wildcard: in place of a name, it makes topicOf() write `+`. Its lone surrogate is invalid in
 * UTF-8, so no real name equals it.
 */
export const ANY = '\ud800+'

/** The characters that make a broker close the connection if a client sends them. */
const REFUSED = /[\p{Cc}\p{Cs}\p{Noncharacter_Code_Point}]/u
const ESCAPED = /[/+#%\p{Cc}\p{Noncharacter_Code_Point}]/gu
const TOPIC_BYTES_MAX = 65_535
/** The most levels in a topic. mosquitto closes the connection if a topic has more. */
const LEVELS_MAX = 200

/**
 * A name as one level of a topic (mqtt.md 1.1). A lone surrogate becomes U+FFFD, as it does on its
 * way to a peer.
 */
export function encodeLevel(name: string): string {
  return name.replace(/\p{Cs}/gu, '\ufffd').replace(ESCAPED, encodeURIComponent)
}

/** The name in a level. Undefined if its escapes are broken. */
export function decodeLevel(level: string): string | undefined {
  try {
    return level.includes('%') ? decodeURIComponent(level) : level
  } catch {
    return undefined
  }
}

/** The topic as a string, or a topic filter if a name is ANY. */
export function topicOf(topic: Topic): string {
  const levels = [topic.site, ...levelsOf(topic)]
  return `${ROOT}/${levels.map((name) => (name === ANY ? '+' : encodeLevel(name))).join('/')}`
}

function levelsOf(topic: Topic): string[] {
  switch (topic.kind) {
    case 'site-status':
      return ['status']
    case 'resend':
    case 'clock':
      return [topic.kind]
    case 'site-shout':
      return ['shout', topic.group]
    case 'reply':
      return ['reply', topic.id]
    case 'status':
    case 'info':
      return ['node', topic.node, topic.kind]
    case 'value':
      return ['node', topic.node, 'value', topic.key]
    case 'shout':
      return ['node', topic.node, 'shout', topic.group]
    case 'call':
      return ['node', topic.node, 'call', topic.service, topic.method]
  }
}

/** Undefined if it is no topic of Lyre (mqtt.md 1.3). */
export function parseTopic(text: string): Topic | undefined {
  const levels = text.split('/').map(decodeLevel)
  if (levels.some((level) => !level)) return undefined
  const [root, site = '', branch, node = '', kind, first = '', second = ''] = levels
  if (root !== ROOT) return undefined

  switch (`${levels.length} ${branch} ${kind ?? ''}`) {
    case '3 status ':
      return { kind: 'site-status', site }
    case '3 resend ':
      return { kind: 'resend', site }
    case '3 clock ':
      return { kind: 'clock', site }
    case '4 shout ':
      return { kind: 'site-shout', site, group: node }
    case '4 reply ':
      return { kind: 'reply', site, id: node }
    case '5 node status':
      return { kind: 'status', site, node }
    case '5 node info':
      return { kind: 'info', site, node }
    case '6 node value':
      return { kind: 'value', site, node, key: first }
    case '6 node shout':
      return { kind: 'shout', site, node, group: first }
    case '7 node call':
      return { kind: 'call', site, node, service: first, method: second }
    default:
      return undefined
  }
}

/** Whether a string is a valid topic filter that a client may subscribe to. */
export function isFilter(filter: string): boolean {
  const levels = filter.split('/')
  const isLevel = (level: string, index: number) =>
    level === '+' || (level === '#' && index === levels.length - 1) || !/[+#]/.test(level)
  return (
    filter !== '' &&
    filter.length <= TOPIC_BYTES_MAX / 3 &&
    levels.length <= LEVELS_MAX &&
    !REFUSED.test(filter) &&
    levels.every(isLevel)
  )
}

/** Whether a subscription to `filter` gets the messages of `topic`. */
export function matches(filter: string, topic: string): boolean {
  if (topic.startsWith('$') && !filter.startsWith('$')) return false
  const wanted = filter.split('/')
  const levels = topic.split('/')
  for (const [index, level] of wanted.entries()) {
    if (level === '#') return true
    if (index >= levels.length || (level !== '+' && level !== levels[index])) return false
  }
  return wanted.length === levels.length
}

/** Whether a bridge may publish the answer to a call on `topic` (mqtt.md 5.4). */
export function isResponseTopic(topic: string, discoveryPrefix = HOME_ASSISTANT): boolean {
  if (topic.startsWith(`${discoveryPrefix}/`)) return false
  if (!isFilter(topic) || /^\$|[+#]/.test(topic)) return false
  const [root] = topic.split('/').map(decodeLevel)
  return root === ROOT ? parseTopic(topic)?.kind === 'reply' : root !== HOME_ASSISTANT
}
