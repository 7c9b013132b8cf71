// The three-way merge of entries about one role or device that do not replace each other.
// Spec: device.md 3.8.

import type { DeviceList } from './device-list.ts'
import { type Entry, type Grant, itemsOf, type RoleRules } from './list-entries.ts'

type Change = Entry<Grant | RoleRules>

/**
 * The statements that resolve a list's conflicts. Deterministic, so all owners derive the same
 * statements from the same entries.
 */
export function mergesOf({ entries, effectiveRights }: DeviceList): (Grant | RoleRules)[] {
  const historyOf = (isAbout: (content: Entry['content']) => boolean): Change[] =>
    [...entries.values()].filter((entry): entry is Change => isAbout(entry.content))
  const contentsOf = <Content>(ids: readonly string[]): Content[] =>
    ids.map((id) => entries.get(id)?.content as Content)

  const merges: (Grant | RoleRules)[] = []
  for (const [name, { heads, isContested }] of effectiveRights.roles) {
    if (!isContested) continue
    const history = new EntryHistory(
      historyOf((one) => one.type === 'role' && one.name === name),
      heads,
    )
    const all = contentsOf<RoleRules>(heads).flatMap(({ rules }) => rules)
    const unique = new Map(all.map((rule) => [`rule ${rule.right} ${rule.pattern}`, rule]))
    const rules = [...unique].flatMap(([item, rule]) => (history.holds(item) ? rule : []))
    merges.push({ type: 'role', name, rules, replaces: heads })
  }

  for (const {
    id,
    heads,
    isContested,
    invitation,
    ...present
  } of effectiveRights.devices.values()) {
    if (!isContested) continue
    const history = new EntryHistory(
      historyOf((one) => one.type === 'grant' && one.device === id),
      heads,
    )
    const grants = contentsOf<Grant>(heads)
    const keep = (kind: string, items: readonly string[]): string[] =>
      [...new Set(items)].filter((item) => history.holds(`${kind} ${item}`))

    const [name = present.name] = keep(
      'name',
      grants.map((one) => one.name),
    )
    const roles = keep(
      'role',
      grants.flatMap((one) => one.roles),
    )
    const nodes = keep(
      'node',
      grants.flatMap((one) => one.nodes),
    )
    merges.push({ type: 'grant', device: id, name, roles, nodes, invitation, replaces: heads })
  }

  return merges
}

/** All entries about one role or device. */
class EntryHistory {
  readonly #heads: readonly string[]
  readonly #items = new Map<string, ReadonlySet<string>>()
  /** By id, the entries that each one directly replaces. */
  readonly #parents = new Map<string, readonly string[]>()
  /** The ids of entries whose parent (an entry that they replace) was dropped by a recovery. */
  readonly #orphans = new Set<string>()

  constructor(changes: readonly Change[], heads: readonly string[]) {
    this.#heads = heads
    const children = new Map<string, string[]>(changes.map(({ id }) => [id, []]))
    for (const { id, content } of changes) {
      this.#items.set(id, new Set(itemsOf(content)))
      this.#parents.set(id, content.replaces)
      for (const parent of content.replaces) children.get(parent)?.push(id)
      if (content.replaces.some((parent) => !children.has(parent))) this.#orphans.add(id)
    }
    // An orphan's ancestry is unknown. So it adds nothing, and all entries except its descendants
    // count as its ancestors.
    for (const id of this.#orphans) {
      const later = reach([id], children)
      this.#parents.set(
        id,
        changes.flatMap((one) => (later.has(one.id) ? [] : one.id)),
      )
    }
  }

  /**
   * Whether an item survives the merge: some entry has added it, and no descendant of that entry
   * lacks it.
   */
  holds(item: string): boolean {
    const has = (id: string): boolean => this.#items.get(id)?.has(item) ?? false
    if (this.#heads.every(has)) return true
    const ids = [...this.#items.keys()]
    const undone = reach(
      ids.filter((id) => !has(id)),
      this.#parents,
    )
    return ids.some(
      (id) => !undone.has(id) && !this.#orphans.has(id) && !this.#parents.get(id)?.some(has),
    )
  }
}

/** The given ids, plus all ids reachable from them through `links`. */
function reach(ids: readonly string[], links: ReadonlyMap<string, readonly string[]>): Set<string> {
  const reached = new Set(ids)
  for (const id of reached) for (const next of links.get(id) ?? []) reached.add(next)
  return reached
}
