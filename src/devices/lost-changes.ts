// The changes of owners that are being removed, as a person reads them before deciding which stay.

import type { Entry, RoleRules, Statement } from '../../protocol/devices/entries.ts'
import type { DeviceList } from '../../protocol/devices/list.ts'
import type { Rule } from '../../protocol/devices/rights.ts'
import { SHORT_ID_DIGITS } from '../../protocol/devices/standing.ts'
import { quoted } from '../security/rights.ts'
import { byName } from './listing.ts'

/** A change of the list that a lost owner has signed. */
export interface LostChange {
  /** 64 hexadecimal digits. */
  readonly id: string
  readonly kind: 'grant' | 'rules' | 'revocation' | 'unknown'
  /** The device or the role that it is about. */
  readonly name: string
  /** What it does, such as `admits pi-1 with the roles door`. */
  readonly text: string
}

/** By kind and name; of one name, the earlier ones first. */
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
  return ['grant', 'rules', 'revocation', 'unknown'].flatMap((kind) =>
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
      const name = list.standing.revoked.get(content.device) ?? content.name
      return {
        kind: 'revocation',
        name,
        text: `revokes ${name} (${content.device.slice(0, SHORT_ID_DIGITS)})`,
      }
    }
    default:
      return { kind: 'unknown', name: '', text: 'is of a later version of Lyre' }
  }
}

/** An entry has all rules of its role, so one that is kept also keeps what earlier ones have added. */
function describeRules(list: DeviceList, { name, rules, replaces }: RoleRules): string {
  const textOf = ({ right, pattern }: Rule): string => `${right} ${quoted(pattern)}`
  const before = replaces.flatMap((id) => {
    const content = list.entries.get(id)?.content
    return content?.type === 'role' ? content.rules.map(textOf) : []
  })
  const marked = rules.map(textOf).map((text) => (before.includes(text) ? text : `${text} (new)`))
  return `lets the role ${name} ${marked.join(', ') || 'do nothing'}`
}

/** How many earlier entries lead to one. */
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
