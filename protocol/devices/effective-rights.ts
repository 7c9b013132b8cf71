// Evaluates a set of entries to the effective devices, names and rights. The same set always gives
// the same result.
// Spec: device.md 3.4 to 3.6, 6 and 7.

import { cut } from '../base/bytes.ts'
import type { Device, Via } from './device.ts'
import {
  type Base,
  type Entry,
  type Grant,
  itemsOf,
  REPLACED,
  type RoleRules,
} from './list-entries.ts'
import { covers, EVERYONE, KEY_ONLY, OWNER, type Right, type Rule } from './rights.ts'

/** A node, by the key that it has proved. Undefined stands for a node without a device key. */
export type KeyHolder = Pick<Device, 'id' | 'via'> | undefined

/** A listed device. */
export interface Granted extends Omit<Grant, 'type' | 'device' | 'replaces'> {
  readonly id: string
  readonly isOwner: boolean
  /**
   * The ids of the device's grants that no other grant replaces. If there are several, the device
   * gets only what all of them give.
   */
  readonly heads: readonly string[]
  /** Whether these grants differ, and no owner has merged them yet. */
  readonly isContested: boolean
}

/** A revoked device, as it was last listed. */
export interface Former extends Pick<Granted, 'id' | 'name' | 'nodes'> {
  /**
   * Whether the device was revoked only because a new key replaced it. False once an owner has
   * revoked it in the ordinary way.
   */
  readonly isReplaced: boolean
}

/** The rules of a role. */
export interface Role {
  readonly rules: readonly Rule[]
  readonly heads: readonly string[]
  readonly isContested: boolean
}

const NAME_BYTES_MAX = 255
/** The length of the abbreviated key that is shown to people. */
export const SHORT_ID_DIGITS = 8

/** The effective devices and rights under the valid entries. It is immutable. */
export class EffectiveRights {
  /** Also true without a base, so that a node without a list accepts nobody. */
  readonly isEnforced: boolean
  readonly devices = new Map<string, Granted>()
  /** The last name of each revoked device, by id. */
  readonly revoked = new Map<string, string>()
  /** The revoked devices that were listed before. */
  readonly formers = new Map<string, Former>()
  readonly roles = new Map<string, Role>()
  /** How many devices each invitation has admitted, revoked ones too. */
  readonly invited = new Map<string, number>()
  /** For each device that was renamed, all names that it has had. */
  readonly #renamed: ReadonlySet<string>[] = []
  readonly #views = new Map<string, Device>()

  /** @param entries all valid entries, sorted by their ids. */
  constructor(base: Base | undefined, entries: readonly Entry[]) {
    const owners = new Set(base?.owners)
    const grants = new Map<string, Entry<Grant>[]>([...owners].map((id) => [id, []]))
    const roles = new Map<string, Entry<RoleRules>[]>()
    const stolen = new Set<string>()
    let isEnforced = base?.isEnforced ?? true

    for (const entry of entries) {
      const { content } = entry
      if (content.type === 'grant') add(grants, content.device, entry as Entry<Grant>)
      else if (content.type === 'role') add(roles, content.name, entry as Entry<RoleRules>)
      else if (content.type === 'enforce') isEnforced = true
      else if (content.type === 'revoke' && !owners.has(content.device)) {
        this.revoked.set(content.device, content.name)
        if (!content.name.endsWith(REPLACED)) stolen.add(content.device)
      }
    }
    this.isEnforced = isEnforced

    for (const [id, all] of grants) {
      const granted = grantedOf(id, owners.has(id), headsOf(all))
      const { invitation, name } = granted
      if (invitation !== '') this.invited.set(invitation, (this.invited.get(invitation) ?? 0) + 1)
      if (this.revoked.has(id)) {
        this.revoked.set(id, name)
        this.formers.set(id, { id, name, nodes: granted.nodes, isReplaced: !stolen.has(id) })
      } else this.devices.set(id, granted)

      const names = new Set(all.map(({ content }) => content.name))
      if (names.size > 1) this.#renamed.push(names)
    }

    for (const [name, all] of roles) this.roles.set(name, roleOf(headsOf(all)))
  }

  /** The device of a node, or undefined if its key is not in the list. */
  deviceOf(holder: KeyHolder): Device | undefined {
    const granted = holder && this.devices.get(holder.id)
    if (holder === undefined || granted === undefined) return undefined
    const { id, via } = holder
    const key = via === undefined ? id : `${via} ${id}`
    const view = this.#views.get(key) ?? viewOf(granted, via)
    this.#views.set(key, view)
    return view
  }

  /** Whether a node may connect. */
  admits(holder: KeyHolder): boolean {
    return this.isEnforced ? this.allows(holder, 'join', '') : !this.isRevoked(holder)
  }

  isRevoked(holder: KeyHolder): boolean {
    return holder !== undefined && this.revoked.has(holder.id)
  }

  /** Whether the rules allow something, even if the list is not enforced. */
  allows(holder: KeyHolder, right: Right, name: string): boolean {
    const granted = holder && this.devices.get(holder.id)
    if (granted === undefined) {
      if (this.isRevoked(holder) || !this.has(KEY_ONLY, 'join', '')) return false
    }
    if (right === 'join' || this.has(EVERYONE, right, name)) return true
    if (holder?.via !== undefined && !this.has(holder.via, right, name)) return false
    if (granted === undefined) return this.has(KEY_ONLY, right, name)
    return granted.isOwner || granted.roles.some((role) => this.has(role, right, name))
  }

  /** Whether the rules of this one role allow a right for a name. */
  has(role: string, right: Right, name: string): boolean {
    const rules = this.roles.get(role)?.rules
    return rules !== undefined && covers(rules, right, name)
  }

  /**
   * A node's name under an enforced list: `given` if its device may use that name, otherwise
   * `given` prefixed with the device name.
   */
  nameOf(holder: KeyHolder, given: string): string {
    const granted = holder && this.devices.get(holder.id)
    const isListed = given === granted?.name || granted?.nodes.includes(given)
    if (isListed && holder?.via === undefined) return given
    const prefix = `${granted?.name ?? KEY_ONLY}/${holder?.via === undefined ? '' : `${holder.via}/`}`
    return given.startsWith(prefix) ? given : cut(prefix + given, NAME_BYTES_MAX)
  }

  /**
   * Turns `NEW/OLD/probe` into `NEW/probe`. An installed program has the longer name from the
   * rename of its device until the next install.
   */
  withoutFormerName(name: string): string {
    const [device = '', former = '', ...rest] = name.split('/')
    const isFormer = this.#renamed.some((names) => names.has(device) && names.has(former))
    return isFormer && rest.length > 0 ? this.withoutFormerName([device, ...rest].join('/')) : name
  }
}

function add<Item>(lists: Map<string, Item[]>, key: string, item: Item): void {
  const list = lists.get(key) ?? []
  list.push(item)
  lists.set(key, list)
}

/** Of the entries about one device or role, returns those that no other entry replaces. */
function headsOf<Content extends Grant | RoleRules>(
  all: readonly Entry<Content>[],
): Entry<Content>[] {
  const replaced = new Set(all.flatMap(({ content }) => content.replaces))
  return all.filter(({ id }) => !replaced.has(id))
}

function grantedOf(id: string, isOwner: boolean, heads: readonly Entry<Grant>[]): Granted {
  const [first, ...others] = heads.map(({ content }) => content)
  const common = (field: 'roles' | 'nodes'): string[] =>
    (first?.[field] ?? []).filter((word) => others.every((other) => other[field].includes(word)))
  return {
    id,
    isOwner,
    roles: common('roles'),
    nodes: common('nodes'),
    name: first?.name ?? `${OWNER}-${id.slice(0, SHORT_ID_DIGITS)}`,
    invitation: first?.invitation ?? '',
    heads: heads.map((head) => head.id),
    isContested: differ(heads),
  }
}

function roleOf(heads: readonly Entry<RoleRules>[]): Role {
  const lists = heads.map(({ content }) => content.rules)
  const unique = new Map(lists.flat().map((rule) => [`${rule.right} ${rule.pattern}`, rule]))
  const rules = [...unique.values()].filter(({ right, pattern }) =>
    lists.every((list) => covers(list, right, pattern)),
  )
  return { rules, heads: heads.map(({ id }) => id), isContested: differ(heads) }
}

/**
 * Whether the heads differ in content. Owners that merge concurrently sign equal entries, which
 * need no further merge.
 */
function differ(heads: readonly Entry<Grant | RoleRules>[]): boolean {
  if (heads.length < 2) return false
  return new Set(heads.map(({ content }) => itemsOf(content).sort().join('\n'))).size > 1
}

function viewOf({ id, name, roles, isOwner }: Granted, via: Via | undefined): Device {
  const own = roles.filter((role) => role !== OWNER)
  const shown = via !== undefined ? [via] : isOwner ? [OWNER, ...own] : own
  return Object.freeze({ id, name, roles: Object.freeze(shown), via })
}
