// Access control: filters the messages of a peer by the rights of its device, and verifies the
// names in them.
// Spec: feeds.md.

import { cut } from '../base/bytes.ts'
import { TEXT_BYTES_MAX } from '../zre/zre.ts'
import type { Done, FeedMessage, HeldLog } from './feeds.ts'
import { readerKeyOf, splitReaderKey } from './reader-ids.ts'

/** The rights in a feed. */
export type FeedRight = 'append' | 'keep'

/** The permissions that the list of devices gives a node in one feed. */
export interface Sender {
  /** Whether the node has the key of a listed device. */
  readonly hasDevice: boolean
  allows(right: FeedRight): boolean
  /** Like allows(), but it also reports a refusal. */
  tries(right: FeedRight): boolean
  /**
   * Returns `name` if the node may use it, and otherwise `name` prefixed with the node's device
   * name.
   */
  nameOf(name: string): string
  /** Whether an origin belongs to another device. */
  isForeign(origin: string): boolean
  /** Whether the enforced device list gives this name to no node. */
  isVacant(name: string): boolean
}

/** @returns the part of a message that the sender is authorized to send, with verified names. */
export function admitMessage(sender: Sender, message: FeedMessage): FeedMessage | undefined {
  if (message.type === 'done') return admitAck(sender, message)
  if (message.type === 'handled') {
    // An answer makes a reader skip entries, so it needs the right to offer them (feeds.md 10.3).
    const log = { origin: message.origin, isOwn: message.isWriter, ranges: [] }
    return sender.allows('keep') || mayOffer(sender, log) ? message : undefined
  }
  if (message.type === 'have') {
    const logs = message.logs
      .filter((log) => mayOffer(sender, log))
      .map((log) => ({ ...log, writer: writerOf(sender, log.writer) }))
    return { ...message, logs }
  }
  if (message.type !== 'batch') return message
  // Check only the writer names, because a puller ignores entries that it has not requested anyway.
  const batches = message.batches.map((batch) =>
    batch.writer === undefined ? batch : { ...batch, writer: writerOf(sender, batch.writer) },
  )
  return { ...message, batches }
}

/**
 * Whether a node may offer a log: its own with `append`, and that of another with `keep`
 * (feeds.md 9.2).
 */
export function mayOffer(
  sender: Sender,
  { origin, isOwn, ranges }: Pick<HeldLog, 'origin' | 'isOwn' | 'ranges'>,
): boolean {
  // Refuse an empty log silently: its header is kept forever, and is not worth a warning.
  const may = (right: FeedRight): boolean =>
    ranges.length > 0 ? sender.tries(right) : sender.allows(right)
  if (!isOwn) return may('keep')
  return may('append') && (!sender.isForeign(origin) || may('keep'))
}

/** Whether a log that was accepted earlier would still be accepted unchanged (feeds.md 9.7). */
export function stillCounts(sender: Sender, log: HeldLog): boolean {
  return mayOffer(sender, log) && writerOf(sender, log.writer) === log.writer
}

/**
 * Adds the device prefix where needed, because a stored name may be forged or older than the list
 * (feeds.md 9.3).
 */
function writerOf(sender: Sender, name: string): string {
  return sender.allows('keep') ? name : sender.nameOf(name)
}

/** See feeds.md 9.4 and 9.5. */
function admitAck(sender: Sender, done: Done): Done | undefined {
  const { ack, isRelayed } = done
  const asKeeper = (): Done | undefined => (sender.tries('keep') ? done : undefined)
  if (isRelayed || ack.reader === '') return asKeeper()
  const { node, folder } = splitReaderKey(ack.reader)
  if ([node, ack.name].every((name) => sender.nameOf(name) === name)) return done
  if (!sender.hasDevice) {
    // Mark the name, so that the ack confirms no entry addressed to the prefixed name: the reader
    // does not know that name and skips them.
    const name = cut(`${sender.nameOf(ack.name)} (unverified)`, TEXT_BYTES_MAX)
    const reader = readerKeyOf(sender.nameOf(node), folder)
    return { ...done, ack: { ...ack, reader, name } }
  }
  // Treat a name with a line feed like a taken name, because it could spell out the whole key of
  // another reader.
  if (!sender.isVacant(node) || node.includes('\n')) return asKeeper()
  // Under a vacant name, accept only the request to forget it. A renamed reader resends all its
  // acknowledgements under its new name.
  return ack.isForgotten ? { ...done, ack: { ...ack, branchPositions: [] } } : undefined
}
