// The discovery messages of a node, and their topics.
// Spec: home-assistant.md 1.

import { utf8 } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { isObject } from '../base/plain-data.ts'
import { type DescribedNode, type Entity, idOf } from './home-assistant-entities.ts'
import { PLATFORMS } from './home-assistant-hints.ts'
import { type Body, decodeJson, encodeJson } from './payloads.ts'
import { HOME_ASSISTANT, ROOT, topicOf } from './topics.ts'

/** The entities that Home Assistant has of a node, by their ids. */
export type Announced = ReadonlyMap<string, AnnouncedEntity>

/** An entity that Home Assistant has. */
export interface AnnouncedEntity {
  readonly entity: Entity
  /** The index of the message that has it. Undefined while it moves to another one. */
  readonly part?: number | undefined
  /**
   * When the node was first seen without this entity. The grace period before its removal starts
   * then.
   */
  readonly missedAt?: number
}

/** The site and the name, which together identify a node. */
export type Names = Pick<DescribedNode, 'site' | 'name'>

/** An entity in a message, with its key. */
export type Component = readonly [key: string, config: Entity]

/**
 * Makes Home Assistant unload the entities of a part, but keep their settings
 * (home-assistant.md 4.4).
 */
export const MIGRATE: Body = encodeJson({ migrate_discovery: true })

/** The topic of a discovery message of a node (home-assistant.md 1.1). */
export function configTopic(site: string, name: string, prefix = HOME_ASSISTANT, part = 0): string {
  return `${prefix}/device/${deviceIdOf({ site, name })}${part === 0 ? '' : `_${part + 1}`}/config`
}

/**
 * The topics of Home Assistant's birth message, `online`. Its topic is configured separately, and
 * need not use the discovery prefix.
 */
export function birthTopics(prefix: string): string[] {
  return [...new Set([HOME_ASSISTANT, prefix])].map((root) => `${root}/status`)
}

/**
 * The entities in the retained discovery messages, which are given by part. Anything that no bridge
 * has written is left out.
 */
export function readAnnounced(bodies: ReadonlyMap<number, Body>): Announced {
  const announced = new Map<string, AnnouncedEntity>()
  for (const [part, body] of bodies) {
    for (const [key, component] of Object.entries(componentsIn(body))) {
      const { unique_id: uniqueId, ...entity } = Object(component)
      const [id = '', platform] = key.split('-')
      const isOurs = typeof uniqueId === 'string' && uniqueId.endsWith(`_${id}`)
      const { options, ...others } = entity
      const isFlat = !Object.values(others).concat(options).some(isObject)
      const isKnown = platform === entity.platform && PLATFORMS.includes(entity.platform)
      if (isOurs && isFlat && isKnown && !announced.has(id)) announced.set(id, { entity, part })
    }
  }
  return announced
}

function componentsIn(body: Body): object {
  try {
    return Object(Object(decodeJson(body)).components)
  } catch (error) {
    if (error instanceof WireError) return {}
    throw error
  }
}

/**
 * The key includes the platform, so that one message can remove a binary sensor and add a switch in
 * its place.
 */
export function componentOf(node: Names, id: string, entity: Entity): Component {
  return [`${id}-${entity.platform}`, { ...entity, unique_id: `${deviceIdOf(node)}_${id}` }]
}

/** What a component adds to the size of a message, at most. */
export function bytesOf(component: Component): number {
  return utf8(JSON.stringify(component)).length
}

/**
 * A discovery message. Home Assistant joins all messages with the same identifier into one device.
 */
export function encodeDiscovery(node: Names, components: readonly Component[]): Body {
  const { site, name } = node
  return encodeJson({
    device: { identifiers: [deviceIdOf(node)], name, model: `Lyre node at ${site}` },
    origin: { name: 'Lyre' },
    availability: [
      { topic: topicOf({ kind: 'site-status', site }) },
      { topic: topicOf({ kind: 'status', site, node: name }) },
    ],
    availability_mode: 'all',
    components: Object.fromEntries(components),
  })
}

function deviceIdOf({ site, name }: Names): string {
  return `${ROOT}_${idOf(site, name)}`
}
