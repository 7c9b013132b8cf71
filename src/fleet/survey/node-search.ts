// The search of `lyre status`. Two laptops with firewalls cannot connect, and a command that runs
// on the other one says nothing about the health of the installation.

import type { FindOptions, Lyre, Peer, Synced } from '../../index.ts'

/** The result of a search. */
export interface NodeSearch extends Synced {
  /** Nodes without a connection that do not make the result incomplete. */
  readonly leftOut?: readonly Pick<Peer, 'uuid' | 'name' | 'endpoint'>[]
}

/** The group of the channel that each `lyre chat` opens. */
const CHATS = '~lyre/lyre/chat/status'

/** Like `lyre.synced()`, which misses no visitor (members.md 5.8), but also misses no chat. */
export async function searchNodes(lyre: Lyre, options: FindOptions): Promise<NodeSearch> {
  const [synced, ofChats] = await Promise.all([
    lyre.synced(options),
    lyre.synced({ ...options, group: CHATS }),
  ])
  const bystanders = lyre
    .diagnostics()
    .peers.filter((peer) => isUnconnected(peer) && peer.source !== 'gossip')
    .filter(({ source, unreachable }) => source === 'list' || unreachable === null)
    .filter(({ uuid }) => !synced.missing.some((peer) => peer.uuid === uuid))
  if (synced.missing.length === 0) return { ...synced, leftOut: bystanders }

  // If the endpoint stands in for the name, no peer knows what the node is.
  const chats = ofChats.missing.filter(({ name, endpoint }) => name !== endpoint)
  const missing = synced.missing.filter(({ uuid }) => !chats.some((chat) => chat.uuid === uuid))
  return { isComplete: missing.length === 0, missing, leftOut: [...bystanders, ...chats] }
}

export function isUnconnected({ state }: { readonly state: string }): boolean {
  return state === 'discovered' || state === 'dialling'
}
