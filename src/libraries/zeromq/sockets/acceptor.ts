// The peers that have dialled one endpoint, over any kind of stream.

import type { Stream, StreamHandlers } from '../../../host/host.ts'
import { MessageConnection } from './message-connection.ts'
import { RawConnection } from './raw-connection.ts'
import { SECOND_PEER, Session } from './session.ts'
import type { EndpointOwner } from './types.ts'

export class Acceptor {
  readonly #owner: EndpointOwner
  readonly #sessions = new Set<Session>()

  constructor(owner: EndpointOwner) {
    this.#owner = owner
  }

  /**
   * Starts a session for an incoming stream.
   * @param address the address to report in events.
   */
  accept(stream: Stream, address: string): StreamHandlers {
    const owner = this.#owner
    const session: Session = new Session(owner, {
      kind: 'accepted',
      delaysExit: true,
      handleEnd: () => this.#sessions.delete(session),
    })
    this.#sessions.add(session)
    owner.report({ type: 'accept', address })
    const Connection = owner.type === 'STREAM' ? RawConnection : MessageConnection
    const connection = new Connection(session, stream, address, () => {})
    if (owner.pattern.takesPeer) connection.start()
    else {
      // Close before the handshake, so that the peer keeps its messages for its next attempt.
      owner.warn(SECOND_PEER)
      connection.close()
    }
    return connection.handlers
  }

  /** Received messages stay readable. */
  close(): void {
    for (const session of this.#sessions) session.linger()
  }
}
