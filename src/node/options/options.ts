// Every option of a node, with its default, unit and range. settings.ts checks them.

import type { LogLevel } from '../../../protocol/log/log.ts'
import type { Trace } from '../../../protocol/peers/effects.ts'
import type { OverflowPolicy } from '../../../protocol/peers/options.ts'
import type { NetworkKey } from '../security/network-key.ts'
import type { WireEvent } from '../tracing/wire-reporter.ts'

/** The options of a node. All have defaults. */
export interface LyreOptions {
  /**
   * The public name, at most 255 bytes of UTF-8. Names need not be unique. Default: the first six
   * digits of the uuid.
   */
  readonly name?: string | undefined
  /**
   * Public data of the node, which each peer gets: at most 64 headers with keys of 1 to 255 and
   * values of at most 4,096 bytes. Keys that begin with `X-LYRE-` are reserved. Default: none.
   */
  readonly headers?: Readonly<Record<string, string>> | undefined
  /**
   * The live values that peers send to this node: a key, a pattern in which `*` stands for any
   * text, such as `room/*`, or a list of up to 128. `[]` is for a node that only calls set().
   * `lyre.want()` adds subscriptions, as libraries do. Default: all values, once the node uses any.
   */
  readonly want?: string | readonly string[] | undefined
  /**
   * Seed addresses: endpoints of other nodes, `tcp://HOST:PORT`, one or up to 64. Use them where
   * beacons do not pass. A host name stands for a node at each of its addresses. The node goes on
   * trying for as long as it runs, at least every 30 seconds. Default: none.
   */
  readonly seeds?: string | readonly string[] | undefined
  /**
   * A folder in which the node keeps its identity: a stable id, which peers read in the header
   * `X-LYRE-ID`, and the number of its starts, in `X-LYRE-INCARNATION`. The folder belongs to one
   * node and is created if needed. Default: nothing is kept.
   */
  readonly state?: string | undefined
  /**
   * Whether the uuid also stays the same; needs `state`. Default: false: a new uuid at each start,
   * as in Zyre.
   */
  readonly keepUuid?: boolean | undefined
  /**
   * Whether to keep the endpoints of the last 64 peers in `state`, and to dial them at the next
   * start. Default: false.
   */
  readonly remember?: boolean | undefined
  /**
   * Whether the state folder, updates and saved logs may be in memory, where a reboot loses them.
   * Default: false: the node works, but has the problem `disk-volatile`.
   */
  readonly allowVolatile?: boolean | undefined
  /**
   * The key of a sealed network: `savedNetworkKey()` for that of `lyre secure`, the path or the
   * text of a key file, or what pairWith() returned. The node then encrypts everything, and talks
   * only with nodes that have the same key. `false` chooses an open network, even if this computer
   * has a saved key. Default: the key of `LYRE_KEY_FILE` or `lyre secure`, which createLyre() skips
   * for a node that stays on loopback. Without a key, the network is open, and anybody can read it.
   */
  readonly networkKey?: string | NetworkKey | false | undefined
  /**
   * The path of this machine's own key, in a network with a key for each device. Default: the file
   * of `networkKey` with `.device` at its end, if that exists.
   */
  readonly deviceKey?: string | undefined
  /**
   * Whether to send beacons and listen to those of others. Default: true. Without beacons, nodes
   * find each other by seed addresses, gossip and `requirePeer()` only.
   */
  readonly beacon?: boolean | undefined
  /**
   * UDP port of the beacons, 1 to 65535. Nodes with another port are another network. Default:
   * 5670, as in Zyre.
   */
  readonly beaconPort?: number | undefined
  /**
   * Longest time between two beacons in milliseconds, 10 to 60,000. Default: 1,000. Each beacon
   * costs every node of the network about 40 microseconds and 64 bytes.
   */
  readonly beaconIntervalMs?: number | undefined
  /**
   * Whether to find peers by multicast DNS too, as instances of `_zre._tcp`. Use it where
   * broadcasts are dropped. It shares UDP port 5353 with the system and tells all devices of the
   * network about the node. Default: false.
   */
  readonly mdns?: boolean | undefined
  /**
   * Whether to send the beacon to each address of the node's own IPv4 subnets too, 20 a second at
   * most. Use it where an access point drops broadcasts. It refuses subnets that are larger than
   * /22. Default: false.
   */
  readonly scan?: boolean | undefined
  /**
   * Whether to use IPv6 beside IPv4. Default: only on interfaces without an IPv4 address, and where
   * `interface` names an IPv6 address or network. A second family doubles beacons and inboxes, and
   * a global address may be reached from far away.
   */
  readonly ipv6?: boolean | undefined
  /**
   * Whether start() waits for an interface that `interface` names, as at boot before WiFi is up,
   * instead of rejecting. A `warning` says so; stop() or an aborted signal ends the wait. Default:
   * false.
   */
  readonly awaitInterface?: boolean | undefined
  /**
   * Whether startLyre() stops the node and ends the process on a signal. Set it to false if a
   * framework or your program owns the shutdown, and call stop() there. createLyre() never handles
   * signals. Default: true.
   */
  readonly handleSignals?: boolean | undefined
  /**
   * The interfaces to use: a name (`eth0`), an address, a network (`10.0.0.0/8`, `fd00::/8`), or a
   * pattern with `*` and `?`; one or several. `!docker*` excludes. `127.0.0.1` or `localhost` stays
   * on this machine. Default: all that reach a network; `diagnostics()` has the reasons.
   */
  readonly interface?: string | readonly string[] | undefined
  /**
   * TCP port for messages, 1 to 65535, or a range of which the first free port is used. A firewall
   * has to let it in. Default: any free port.
   */
  readonly mailboxPort?: number | { readonly from: number; readonly to: number } | undefined
  /**
   * The endpoint that others dial, `tcp://HOST:PORT`, if it is not where the node listens, such as
   * behind NAT. Default: where the node listens.
   */
  readonly advertise?: string | undefined
  /**
   * The address of this node's own gossip hub, `tcp://ADDRESS:PORT`, with `*` for all IPv4
   * addresses or any free port; or `inproc://NAME`, for nodes of this process. Default: nowhere.
   */
  readonly gossipBind?: string | undefined
  /**
   * Gossip hubs to connect to, `tcp://HOST:PORT` or `inproc://NAME`, one or up to 16. The node goes
   * on trying for as long as it runs. Default: none.
   */
  readonly gossipConnect?: string | readonly string[] | undefined
  /**
   * How long hubs remember a node that is gone, in milliseconds, 1,000 to 600,000. The node
   * refreshes its entry three times within this period. Default: 30,000.
   */
  readonly gossipTtlMs?: number | undefined
  /** Silence after which a peer is evasive, in milliseconds, from 10. Default: 5,000. */
  readonly evasiveTimeoutMs?: number | undefined
  /**
   * Silence after which a peer that does not answer is silent, in milliseconds, above evasive.
   * Default: 6,000.
   */
  readonly silentTimeoutMs?: number | undefined
  /**
   * Silence after which a peer exits, in milliseconds, above `silentTimeoutMs`. Default: 30,000. A
   * shorter timeout notices a crash sooner, but may mistake a WiFi dropout for a crash.
   */
  readonly expiredTimeoutMs?: number | undefined
  /**
   * The longest time for which start() waits until the node has met all running nodes, in
   * milliseconds. Default: 2,000, and up to 10,000 while a node that a peer names as alive has not
   * answered; 15,000 with `scan`. With 0, start() resolves as soon as other
   * nodes can find this one.
   */
  readonly searchMs?: number | undefined
  /**
   * Marks one of Lyre's own nodes, such as that of a command, a tab or a bridge. It has no program,
   * so it gets no advice about code, and its start and its stop wait for nothing on a program's
   * behalf.
   * @internal
   */
  readonly isInternal?: boolean | undefined
  /**
   * Time without a peer after which the node emits a `warning` with the likely causes, in
   * milliseconds, from 10 to a day. 0 or Infinity switches it off. Default: 10,000.
   */
  readonly lonelyAfterMs?: number | undefined
  /**
   * Whether message content arrives as copies. Default: false: it arrives as views of the receive
   * buffer. Views cost nothing, but even a small one keeps up to 128 KiB of memory alive. Choose
   * copies if you keep many small messages.
   */
  readonly copy?: boolean | undefined
  /**
   * Whether the node sends the program's bytes without a copy, which is faster for large messages.
   * The program must then never change a buffer that it has passed to a message or a call.
   * Default: false.
   */
  readonly zeroCopy?: boolean | undefined
  /**
   * Receives what the node does internally, such as each dial, at most 50 of a type in a second. It
   * must not throw. Default: none.
   */
  readonly trace?: ((trace: Trace) => void) | undefined
  /**
   * The log that collectors on the network get. Default: nothing, because anybody on the network
   * can collect.
   */
  readonly log?: LogOptions | undefined
  /**
   * Called for each message between the node and its peers, and for each change of a connection.
   * The callback runs synchronously, and must not call the node. Default: none.
   */
  readonly wire?: ((event: WireEvent) => void) | undefined
  /**
   * For each group, which shouts a slow member misses, while it stays connected. `keep-latest` is
   * for pictures and positions: only the newest shout waits once the queue is longer than about 100
   * ms. The other two act when the mailbox is half full: `drop-newest` drops the new shout, and
   * `drop-oldest` the oldest queued one. At most 1,024 groups. Default: none: a peer whose mailbox
   * is full exits with cause `limit`.
   */
  readonly overflow?: Readonly<Record<string, OverflowPolicy>> | undefined
  /** Limits on the resources that other nodes, or a slow application, can use up. */
  readonly limits?:
    | { readonly [Limit in keyof LyreLimits]?: LyreLimits[Limit] | undefined }
    | undefined
}

/** The log options of a node. */
export interface LogOptions {
  /**
   * The least severe level that is recorded: `error`, `warning`, `info`, `debug`, or `off`.
   * `lyre.logLevel` changes it at any time. Default: `off`, which costs nothing.
   */
  readonly level?: LogLevel | 'off' | undefined
  /**
   * Whether records are sent to collectors. At most four of Zyre's kind get them. Default: true.
   * With false, no records are kept for later either, but the channels of
   * `node:diagnostics_channel` still work.
   */
  readonly publish?: boolean | undefined
  /**
   * The fields and environment variables that stay readable in records, problems and thrown errors,
   * although they have the names of credentials, such as `token` or `TEAM_TOKEN`. Default: none.
   */
  readonly readable?: readonly string[] | undefined
}

/** The limits of a node: integers from 1. */
export interface LyreLimits {
  /**
   * Known peers, entered or not. Default: 1,024. Each costs about 7 KiB of heap, two TCP
   * connections, and up to 64 KiB for its HELLO.
   */
  readonly peersMax: number
  /** Groups of one peer, at most 1,024. Default: 1,024. A peer that joins more is dropped. */
  readonly peerGroupsMax: number
  /**
   * Groups of all peers together, each counted once for each peer in it. Default: 131,072. Beyond
   * it, the peer with the most groups is dropped.
   */
  readonly peerGroupsTotalMax: number
  /**
   * Concurrent connection attempts. The limit applies separately to new peers and to known ones.
   * Default: 32.
   */
  readonly dialsMax: number
  /**
   * Accepted connections that have not identified themselves yet. Default: 1,024. Beyond it, one
   * connection from the address with the most of them is closed.
   */
  readonly arrivalsMax: number
  /**
   * Bytes of one message, all frames together, in both directions. Default: 67,108,864 (64 MiB).
   */
  readonly messageBytesMax: number
  /** Frames of one message, in both directions, at least 2: one is the header. Default: 1,024. */
  readonly messageFramesMax: number
  /**
   * Bytes of content that may wait for one peer. Each frame of a message except the first counts as
   * 256 more, and the largest message does not count. Default: 33,554,432 (32 MiB). Beyond it, the
   * peer exits with cause `limit`. Sockets may hold up to a quarter more.
   */
  readonly queueBytesMax: number
  /**
   * Messages that may wait for one peer. Default: 131,072. Beyond it, the peer exits with cause
   * `limit`.
   */
  readonly queueMessagesMax: number
  /**
   * Bytes of content that may wait for all peers together; a shout counts once. Default:
   * 268,435,456 (256 MiB). Beyond it, the peer with the largest queue exits with cause `limit`.
   */
  readonly queueTotalBytesMax: number
  /**
   * Nodes that gossip remembers. Default: 4,096. Beyond it, the source that reported the most nodes
   * loses the oldest.
   */
  readonly gossipTuplesMax: number
  /**
   * Connections to our gossip hub. Default: 1,024. Beyond it, the oldest connection from the
   * address with the most of them is closed.
   */
  readonly gossipClientsMax: number
  /**
   * Bytes of messages that have not arrived completely, over all connections. Default: 268,435,456
   * (256 MiB). Beyond it, the connection that holds the most is closed. Calls of services that wait
   * or run at this node may take as much again.
   */
  readonly unreadBytesMax: number
  /**
   * Log records that are kept for collectors that come later. Default: 4,096, at most 1,048,576.
   * Unless you set this or `logBytesMax`, a node holds up to 32 MiB for a connected collector.
   */
  readonly logRecordsMax: number
  /** Bytes of the log records that are kept for later collectors. Default: 1,048,576 (1 MiB). */
  readonly logBytesMax: number
  /**
   * Events that wait for the reader of one `events()`. Beyond it, events are dropped and counted.
   * Default: as many as `eventBytesMax` allows.
   */
  readonly eventsMax: number
  /**
   * Bytes of memory of these events, about, for each stream. At a quarter of either limit, senders
   * are told to wait, and what they have sent until then does not count. Default: 33,554,432 (32
   * MiB).
   */
  readonly eventBytesMax: number
  /**
   * Bytes of JSON in the arguments or the result of one call, not counting binary data. The JSON
   * may contain one value per 16 bytes of this limit. It also sets the limits of shared documents.
   * Default: 16,777,216 (16 MiB, and 1,048,576 values).
   */
  readonly jsonBytesMax: number
}
