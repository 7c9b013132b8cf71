/** Records of peers that have entered. */

import { Mailbox } from '../../protocol/peers/peer/mailbox.ts'
import { PeerRecord, type Source } from '../../protocol/peers/peer/peer-record.ts'
import { createMessageCounts } from '../../protocol/peers/peer/queued-message.ts'
import { endpointOf, uuidOf } from './harmony.ts'

const LIMITS = { queueBytesMax: 1_000, queueMessagesMax: 100 }

export function peerOf(
  number: number,
  mailbox = new Mailbox(createMessageCounts(), LIMITS),
  source: Source = 'beacon',
): PeerRecord {
  const identity = { uuid: uuidOf(number), endpoint: endpointOf(number), source }
  const peer = new PeerRecord(identity, mailbox, 0)
  peer.session = 'entered'
  return peer
}
