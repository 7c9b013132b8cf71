// Splits a node's entities into parts: discovery messages within the broker's size limit. Home
// Assistant ties an entity to its topic, so an entity stays in its part as long as it can.
// Spec: home-assistant.md 1.3, 4.

import {
  type Announced,
  type AnnouncedEntity,
  bytesOf,
  type Component,
  componentOf,
  encodeDiscovery,
  MIGRATE,
  type Names,
} from './home-assistant.ts'
import type { Entity } from './home-assistant-entities.ts'
import type { Body } from './payloads.ts'

/** New entities fill a part only this far, so that a later hint seldom makes it overflow. */
const FILL = 7 / 8

/** The options of arrange(). */
export interface PartOptions {
  /** The largest payload that the broker takes. */
  readonly bytesMax: number
  /** Whether to publish also the parts that have not changed. */
  readonly isRepeated: boolean
}

/** The result of arrange(). */
export interface Arrangement {
  /** Pass it to the next call. */
  readonly announced: Announced
  /**
   * The retained messages to publish for each part, in order. Empty if Home Assistant is up to
   * date.
   */
  readonly messages: ReadonlyMap<number, readonly Body[]>
  /** Whether the messages change an entity. */
  readonly isChanged: boolean
  /** If true, call again when Home Assistant has had time for the messages. */
  readonly isUnfinished: boolean
}

interface Part {
  readonly components: Component[]
  readonly removals: Component[]
  bytes: number
  isChanged: boolean
}

/** Whether two entities have the same configuration. */
export function isSame(one: Entity | undefined, other: Entity | undefined): boolean {
  return JSON.stringify(one) === JSON.stringify(other)
}

/**
 * The next messages that turn `former` into `wanted`. Each new or changed entity must be small
 * enough to fit into a message alone.
 */
export function arrange(
  node: Names,
  former: Announced,
  wanted: Announced,
  { bytesMax, isRepeated }: PartOptions,
): Arrangement {
  const isKept = ([id, { entity, part }]: [string, AnnouncedEntity]) =>
    part !== undefined && isSame(entity, wanted.get(id)?.entity)
  const isChanged = former.size !== wanted.size || ![...former].every(isKept)
  const capacity = bytesMax - encodeDiscovery(node, []).payload.length

  // Postpone removing entities that are moving between parts: Home Assistant can remove an entity
  // only after the move.
  const late = [...former].filter(
    ([id, { entity, part }]) =>
      part === undefined && entity.platform !== wanted.get(id)?.entity.platform,
  )
  const announced = new Map([...wanted, ...late])
  for (const [id, entry] of announced) {
    const known = former.get(id)
    const part = known?.entity.platform === entry.entity.platform ? known.part : undefined
    announced.set(id, { ...entry, part })
  }

  const parts = isChanged || isRepeated ? partsOf(node, former, announced) : []
  const overflowing = [...parts.entries()]
    .filter(([, part]) => (part.isChanged || isRepeated) && part.bytes > capacity)
    .map(([index]) => index)
    .filter((index) => canMove(node, former, index, capacity))
  if (overflowing.length > 0) return unload(former, overflowing)

  placeRest(node, announced, parts, capacity)

  const messages = new Map<number, Body[]>()
  for (const [index, { components, removals, isChanged }] of parts.entries()) {
    if (!isChanged && !isRepeated) continue
    components.sort(byKey)
    const lists = removals.length > 0 ? [[...removals, ...components], components] : [components]
    const bodies = lists.map((list) => encodeDiscovery(node, list))
    messages.set(index, bodies)
  }

  return { announced, messages, isChanged, isUnfinished: late.length > 0 }
}

/**
 * Rebuilds the former parts. Each lists the entities that stay in it, and a removal for each entity
 * that leaves.
 */
function partsOf(node: Names, former: Announced, announced: Announced): Part[] {
  const parts: Part[] = []
  for (const [id, { entity, part: index }] of former) {
    if (index === undefined) continue
    const next = announced.get(id)
    const isStaying = next?.part === index
    const [key, config] = componentOf(node, id, isStaying ? next.entity : entity)
    const component: Component = [key, isStaying ? config : { platform: entity.platform }]
    const part = partAt(parts, index)
    part[isStaying ? 'components' : 'removals'].push(component)
    part.bytes += bytesOf(component)
    part.isChanged ||= !isSame(entity, next?.entity)
  }
  return parts
}

/**
 * Whether each entity of a part fits into a message by itself. One that does not would be lost in
 * the move.
 */
function canMove(node: Names, former: Announced, index: number, capacity: number): boolean {
  return [...former].every(
    ([id, { entity, part }]) =>
      part !== index || bytesOf(componentOf(node, id, entity)) <= capacity,
  )
}

/**
 * The first step of moving entities to other parts: makes Home Assistant unload these parts
 * (home-assistant.md 4.4).
 */
function unload(former: Announced, indexes: readonly number[]): Arrangement {
  const announced = new Map(former)
  for (const [id, entry] of former) {
    if (indexes.includes(entry.part ?? -1)) announced.set(id, { ...entry, part: undefined })
  }
  const messages = new Map(indexes.map((index) => [index, [MIGRATE]]))
  return { announced, messages, isChanged: true, isUnfinished: true }
}

/**
 * Places the entities that have no part by first fit. They are sorted, so that all bridges get the
 * same result.
 */
function placeRest(
  node: Names,
  announced: Map<string, AnnouncedEntity>,
  parts: Part[],
  capacity: number,
): void {
  for (const [id, entry] of [...announced].sort(byKey)) {
    if (entry.part !== undefined) continue
    const component = componentOf(node, id, entry.entity)
    const bytes = bytesOf(component)
    const found = parts.findIndex(
      (part) => part.bytes === 0 || part.bytes + bytes <= capacity * FILL,
    )
    const index = found === -1 ? parts.length : found
    const part = partAt(parts, index)
    part.components.push(component)
    part.bytes += bytes
    part.isChanged = true
    announced.set(id, { ...entry, part: index })
  }
}

function partAt(parts: Part[], index: number): Part {
  while (parts.length <= index) {
    parts.push({ components: [], removals: [], bytes: 0, isChanged: false })
  }
  return parts[index] as Part
}

function byKey([one]: readonly [string, unknown], [other]: readonly [string, unknown]): number {
  return one < other ? -1 : 1
}
