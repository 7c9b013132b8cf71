// The reasons for the end of a stream that every host gives in the same words.

/** The other side has closed the connection in order, and has not reset it. */
export const CLOSED_BY_PEER = 'closed by the peer'
