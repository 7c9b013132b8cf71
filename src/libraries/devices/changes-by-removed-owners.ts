// Finds the owners that are being removed, describes their changes to a person, and undoes those
// that the person drops.

import type { DeviceList } from '../../../protocol/devices/device-list.ts'
import { type Granted, SHORT_ID_DIGITS } from '../../../protocol/devices/effective-rights.ts'
import {
  type Entry,
  type Grant,
  REPLACED,
  type RoleRules,
  type Statement,
} from '../../../protocol/devices/list-entries.ts'
import type { Rule } from '../../../protocol/devices/rights.ts'
import { quoted } from '../../base/wording.ts'
import { UsageError } from '../../errors.ts'
import { findDevice, isCalled } from '../../node/devices/list-editor.ts'
import { byName } from './listing.ts'

/** A change of the list that a lost owner has signed. */
export interface LostChange {
  /** 64 hexadecimal digits. */
  readonly id: string
  /** A `replacement` locks out the old key of a device that was paired again with `replace`. */
  readonly kind: 'grant' | 'rules' | 'revocation' | 'replacement' | 'unknown'
  /** The name of the device or role that the change affects. */
  readonly name: string
  /** The id of the device that a revocation or a replacement locks out. */
  readonly device?: string
  /** What it does, such as `admits pi-1 with the roles door`. */
  readonly text: string
}

/** A device that is listed or revoked. */
export type Named = Pick<Granted, 'id' | 'name'>

/**
 * Finds the lost owner that `word` names. Former names match too, because a thief can rename
 * owners. If no current owner matches, returns the matching owners that were already removed.
 * @param own the id of this machine.
 * @throws UsageError if no owner matches, or several current ones do.
 */
export function findLost(list: DeviceList, own: string, word: string): Named[] {
  const { devices, revoked } = list.effectiveRights
  const entries = [...list.entries.values()]
  const grantsOf = (id: string): Entry<Grant>[] =>
    entries.filter(
      (one): one is Entry<Grant> => one.content.type === 'grant' && one.content.device === id,
    )

  const present = [...devices.values()].filter(
    (one) =>
      one.isOwner &&
      one.id !== own &&
      (isCalled(one, word) || grantsOf(one.id).some(({ content }) => content.name === word)),
  )
  if (present.length === 1) return present
  if (present.length > 1) {
    const each = present.map(({ id }) => {
      const first = grantsOf(id).find(
        ({ signer, content }) => signer === id && content.replaces.length === 0,
      )
      return id.slice(0, SHORT_ID_DIGITS) + (first ? ` (began as ${first.content.name})` : '')
    })
    throw new UsageError(
      `several owners have had the name ${word}, and a thief may have renamed them: use the id of the lost one, ${each.join(' or ')}`,
    )
  }

  const removed = [...revoked]
    .map(([id, name]) => ({ id, name }))
    .filter((one) => isCalled(one, word) && entries.some(({ signer }) => signer === one.id))
  if (removed.length > 0) return removed

  const { name, isOwner } = findDevice(list.effectiveRights, word)
  throw new UsageError(
    isOwner
      ? `${name} is this machine: remove it from another one`
      : `${name} is no owner: lyre revoke locks it out`,
  )
}

/**
 * Returns the statements that take back what the dropped entries granted. They are needed because
 * each entry restates all earlier grants of its role or device, so a surviving entry may still
 * contain what a dropped one added.
 * @param after the list without the dropped entries.
 */
export function undoingsOf(
  before: DeviceList,
  after: DeviceList,
  drop: readonly string[],
): Statement[] {
  const dropped = drop.flatMap((id) => before.entries.get(id)?.content ?? [])
  const staying = [...after.entries.values()].map(({ content }) => content)
  const repeating = staying.filter(
    (one) => 'replaces' in one && one.replaces.some((id) => drop.includes(id)),
  )

  return [...new Set(repeating.map(subjectOf))].flatMap((subject): Statement[] => {
    const isAbout = (one: Statement): boolean => subjectOf(one) === subject
    const added = new Set(dropped.filter(isAbout).flatMap((one) => addedBy(before, one)))
    const sample = repeating.find(isAbout) as Grant | RoleRules

    if (sample.type === 'role') {
      const { rules = [], heads = [] } = after.effectiveRights.roles.get(sample.name) ?? {}
      const left = rules.filter((rule) => !added.has(textOf(rule)))
      return left.length === rules.length ? [] : [{ ...sample, rules: left, replaces: heads }]
    }

    const granted = after.effectiveRights.devices.get(sample.device)
    if (granted === undefined || granted.isOwner) return []
    const { name, heads: replaces } = granted
    const isAdmitted = staying.some(
      (one) => one.type === 'grant' && isAbout(one) && one.replaces.length === 0,
    )
    if (!isAdmitted) return [{ type: 'revoke', device: sample.device, name }]

    const roles = granted.roles.filter((role) => !added.has(`role ${role}`))
    const nodes = granted.nodes.filter((node) => !added.has(`node ${node}`))
    return [{ ...sample, name, roles, nodes, replaces }]
  })
}

function subjectOf(content: Statement): string {
  if (content.type === 'grant') return `device ${content.device}`
  return content.type === 'role' ? `role ${content.name}` : ''
}

/**
 * The rules, roles and node names that an entry adds to the entries that it replaces, as strings.
 */
function addedBy(list: DeviceList, content: Statement): string[] {
  const wordsOf = (one: Statement | undefined): string[] => {
    if (one?.type === 'role') return one.rules.map(textOf)
    if (one?.type !== 'grant') return []
    return [...one.roles.map((role) => `role ${role}`), ...one.nodes.map((node) => `node ${node}`)]
  }
  const replaced = 'replaces' in content ? content.replaces : []
  const before = new Set(replaced.flatMap((id) => wordsOf(list.entries.get(id)?.content)))
  return wordsOf(content).filter((word) => !before.has(word))
}

function textOf({ right, pattern }: Rule): string {
  return `${right} ${quoted(pattern)}`
}

/**
 * Lists the changes that `signers` have signed, sorted by kind, then by name, then oldest first.
 */
export function lostChangesOf(list: DeviceList, signers: readonly string[]): LostChange[] {
  const depths = new Map<string, number>()
  const lost = [...list.entries.values()].filter(({ signer, content }) => {
    const isLostOwner = content.type === 'grant' && signers.includes(content.device)
    return signers.includes(signer) && content.type !== 'enforce' && !isLostOwner
  })
  const ordered = lost.sort(
    (one, other) => depthOf(list, one, depths) - depthOf(list, other, depths),
  )
  const changes = byName(ordered.map(({ id, content }) => ({ id, ...describe(list, content) })))
  return ['grant', 'rules', 'revocation', 'replacement', 'unknown'].flatMap((kind) =>
    changes.filter((one) => one.kind === kind),
  )
}

function describe(list: DeviceList, content: Statement): Omit<LostChange, 'id'> {
  switch (content.type) {
    case 'grant': {
      const { name, roles, nodes, device, replaces } = content
      const words = [
        `roles: ${roles.join(', ') || 'none'}`,
        ...(nodes.length > 0 ? [`nodes: ${nodes.join(', ')}`] : []),
      ]
      const verb = replaces.length === 0 ? 'admits' : 'changes'
      return {
        kind: 'grant',
        name,
        text: `${verb} ${name} (${device.slice(0, SHORT_ID_DIGITS)}), ${words.join('; ')}`,
      }
    }

    case 'role':
      return { kind: 'rules', name: content.name, text: describeRules(list, content) }

    case 'revoke': {
      const { device } = content
      const name = list.effectiveRights.revoked.get(device) ?? content.name
      const text = `revokes ${name} (${device.slice(0, SHORT_ID_DIGITS)})`
      if (!content.name.endsWith(REPLACED)) return { kind: 'revocation', name, device, text }
      return { kind: 'replacement', name, device, text: `${text}, because a new card replaces it` }
    }

    default:
      return { kind: 'unknown', name: '', text: 'is of a later version of Lyre' }
  }
}

function describeRules(list: DeviceList, content: RoleRules): string {
  const added = new Set(addedBy(list, content))
  const marked = content.rules.map(textOf).map((text) => (added.has(text) ? `${text} (new)` : text))
  return `lets the role ${content.name} ${marked.join(', ') || 'do nothing'}`
}

/**
 * The length of the chain of `replaces` links that ends at `entry`. `depths` caches the results.
 */
function depthOf(list: DeviceList, entry: Entry, depths: Map<string, number>): number {
  const chain: Entry[] = []
  let earlier: Entry | undefined = entry
  while (earlier !== undefined && !depths.has(earlier.id)) {
    chain.push(earlier)
    depths.set(earlier.id, 0)
    const { content }: Entry = earlier
    earlier = 'replaces' in content ? list.entries.get(content.replaces[0] ?? '') : undefined
  }
  let depth = earlier === undefined ? 0 : (depths.get(earlier.id) ?? 0)
  for (const { id } of chain.reverse()) depths.set(id, ++depth)
  return depths.get(entry.id) ?? 0
}
