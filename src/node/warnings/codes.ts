// The codes of all problems, warnings and findings. `npm run tables` makes docs/reference/codes.md
// of this file. Types only.

/**
 * `status`: `lyre status`. `event`: the event `warning`. `doctor`: findingsOf(). `machine`: only
 * `lyre doctor`.
 */
type Outlet = 'status' | 'event' | 'doctor' | 'machine'

/** Where a code appears, and with which severities. */
interface Code<Places extends Outlet, Severities = never> {
  readonly places: Places
  readonly severities: Severities
}

/** The codes of the event `warning`. docs/reference/codes.md explains each. */
export type WarningCode = {
  [Name in keyof Codes]: 'event' extends Codes[Name]['places'] ? Name : never
}[keyof Codes]

interface Codes {
  // Nodes and their connections.

  /** A peer has crashed or fallen silent, and has not come back. */
  'peer-missing': Code<'status', 'problem' | 'warning'>
  /** A peer has crashed and started again three times in ten minutes. */
  'peer-restarting': Code<'status', 'problem' | 'warning'>
  /**
   * In the last day, a node had more problems than it keeps.
   * @see docs/reference/troubleshooting.md#problems-in-a-program
   */
  'problems-omitted': Code<'status', 'problem' | 'warning'>
  /**
   * Messages to or from a peer do not get through, although connections succeed.
   * @see docs/guide/guarantees.md#if-a-connection-breaks
   */
  'contact-stuck': Code<'status' | 'event', 'problem'>
  /**
   * The clock of a node is a minute or more from that of most others. The node that asks for the
   * status finds this.
   */
  'clock-differs': Code<'status', 'warning'>
  /** Nodes with a state folder share a name and a service. Only `lyre status` finds this. */
  'server-duplicate': Code<'status', 'warning'>
  /**
   * Loss: a peer read too slowly, and its queue was dropped.
   * @see docs/guide/guarantees.md#queue-limits
   */
  'peer-too-slow': Code<'status', 'problem' | 'warning'>
  /** Loss: messages waited for a peer that did not come back. */
  'messages-lost': Code<'status', 'warning'>
  /**
   * The node has had no peer for `lonelyAfterMs`; see `causes`. If `afterGoodbye` is set, the last
   * peer stopped cleanly, so all may be well.
   */
  'nobody-heard': Code<'status' | 'event', 'warning'>
  /** `start()` waits for an interface, or a hub waits for the address of `gossipBind`. */
  'interface-awaited': Code<'status' | 'event', 'problem'>
  /**
   * It is not safe to connect to a discovered node: it is behind a multicast DNS repeater, or has a
   * host name in gossip.
   * @see docs/reference/networks.md#across-subnets
   */
  'not-dialled': Code<'status' | 'event', 'warning'>
  /**
   * A node cannot talk with this one because of the network key.
   * @see docs/guide/security.md
   */
  outsider: Code<'status' | 'event', 'warning'>

  // Devices and rights.

  /**
   * In the last minute, a node lacked a right, or was not listed for a voter's name. The text has
   * the command that fixes it.
   * @see docs/guide/devices.md#rights
   */
  forbidden: Code<'status' | 'event', 'problem'>
  /**
   * The device list is not enforced yet. If it were, it would have refused something in the last
   * day, or would rename a node. It also names the nodes of the last day that had only the network
   * key.
   * @see docs/reference/devices.md#from-a-shared-key
   */
  'would-refuse': Code<'status' | 'event', 'warning'>
  /**
   * This machine is revoked, is not listed, has no device key, or has a damaged list; or a revoked
   * one still tries to connect.
   * @see docs/reference/devices.md#files
   */
  'device-refused': Code<'status' | 'event' | 'doctor', 'problem' | 'warning'>
  /**
   * Two machines have the same device key.
   * @see docs/reference/devices.md#many-machines
   */
  'device-copied': Code<'status' | 'event', 'problem'>
  /**
   * The list has given this node another name since it was created: restart it.
   * @see docs/guide/devices.md#names
   */
  'device-renamed': Code<'status' | 'event', 'problem'>
  /**
   * The node cannot save the list of devices.
   * @see docs/reference/devices.md#files
   */
  'devices-unsaved': Code<'status' | 'event', 'problem'>

  // Loops and services.

  /**
   * The callback of `every()` threw `error`, and has not succeeded since. Each loop warns at most
   * once a minute.
   * @see docs/reference/api.md#repeat-work
   */
  'round-failed': Code<'status' | 'event', 'problem'>
  /**
   * The callback of `every()` has not returned for at least 30 s.
   * @see docs/reference/troubleshooting.md#stuck-loops
   */
  'round-stuck': Code<'status' | 'event', 'problem'>
  /**
   * The program has sent more than a queue can hold, so messages were not sent.
   * @see docs/reference/api.md#bursts
   */
  'burst-refused': Code<'status' | 'event', 'problem'>
  /**
   * Many messages wait for a program that has handled none of them for 30 s.
   * @see docs/reference/api.md#slow-programs
   */
  'events-unhandled': Code<'status' | 'event', 'warning'>
  /**
   * A handler of a service, or a listener of `onRenew()`, has thrown in the last 50 s.
   * @see docs/guide/services.md#when-something-fails
   */
  'handler-failed': Code<'status' | 'event', 'warning'>
  /**
   * A peer has called a method that its service does not have, in the last 50 s.
   * @see docs/guide/services.md#when-something-fails
   */
  'method-unknown': Code<'status' | 'event', 'warning'>
  /**
   * Calls of a method with `oneAtATime` wait for the handler of a cancelled call, or for a stream
   * that its caller does not read.
   * @see docs/reference/services.md#one-call-at-a-time
   */
  'method-blocked': Code<'status' | 'event', 'problem'>

  // Feeds.

  /**
   * Loss: the reader of a feed will never get some entries.
   * @see docs/reference/feeds.md#when-something-fails
   */
  'feed-gap': Code<'status' | 'event', 'problem'>
  /**
   * The `schema` of a feed's reader refuses entries.
   * @see docs/reference/feeds.md#refused-entries
   */
  'feed-invalid': Code<'status' | 'event', 'problem'>
  /**
   * Loss: a feed ran out of room, and deleted entries or forgot a node.
   * @see docs/reference/troubleshooting.md#dropped-feed-data
   */
  'feed-dropped': Code<'status' | 'event', 'problem' | 'warning'>
  /**
   * Loss: a reader has skipped the entries of a revoked device.
   * @see docs/guide/devices.md#see-and-revoke
   */
  'feed-withheld': Code<'status' | 'event', 'warning'>
  /**
   * A new reader has skipped entries that were delivered to its name before.
   * @see docs/reference/feeds.md#replace-a-reader
   */
  'feed-already-delivered': Code<'status' | 'event', 'warning'>
  /** A reader has skipped an entry with `expiresMs`, because a reboot has hidden its age. */
  'feed-age-unknown': Code<'event'>
  /**
   * A new or restored reader takes entries that may have been delivered to its name before.
   * @see docs/reference/feeds.md#replace-a-reader
   */
  'feed-may-repeat': Code<'status' | 'event', 'warning'>
  /**
   * A feed refuses new entries, because unread ones fill its disk or its limit.
   * @see docs/reference/feeds.md#options
   */
  'feed-full': Code<'status' | 'event', 'problem'>
  /**
   * A feed is near its limit, and a known reader lacks its oldest entries, or it knows no reader.
   * @see docs/reference/feeds.md#options
   */
  'feed-behind': Code<'status' | 'event', 'problem'>
  /**
   * The disk of `saveFeed()` is near its reserve, at which the oldest files are deleted.
   * @see docs/reference/feeds.md#savefeed
   */
  'archive-filling': Code<'status' | 'event', 'warning'>
  /**
   * Loss: `saveFeed()` has deleted its oldest files, although nobody has chosen a limit.
   * @see docs/reference/feeds.md#savefeed
   */
  'archive-deleted': Code<'status' | 'event', 'problem'>
  /**
   * An export has entries of uncertain time, or its range goes beyond the archive.
   * @see docs/reference/feeds.md#export
   */
  'export-uncertain': Code<'event'>
  /** Loss: the disk was full before `bytesMax`, so a feed has deleted its oldest entries. */
  'feed-shrunk': Code<'status' | 'event', 'warning'>
  /** Loss: entries, limits or a position on this node's disk were damaged, emptied or deleted. */
  'feed-damaged': Code<'status' | 'event', 'problem'>
  /**
   * A feed waits for entries or for a device.
   * @see docs/reference/troubleshooting.md#waiting-feeds
   */
  'feed-waiting': Code<'status' | 'event', 'problem'>
  /** The disk refuses a write to a feed. */
  'feed-unwritten': Code<'status' | 'event', 'problem'>
  /** A peer sent a feed message that is unreadable or too large. */
  'feed-refused': Code<'status' | 'event', 'problem'>
  /** The disk has finished no feed entry for 30 s. */
  'append-stuck': Code<'status', 'problem'>
  /** The handler of `read()` has finished no entry for 30 s. */
  'reader-stuck': Code<'status', 'problem'>

  // Maps.

  /**
   * Two nodes changed a key of a map concurrently: read the lost value with `lyre map get
   * --conflicts`, and write the key again. Or a peer keeps an older value, because the last writer
   * has lost its right.
   * @see docs/reference/maps.md#conflicts
   */
  'map-conflict': Code<'status' | 'event', 'warning' | 'problem'>
  /**
   * `set()` has removed a field that the validator hides: use `update()`.
   * @see docs/guide/maps.md#change-a-map
   */
  'map-overwritten': Code<'event'>
  /** A call has waited a minute for other holders to confirm. */
  'map-waiting': Code<'status' | 'event', 'problem'>
  /**
   * A node holds back a map from another network. Only a warning: it may be from another one.
   * @see docs/reference/maps.md#other-networks
   */
  'map-foreign': Code<'status' | 'event', 'problem'>
  /**
   * A map has reached a limit. At twice the limit, it also refuses entries from peers.
   * @see docs/guide/maps.md#limits
   */
  'map-full': Code<'status' | 'event', 'warning' | 'problem'>
  /** The disk refuses to save a map, or has not answered for 30 s. */
  'map-unwritten': Code<'status' | 'event', 'problem'>
  /** Loss: the file of a map was damaged. */
  'map-damaged': Code<'status' | 'event', 'warning'>
  /**
   * A value fails its validator, a peer sent something unreadable or wrongly signed, or the writer
   * of some entries has lost its right.
   * @see docs/guide/maps.md#rights
   */
  'map-invalid': Code<'status' | 'event', 'problem' | 'warning'>
  /**
   * A peer has different entries, and has sent none for 30 s. Or a node with `memory` shows changes
   * that no connected node still has on disk. Or a peer has a later change whose writer has lost
   * its right. Only a warning: `openMap()` got no answer from a node, or found no holder for
   * `memory`.
   */
  'map-behind': Code<'status' | 'event', 'problem'>

  // Jobs.

  /**
   * A queue has failed jobs. The problem lasts until each is retried or discarded.
   * @see docs/guide/jobs.md#when-a-job-fails
   */
  'job-failed': Code<'status' | 'event', 'problem'>
  /**
   * A queue has reached `bytesMax` and can move no results to files, so it refuses new jobs.
   * @see docs/reference/jobs.md#limits
   */
  'queue-full': Code<'status' | 'event', 'problem'>
  /**
   * Several nodes host a queue with the same name, so all of them refuse new jobs.
   * @see docs/reference/jobs.md#two-hosts
   */
  'queue-duplicate': Code<'status' | 'event', 'problem'>
  /**
   * A handler still runs 30 s after its job was cancelled or taken away, and blocks a place of its
   * worker.
   */
  'job-stuck': Code<'status', 'problem'>
  /**
   * Jobs wait while a running one has shown no progress for much longer than those of its queue
   * take.
   * @see docs/reference/jobs.md#hung-jobs
   */
  'job-hung': Code<'status' | 'event', 'problem'>
  /**
   * A node has stopped before a job with `attemptsMax: 1` had ended, which then fails as
   * `interrupted`.
   * @see docs/reference/jobs.md#stopping-a-worker
   */
  'job-abandoned': Code<'event', 'warning'>
  /** Jobs have waited for `lostAfterMs`, and no worker that may take them is present. */
  'queue-unserved': Code<'status', 'warning'>
  /**
   * A worker, or a client that waits for a job, has had no answer from the host of its queue for
   * 30 s. Or a worker without a state folder has stopped before the host had its results.
   */
  'queue-unreachable': Code<'status' | 'event', 'warning'>
  /** The disk of a host or worker refuses to save jobs, or has not answered for 30 s. */
  'queue-unwritten': Code<'status' | 'event', 'problem'>
  /**
   * Loss: the journal of a host or worker, or a file with results, was damaged.
   * @see docs/reference/jobs.md#the-disk
   */
  'queue-damaged': Code<'status' | 'event', 'problem'>

  // Leaders.

  /**
   * A role can have no leader, because too many voters are missing.
   * @see docs/reference/leaders.md#warnings
   */
  'no-majority': Code<'status' | 'event', 'problem'>
  /** Nodes have different `voters` or `leaseMs` for a role, or two voters have the same name. */
  'voters-differ': Code<'status' | 'event', 'problem'>
  /** A vote, or the term of `fence()`, cannot be saved in time or was lost. */
  'vote-unsaved': Code<'status' | 'event', 'problem'>
  /** The work of a leader has failed. */
  'work-failed': Code<'status' | 'event', 'problem'>
  /**
   * A role has contenders and enough voters, but has had no leader for three leases and 10 s; the
   * text names the cause.
   * @see docs/reference/leaders.md#warnings
   */
  'no-leader': Code<'status' | 'event', 'problem'>
  /** A node publishes an election term that is far above those of the other nodes. */
  'term-ignored': Code<'status', 'warning'>
  /** A voter of a role has not taken part for two minutes. */
  'voter-absent': Code<'status' | 'event', 'warning'>
  /** A role has two voters, and needs both. */
  'no-failover': Code<'status' | 'event', 'warning'>
  /** A vote, or the term of `fence()`, has waited 30 s for the disk. */
  'vote-stuck': Code<'status', 'problem'>
  /** Loss: the saved votes, or the term of `fence()`, were damaged. */
  'votes-damaged': Code<'status', 'warning'>

  // Files and updates.

  /**
   * The last update has failed.
   * @see docs/guide/updates.md
   */
  'update-failed': Code<'status', 'problem'>
  /**
   * A program that `lyre install` has set up does not keep running, or the command of
   * `lyre fetch --monitor` has failed for a minute.
   */
  'monitor-failed': Code<'status', 'problem'>
  /**
   * The event loop of an installed program stands still, or it hangs before it starts its node.
   * @see docs/reference/raspberry-pi.md#when-a-program-is-healthy
   */
  'program-blocked': Code<'status', 'problem'>
  /**
   * An installed program has crashed within the last day.
   * @see docs/reference/raspberry-pi.md#when-a-program-is-healthy
   */
  'program-crashed': Code<'status', 'warning'>
  /** `--memory-max` or `--restart-blocked` has restarted a program within the last hour. */
  'program-restarted': Code<'status', 'warning'>
  /**
   * An update waits for disk space or for its publisher, or a new machine finds only a stopped
   * rollout.
   */
  'update-waiting': Code<'status', 'problem'>
  /**
   * Neither of two versions replaces the other, so no machine switches.
   * @see docs/reference/updates.md#two-publishers
   */
  'update-conflict': Code<'status', 'problem'>
  /**
   * The rollout of the running version stopped or ended before its last stage, or no allowed device
   * signed it. Publish it again.
   * @see docs/guide/updates.md#stages
   */
  'update-unfinished': Code<'status', 'problem'>
  /**
   * Somebody has replaced the active version, or changed its code, by hand. Deploy again.
   * @see docs/reference/updates.md#what-happens-if
   */
  'update-replaced': Code<'status', 'problem'>
  /**
   * An update could not move local files or data, or could not clean up. The text names the path
   * and the cause. Remove the cause, and deploy again.
   * @see docs/reference/updates.md#on-the-disk
   */
  'update-step-failed': Code<'status', 'problem'>
  /**
   * An update has put files aside that are no part of the new version.
   * @see docs/guide/updates.md#data
   */
  'update-put-aside': Code<'event', 'warning'>
  /** No piece of a fetch or an update has arrived for 30 s. */
  'fetch-stuck': Code<'status', 'problem'>
  /**
   * A kept folder has known of a newer version for 10 minutes without any progress, or has lost a
   * file.
   * @see docs/reference/files.md#kept-folders
   */
  'folder-behind': Code<'status', 'problem'>
  /**
   * A fetch replaces files one by one, because the disk lacks room for two versions, or new
   * versions keep interrupting it.
   * @see docs/reference/files.md#versions
   */
  'folder-mixed': Code<'event', 'warning'>
  /**
   * This node or a peer has had trouble with files in the last 50 s.
   * @see docs/guide/files.md
   */
  'offer-failed': Code<'status' | 'event', 'warning'>
  /**
   * An offer is out of date, because a file keeps changing, or a secret has appeared in its folder.
   * @see docs/reference/files.md#what-is-offered
   */
  'offer-outdated': Code<'status', 'problem'>

  // MQTT.

  /**
   * A bridge has no connection to its broker. It is a problem after 10 s.
   * @see docs/reference/mqtt.md#when-something-fails
   */
  'mqtt-disconnected': Code<'status' | 'event', 'problem'>
  /** The broker has answered nothing for 30 s. */
  'mqtt-stuck': Code<'status', 'problem'>
  /**
   * Another bridge took over the site in the last 50 s: the network is split, or two networks use
   * the same `--site`.
   */
  'mqtt-evicted': Code<'status' | 'event', 'problem'>
  /** The broker refused a topic in the last 50 s. */
  'mqtt-refused': Code<'status' | 'event', 'problem'>
  /**
   * In the last 50 s, the bridge dropped a message that was too large, malformed or a retained
   * command, or the broker was too slow.
   */
  'mqtt-dropped': Code<'status' | 'event', 'problem'>
  /** A linked site has been unknown to the broker for 10 s, or has been offline for a minute. */
  'mqtt-unlinked': Code<'status' | 'event', 'problem'>
  /**
   * Some nodes or values of a linked site do not arrive even on request, usually because of an ACL.
   */
  'mqtt-incomplete': Code<'status' | 'event', 'problem'>
  /**
   * MQTT 5 properties are lost on the way to a linked site, or the broker sends no retained
   * messages.
   * @see docs/reference/mqtt.md#other-brokers
   */
  'mqtt-broker': Code<'status' | 'event', 'problem' | 'warning'>
  /** Another bridge of the site has different flags, so a takeover would change what crosses. */
  'mqtt-differs': Code<'status' | 'event', 'warning'>
  /**
   * The bridge cannot pass on a node, a device, or a hint or entity for Home Assistant. Or two
   * topics of a device set the same key.
   */
  'mqtt-skipped': Code<'status' | 'event', 'warning'>
  /** The bridge has too many values, or too many devices and remote nodes to show as peers. */
  'mqtt-limit': Code<'status' | 'event', 'warning'>

  // Sockets, logs, documents and values.

  /** A socket has waited 10 s for a `lyre://` name that no socket has bound. */
  'socket-unbound': Code<'status' | 'event', 'warning'>
  /**
   * A socket has failed for 10 s to reach an announced socket, or cannot listen for its own name.
   */
  'socket-unreachable': Code<'status' | 'event', 'problem'>
  /**
   * Loss: errors or other log records of a node were gone before this collector got them.
   * @see docs/reference/logs.md#collectors
   */
  'log-gap': Code<'status', 'problem' | 'warning'>
  /**
   * A collector in the format of the ZeroMQ guide gets no logs from this node. As an event: the
   * node stops before its records have reached a collector.
   * @see docs/reference/logs.md#crash-logs
   */
  'log-unsent': Code<'status' | 'event', 'warning'>
  /** `lyre log` cannot write to its folder or database, and continues to collect. */
  'log-unsaved': Code<'status', 'problem'>
  /**
   * A message about a shared document has exceeded a limit in the last 50 s.
   * @see docs/reference/documents.md#limits
   */
  'document-refused': Code<'status' | 'event', 'problem'>
  /**
   * `typedValues()` hides a value of a peer, because it fails its validator.
   * @see docs/guide/values.md#types
   */
  'value-invalid': Code<'status' | 'event', 'problem'>
  /**
   * `typedGroup()` ignores a shout of a peer, because it is not JSON or fails its validator.
   * @see docs/reference/api.md#typed-groups
   */
  'shout-invalid': Code<'status' | 'event', 'problem'>

  // Mistakes of a program.

  /**
   * A `beforeStop()` hook threw or timed out, or an `every()` callback timed out while the node
   * stopped.
   */
  'stop-hook-failed': Code<'event'>
  /**
   * A list such as `values()` or `servers()` was too short, and the program did not ask again
   * within 5 s or before it stopped. Use its complete form. Also if the time of `all()` ended
   * before the search for nodes, and if a node has not answered `settled()` of updates or `find()`
   * of Automerge.
   * @see docs/reference/guarantees.md#complete-answers
   */
  'list-incomplete': Code<'event'>
  /**
   * `values(key)` was called with a key that the node does not subscribe to. The node warns once.
   * @see docs/guide/values.md#subscribe-to-keys
   */
  'value-unwanted': Code<'event'>
  /**
   * A program listens to an event that is never emitted, or gives options to a method without a
   * handler.
   * @see docs/reference/api.md#misspelt-options
   */
  'option-unknown': Code<'event'>
  /**
   * A value or an entry has a `Date`, which readers get as a string.
   * @see docs/reference/api.md#traps
   */
  'date-as-string': Code<'event'>
  /**
   * A feed closes before any entry of this run was fetched.
   * @see docs/reference/api.md#traps
   */
  'feed-unfetched': Code<'event'>
  /**
   * The handler of a feed has thrown, so its entry will come again.
   * @see docs/reference/api.md#traps
   */
  'entry-failed': Code<'event'>
  /**
   * A node without the option `want` receives many values, and reads none.
   * @see docs/reference/api.md#traps
   */
  'values-unread': Code<'event'>
  /**
   * A loop over `events()` reads too slowly, and has missed events.
   * @see docs/reference/api.md#traps
   */
  'events-missed': Code<'event'>
  /**
   * A program keeps adding messages that wait more than 5 s, behind too many others or behind one
   * large message.
   * @see docs/guide/slow-links.md#the-warning-queue-long
   */
  'queue-long': Code<'event'>
  /**
   * The node ends before its peers have a value, a message, a call or a document, or a queue has
   * overflowed.
   * @see docs/reference/api.md#traps
   */
  'work-unsent': Code<'event'>
  /**
   * A record has an unknown level.
   * @see docs/reference/api.md#traps
   */
  'level-unknown': Code<'event'>
  /**
   * The name of a group has a wildcard of MQTT.
   * @see docs/reference/api.md#traps
   */
  'group-wildcard': Code<'event'>

  // Interfaces and discovery.

  /** Whether the node uses an interface, and why. */
  'interface-used': Code<'doctor', 'ok' | 'note'>
  'interface-skipped': Code<'doctor', 'ok' | 'note'>
  /** An interface has no address: no cable, no WiFi, no DHCP. */
  'interface-idle': Code<'machine', 'note'>
  /** The system did not list the interfaces: too many open files, or a sandbox forbids it. */
  'interfaces-unlisted': Code<'status' | 'doctor', 'problem' | 'warning' | 'note'>
  /**
   * No interface has an address, or none fits your option. The node joins when one comes up; until
   * then its endpoint is `tcp://0.0.0.0:0`.
   */
  'no-interface': Code<'status' | 'event' | 'doctor', 'problem'>
  /** There was no better interface. */
  'only-virtual': Code<'doctor', 'warning'>
  'only-link-local': Code<'doctor', 'warning'>
  'only-loopback': Code<'doctor', 'warning'>
  /** Other nodes beacon on an interface that the node does not use; the remedy names the flag. */
  'neighbours-elsewhere': Code<'doctor', 'warning' | 'note'>
  /** The netmask is /32, as in many clouds: no beacon can reach another machine. */
  'no-neighbours': Code<'doctor', 'warning' | 'note'>
  /** No TCP port was free on an interface. */
  'inbox-failed': Code<'status' | 'doctor', 'warning'>
  /** You switched beacons off; a warning without gossip or seed addresses. */
  'beacons-off': Code<'doctor', 'note' | 'warning'>
  /** The system refused to send beacons, with its error code; a note if it works again. */
  'send-failed': Code<'status' | 'doctor', 'problem' | 'note'>
  /** The node's own beacons do not come back. */
  'own-beacons-missing': Code<'status' | 'doctor', 'problem' | 'warning'>
  /** Only the beacons of the node, or of its own machine, arrive. */
  'only-own-beacons': Code<'doctor', 'warning' | 'note'>
  /** Beacons of other nodes arrive. */
  'beacons-heard': Code<'doctor', 'ok'>
  /** Beacons of other machines no longer arrive. */
  'fell-silent': Code<'doctor', 'warning'>
  /** Other nodes encrypt, and this one does not. */
  'curve-neighbours': Code<'status' | 'doctor', 'problem' | 'note'>
  /** Other nodes do not encrypt, and this one does. */
  'open-neighbours': Code<'status' | 'doctor', 'problem' | 'note'>
  /** Other nodes have another network key. */
  'other-key': Code<'status' | 'doctor', 'problem' | 'note'>
  /** The node receives beacons of an unknown version, or datagrams that are not beacons. */
  'other-version': Code<'doctor', 'warning' | 'note'>
  noise: Code<'doctor', 'warning' | 'note'>
  /** Beacons come from an address outside the node's networks, mostly because netmasks differ. */
  'foreign-network': Code<'doctor', 'warning' | 'note'>
  /** Another address sends beacons with the uuid of this node. */
  'duplicate-uuid': Code<'status' | 'doctor', 'problem'>
  /** Another program has the UDP port, or the system reserves or forbids it. */
  'beacon-port-taken': Code<'machine', 'problem'>
  'beacon-port-forbidden': Code<'machine', 'problem'>
  /** The TCP port of the node or of the hub is not available. */
  'mailbox-port-taken': Code<'machine', 'problem'>
  'gossip-port-taken': Code<'machine', 'problem'>
  /** The port belongs to a node that runs on this machine, such as your service. */
  'port-in-use': Code<'machine', 'ok'>
  /** The node did not start for another reason. */
  'start-failed': Code<'machine', 'problem'>
  /** The state of a gossip hub; `hub-alone`: no node of another machine is connected to it. */
  'hub-connected': Code<'status' | 'doctor', 'ok' | 'problem' | 'warning'>
  'hub-unreachable': Code<'status' | 'doctor', 'ok' | 'problem' | 'warning'>
  'hub-alone': Code<'status' | 'doctor', 'ok' | 'problem' | 'warning'>
  /** Hubs name only nodes that cannot be joined. */
  'gossip-leads-nowhere': Code<'doctor', 'warning'>
  /** No node answers at a seed address; a note for remembered peers. */
  'seed-unreachable': Code<'status' | 'doctor', 'problem' | 'note'>
  /**
   * The state folder cannot be read or written, or its lock cannot be checked or was taken. The
   * node keeps its current identity.
   */
  'state-unwritten': Code<'status' | 'event' | 'doctor', 'warning'>
  /**
   * The state folder, updates or saved logs are only in memory, so a reboot loses them.
   * @see docs/reference/state.md#folders-in-memory
   */
  'disk-volatile': Code<'status' | 'event', 'problem'>
  /**
   * Several nodes run with copies of one state folder: see cloned SD cards.
   * @see docs/guide/state.md#cloned-sd-cards
   */
  'state-copied': Code<'status' | 'event' | 'doctor', 'problem' | 'warning'>
  /** Whether other machines show in multicast DNS. */
  'mdns-heard': Code<'doctor', 'ok' | 'note'>
  'mdns-alone': Code<'doctor', 'ok' | 'note'>
  /** Port 5353 is not available, or the node's own packets do not come back. */
  'mdns-closed': Code<'status' | 'doctor', 'warning'>
  'mdns-own-missing': Code<'status' | 'doctor', 'warning'>
  /** Nodes in multicast DNS have another beacon port. */
  'mdns-other-network': Code<'doctor', 'warning'>
  /**
   * Whether the scan has reached all addresses of a subnet.
   * @see docs/guide/networks.md#scan
   */
  'scan-done': Code<'doctor', 'ok' | 'warning' | 'note'>
  'scan-unfinished': Code<'doctor', 'ok' | 'warning' | 'note'>
  /** The subnet is too large for a scan, or no UDP port is free for it. */
  'scan-refused': Code<'status' | 'event' | 'doctor', 'problem' | 'warning' | 'note'>
  /** Lists the connected peers. */
  'peers-there': Code<'doctor', 'ok'>
  /** All peers run on this machine, so they do not show that its network works. */
  'only-local-peers': Code<'doctor', 'note'>
  /** A node was found, and its TCP port cannot be reached. */
  'peer-unreachable': Code<'status' | 'doctor', 'problem'>
  /** This node reaches another one, which does not connect back. */
  'inbound-blocked': Code<'status' | 'doctor', 'problem'>
  /** This node cannot connect to a peer, and uses the connection that the peer opened. */
  'one-way': Code<'doctor', 'note'>
  /** A node breaks the protocol and is not let in. */
  'malformed-messages': Code<'status' | 'doctor', 'problem' | 'note'>
  /** The process may not open another socket. */
  'files-exhausted': Code<'status' | 'doctor', 'problem'>

  // The machine.

  /** How many peers the limit of open files allows. */
  'file-limit': Code<'machine', 'ok' | 'note' | 'warning' | 'problem'>
  /** A packet filter, the firewall of macOS or Windows Firewall is active. */
  firewall: Code<'machine', 'note' | 'warning'>
  /** The command uses a network key; the finding shows how your programs get it. */
  'network-sealed': Code<'machine', 'note'>
  /** The process runs in WSL or a container. */
  wsl: Code<'machine', 'note' | 'warning'>
  container: Code<'machine', 'note' | 'warning'>
  /** An interface is WiFi, and whether it saves power. */
  wifi: Code<'machine', 'ok' | 'note' | 'warning'>
  'wifi-power-save': Code<'machine', 'ok' | 'note' | 'warning'>
  /** The clock is wrong, or was set. */
  'clock-low': Code<'machine', 'note'>
  'clock-jumped': Code<'machine', 'note'>
  /** The process had to wait a long time for the processor. */
  'machine-busy': Code<'machine', 'warning'>
}
