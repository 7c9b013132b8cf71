// Connection ids, and the states of the outbound connection to a peer.

/**
 * The connection over which this node sends to a peer. `downAt`: since when there has been none.
 */
export type Outbound =
  | { readonly state: 'down'; readonly connection?: undefined; readonly downAt: number }
  | { readonly state: 'dialling'; readonly connection: ConnectionId; readonly downAt: number }
  /** We dialled it. */
  | {
      readonly state: 'own'
      readonly connection: ConnectionId
      /** Whether the ZMTP of the peer answers a PING. */
      readonly answers: boolean
      /** This node's address on the connection, if known. */
      readonly localAddress: string | undefined
    }
  /** The peer dialled it. */
  | { readonly state: 'shared'; readonly connection: ConnectionId }

/**
 * The number of a connection of this node. Dialled ones are 1, 2, 3, ..., counted by the peer
 * machine. Accepted ones are -1, -2, -3, ..., counted by the mesh. 0 means no connection.
 */
export type ConnectionId = number
