// The event `warning`, with the codes of all warnings.

import type { Finding } from './finding.ts'

/** A problem that the node cannot solve by itself. Later versions may add codes. */
export interface WarningEvent {
  readonly type: 'warning'
  /**
   * `nobody-heard`: the node has had no peer for `lonelyAfterMs`. It is emitted again only after a peer has entered.
   * `interface-awaited`: start() waits for an interface (option `awaitInterface`), or a hub for the address of `gossipBind`.
   * `outsider`: a node was found that cannot talk
   * with this one because of the network key; it is emitted once for each address, for at most 16. `offer-failed`: this node or a peer has
   * a problem with an offer of `lyre/files`. `no-interface`: the machine has no usable interface; the node joins when one comes.
   * `state-unwritten`: the folder of the option `state` cannot be written. `stop-hook-failed`: a hook of beforeStop() threw or ran
   * out of time. `document-refused`: a message of a peer about a shared document exceeds a limit. `handler-failed`: a handler of a
   * service, or of onRenew(), has thrown; it is emitted at most once a minute for each method. `scan-refused`: the node is on a subnet that is too
   * large for the option `scan`. `state-copied`: a peer runs with a copy of the state folder; it is emitted once after each start.
   * `round-failed`: a round of every() has thrown; it is emitted at most once a minute for each loop. `value-unwanted`: values() was
   * called with a key that the node does not want; it is emitted once. `option-unknown`: a function has ignored an option that it
   * does not have; it is emitted once for each mistake. `method-blocked`: calls of a method with `oneAtATime` wait for the handler
   * of a cancelled call, or for a stream that its caller does not read.
   * `not-dialled`: multicast DNS or gossip reports a node that is not safe to dial, and that has not entered.
   * `round-stuck`: a round of every() does not end. `contact-stuck`: messages to or from a peer do not get through.
   * `value-invalid`: typedValues() hides a value of a peer, because it fails its validator.
   * `disk-volatile`: the node saves in a folder that is only in memory (option `allowVolatile`).
   *
   * Of a network with a key for each device: `forbidden`: a node lacks a right. `would-refuse`: it would, if the list were enforced.
   * `device-refused`: this machine or another one is revoked or not listed. `device-copied`: two machines have the same device key.
   * `device-renamed`: peers know this node by another name than at its start. `devices-unsaved`: the list cannot be saved.
   *
   * Of `lyre/feeds`: `feed-waiting`: a reader waits for entries that no present node has. `feed-damaged`: entries or a position on
   * this node's disk are damaged. `feed-unwritten`: the disk refuses a copy, a position or a sync. `feed-refused`: a peer sent
   * something unreadable or too large for a limit. `feed-gap`: a reader will never get some entries. `feed-invalid`: it skips entries
   * that its `schema` refuses.
   * `feed-withheld`: a reader skips the entries of a revoked device. `feed-full`: a feed refuses
   * entries, because it is full of unread ones. `feed-shrunk`: a full disk has made a feed delete entries. `feed-dropped`: a keeper
   * has deleted all entries of a writer, and some were unread.
   *
   * Of `lyre/maps`: `map-conflict`: two nodes changed a key without knowing of each other. `map-full`: a map has reached a limit.
   * `map-waiting`: `synced()` has waited a minute. `map-overwritten`: `set()` has removed an expiry or a hidden field. `map-foreign`: a map comes from another network.
   * `map-unwritten`: the disk refuses a map. `map-damaged`: its file was damaged. `map-invalid`: a value fails its validator, a peer sent
   * something unreadable, or the signers of entries lack the right. `map-behind`: no present holder has what a node with `memory` shows,
   * or a map has opened without the answer of a holder.
   *
   * Of `lyre/leaders`: `no-majority`: too many voters of a role are missing. `no-failover`: a role has two voters, and needs both.
   * `voters-differ`: nodes have different voters or leases for a role, or two voters have one name. `vote-unsaved`: the disk of a
   * voter fails. `work-failed`: the work of a leader threw after its signal was aborted, or outlasts its term. `no-leader`: a role has
   * contenders and enough voters, but no leader.
   *
   * Of `lyre/mqtt`: `mqtt-disconnected`: the bridge has no connection to its broker. `mqtt-evicted`: another bridge has taken over
   * the site. `mqtt-refused`: the broker refuses a topic. `mqtt-dropped`: a message is too large, broken or a retained command, or the
   * broker is too slow. `mqtt-skipped`: a node, a device or a hint cannot cross. `mqtt-limit`: there are too many proxies or values.
   * `mqtt-differs`: another bridge of the site has other flags.
   * `mqtt-broker`: the broker lacks something that a bridge needs. `mqtt-unlinked`: a linked site is missing. `mqtt-incomplete`: a part of
   * a linked site does not arrive.
   *
   * Of `lyre/zeromq`: `socket-unbound`: no socket has bound a name. `socket-unreachable`: a socket cannot listen, or cannot reach one that has.
   */
  readonly code:
    | 'nobody-heard'
    | 'interface-awaited'
    | 'outsider'
    | 'offer-failed'
    | 'update-put-aside'
    | 'no-interface'
    | 'state-unwritten'
    | 'disk-volatile'
    | 'stop-hook-failed'
    | 'document-refused'
    | 'handler-failed'
    | 'method-blocked'
    | 'scan-refused'
    | 'not-dialled'
    | 'state-copied'
    | 'round-failed'
    | 'round-stuck'
    | 'contact-stuck'
    | 'log-unsent'
    | 'list-incomplete'
    | 'value-unwanted'
    | 'value-invalid'
    | 'option-unknown'
    | 'forbidden'
    | 'would-refuse'
    | 'device-refused'
    | 'device-copied'
    | 'device-renamed'
    | 'devices-unsaved'
    | 'feed-waiting'
    | 'feed-damaged'
    | 'feed-gap'
    | 'feed-invalid'
    | 'feed-withheld'
    | 'feed-full'
    | 'feed-shrunk'
    | 'feed-dropped'
    | 'feed-unwritten'
    | 'feed-refused'
    | 'map-conflict'
    | 'map-full'
    | 'map-behind'
    | 'map-unwritten'
    | 'map-damaged'
    | 'map-invalid'
    | 'map-waiting'
    | 'map-overwritten'
    | 'map-foreign'
    | 'no-majority'
    | 'no-leader'
    | 'no-failover'
    | 'voter-absent'
    | 'voters-differ'
    | 'vote-unsaved'
    | 'work-failed'
    | 'mqtt-disconnected'
    | 'mqtt-evicted'
    | 'mqtt-refused'
    | 'mqtt-dropped'
    | 'mqtt-skipped'
    | 'mqtt-limit'
    | 'mqtt-differs'
    | 'mqtt-broker'
    | 'mqtt-unlinked'
    | 'mqtt-incomplete'
    | 'socket-unreachable'
    | 'socket-unbound'
  /** The problem in a sentence. */
  readonly text: string
  /** Possible causes, the likeliest first. Empty if the node sees none. */
  readonly causes: readonly Finding[]
  /** Set if the last peer said goodbye: then probably nothing is wrong. */
  readonly afterGoodbye?: true
  /** With `round-failed`: what the round threw. */
  readonly error?: unknown
}
