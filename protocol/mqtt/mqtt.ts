// Decides what a site exports to its broker. A site is one Lyre network; "listed" means allowed by
// the options of its bridge.
// Spec: mqtt.md.

import type { Uuid } from '../base/bytes.ts'
import { encodeLevel, HOME_ASSISTANT, ROOT } from './topics.ts'

/** The beginning of the keys of hints for Home Assistant. */
export const HINT_PREFIX = `${HOME_ASSISTANT}/`

/** How a bridge sees a node. A node that is `gone` may still have values with `keepMs`. */
export type Presence = 'answering' | 'silent' | 'gone'

/** The client id of all bridges of a site (mqtt.md 2.1). */
export function clientIdOf(site: string): string {
  return `${ROOT}-${encodeLevel(site)}`
}

/**
 * The client id of a short extra connection, which evicts no bridge. mosquitto's ACL patterns deny
 * ids with `+`, `#` or `/`.
 */
export function visitorIdOf(site: string, random: Uuid): string {
  return `${clientIdOf(site)}-${random.slice(0, 12)}`
}

/**
 * Picks which of several nodes with one name is exported: a restarted node wins at once, an idle
 * one displaces none (mqtt.md 2.5).
 * @param nodes oldest first.
 * @param isIdle whether a node has no listed value or method.
 */
export function ownerAmong<Node>(
  nodes: readonly Node[],
  presenceOf: (node: Node) => Presence,
  isIdle: (node: Node) => boolean,
): Node | undefined {
  const answering = nodes.filter((node) => presenceOf(node) === 'answering')
  return answering.findLast((node) => !isIdle(node)) ?? answering.at(-1) ?? nodes.at(-1)
}

/** A sensor that sleeps stays online while its values are kept (mqtt.md 2.6). */
export function isNodeOnline(
  presence: Presence,
  values: Iterable<{ readonly keepMs: number }>,
): boolean {
  return presence === 'answering' || [...values].some(({ keepMs }) => keepMs > 0)
}

/**
 * Whether a node has only the default name that Lyre or Zyre derives from its uuid (mqtt.md 2.4).
 */
export function isUnnamed({ name, uuid }: { readonly name: string; readonly uuid: Uuid }): boolean {
  // In a network with a device list, such a name has the prefix `DEVICE/`.
  const own = name.slice(name.lastIndexOf('/') + 1)
  return name === '' || own.toLowerCase() === uuid.slice(0, 6)
}

/** Whether a value leaves the site (mqtt.md 3.1). */
export function isListedValue(
  { values, groups }: { readonly values: readonly string[]; readonly groups: readonly string[] },
  key: string,
  group: string | undefined,
): boolean {
  const reserved = [`${ROOT}/`, HINT_PREFIX].find((prefix) => key.startsWith(prefix)) ?? ''
  const lists = (entry: string) =>
    entry.startsWith(reserved) &&
    (entry.endsWith('*') ? key.startsWith(entry.slice(0, -1)) : key === entry)
  return (group === undefined || groups.includes(group)) && values.some(lists)
}

/** Whether clients of the broker may call a method (mqtt.md 5.1). */
export function isListedCall(calls: readonly string[], service: string, method: string): boolean {
  return methodsOf(calls, service).some((listed) => listed === '*' || listed === method)
}

/**
 * The listed methods of a node by service. A node with more than 1,024 methods lists none; then
 * `calls` names them.
 */
export function listedMethods(
  calls: readonly string[],
  services: readonly string[],
  methods: Readonly<Record<string, readonly string[]>>,
): Record<string, string[]> {
  const entries = services.map((service) => {
    const served = Object.hasOwn(methods, service) ? methods[service] : undefined
    const names = served ?? methodsOf(calls, service).filter((method) => method !== '*')
    return [service, names.filter((method) => isListedCall(calls, service, method))] as const
  })
  return Object.fromEntries(entries.filter(([, names]) => names.length > 0))
}

function methodsOf(calls: readonly string[], service: string): string[] {
  return calls
    .filter((call) => call.slice(0, call.lastIndexOf('.')) === service)
    .map((call) => call.slice(service.length + 1))
}
