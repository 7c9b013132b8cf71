// Some subcommands, such as `lyre peers`, join the network only to look around or to do one thing.
// Their nodes are visitors, and a header says so, so that chats do not announce or count them.

import {
  isObserver,
  isPerson,
  isVisitor,
  OBSERVER_HEADER,
  PERSON_HEADER,
  VISITOR_HEADER,
} from '../../protocol/zre/zre.ts'
import type { LyreOptions, Peer } from '../index.ts'

export { isObserver, isPerson, isVisitor }

const TAB_HEADER = 'lyre-browser'
const PUBLISHER_HEADER = 'lyre-publisher'

/**
 * Marks a node as a visitor, which is one of Lyre's own nodes.
 * @param observes whether it joins groups only to display them, so that others need not wait for
 *   it.
 */
export function asVisitor(options: LyreOptions, observes = false): LyreOptions {
  const added = { [VISITOR_HEADER]: 'yes', ...(observes && { [OBSERVER_HEADER]: 'yes' }) }
  return { ...options, isInternal: true, headers: { ...options.headers, ...added } }
}

/** Marks the node of a chat, which no peer misses when its laptop is closed. */
export function asPerson(options: LyreOptions): LyreOptions {
  return { ...options, isInternal: true, headers: { ...options.headers, [PERSON_HEADER]: 'yes' } }
}

/** The headers of a visitor that offers files. Only the members of its group see the offer. */
export const PUBLISHER_HEADERS: Readonly<Record<string, string>> = { [PUBLISHER_HEADER]: 'yes' }

/** Whether a peer is a visitor that offers no files to its groups. */
export function isPassiveVisitor(peer: Pick<Peer, 'headers'>): boolean {
  return isVisitor(peer) && peer.headers[PUBLISHER_HEADER] !== 'yes'
}

/**
 * Whether a peer is named just by the first six digits of its uuid, ignoring any `prefix/` from the
 * device list.
 */
export function isNameless({ uuid, name }: Pick<Peer, 'uuid' | 'name'>): boolean {
  return name.slice(name.lastIndexOf('/') + 1) === uuid.slice(0, 6)
}

/** Whether a peer is the tab of a browser, which can take any name. */
export function isTab({ headers }: Pick<Peer, 'headers'>): boolean {
  return Object.hasOwn(headers, TAB_HEADER)
}
