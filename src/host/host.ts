// The interfaces between a node and its surroundings: time, datagrams, streams, randomness and
// network interfaces. src/host/system implements them for Node.js, and the simulator has its own
// implementation. The code of a node works with both.

// Projects that use Lyre may have neither DOM nor @types/node, so the types that Lyre needs are
// declared here.
/// <reference lib="esnext.disposable" preserve="true" />

import type { MdnsPacket } from '../../protocol/discovery/mdns.ts'
import type { Ciphers } from '../../protocol/security/ciphers.ts'

export type { Cipher, Ciphers, KeyPair } from '../../protocol/security/ciphers.ts'

declare global {
  /** If DOM or @types/node is present, this is merged with their complete declaration. */
  interface AbortSignal {
    readonly aborted: boolean
  }
}

/** Everything that a node uses of its surroundings. */
export interface Host {
  /** The operating system, as in `process.platform`. Without it, advice names tools of Linux. */
  readonly platform?: string
  readonly clock: Clock
  readonly datagrams: Datagrams
  readonly streams: Streams
  readonly multicastDns: MulticastDns
  /** Without it, a node runs but `lyre.disk` throws. */
  readonly disk?: Disk
  /** A synchronous view of the same disk, for the state and the keys of a node. */
  readonly storage: Storage
  readonly channels: Channels
  /**
   * Looks up the addresses of a host name, IPv4 before IPv6, the best first.
   * @throws NetworkError if it has none.
   */
  resolve(name: string): Promise<readonly string[]>
  /**
   * The current network interfaces.
   * @throws NetworkError if the system does not list them. That can happen at any moment, because
   *   listing needs a free file descriptor.
   */
  interfaces(): readonly NetworkInterface[]
  /** Allocates memory. The bytes may have any value until they are written. */
  allocate(bytes: number): Uint8Array
  /** Random bytes that cannot be guessed. In a simulation they depend on its seed. */
  random(count: number): Uint8Array
  /** HMAC-SHA256. Only programs that have the key can get the same result for the same data. */
  prove(key: Uint8Array, data: Uint8Array): Uint8Array
  /** Loads the operations for encrypted connections. Nodes that do not encrypt never call it. */
  ciphers(): Promise<Ciphers>
  /**
   * Reports an error that a handler of the application threw. It becomes an uncaught exception
   * after the node has finished its work.
   */
  surface(error: unknown): void
  createAsyncStore<Value>(): AsyncStore<Value>
  /**
   * Calls back at each uncaught exception, and when the process ends. It does
   * not keep the callback alive.
   */
  watchEnd?(callback: (end: ProcessEnd) => void): void
  /**
   * Keeps telling the machine's updater that a node's event loop runs. Only the programs of
   * `lyre install` have it.
   * @param timers fire together with the node's own, which saves wake-ups.
   * @param isSearching whether start() still searches for peers.
   * @returns a function that ends the heartbeat.
   */
  startHeartbeat?(
    uuid: string,
    name: string,
    timers?: { schedule(ms: number, callback: () => void): () => void },
    isSearching?: () => boolean,
  ): () => void
}

/** The exit of the process, or something that usually leads to it. */
export type ProcessEnd =
  /** SIGINT or SIGTERM. Nodes ignore it, and Lyre's own hosts do not report it. */
  | { readonly type: 'signal' }
  | { readonly type: 'exception'; readonly error: unknown }
  | {
      readonly type: 'exit'
      readonly code: number
      /** Writes a line to standard error before it returns. */
      readonly print?: (line: string) => void
      /**
       * Calls back with the final code when the program's own handlers of the exit have run. After
       * an uncaught exception, it may call back twice.
       */
      readonly afterHandlers?: (callback: (code: number) => void) => void
    }

/** A host whose optional `disk` and clock methods are all present, as in Lyre's own hosts. */
export interface CompleteHost extends Host {
  readonly clock: Required<Clock>
  readonly disk: Disk
}

/** Time and timers, real or simulated. */
export interface Clock {
  /** Monotonic time in milliseconds, from an arbitrary start. */
  now(): number
  /**
   * The time of day in whole milliseconds since 1970. It continues while the machine sleeps, and
   * may be wrong or be set to any time. Lyre only compares it with now(), and writes it into
   * records for people.
   */
  wall(): number
  /** Milliseconds since the machine booted, including the time that it slept. Default: now(). */
  uptime?(): number
  /** 32 hexadecimal digits that change when the machine boots. Default: each node has its own. */
  bootId?(): string
  /** Creates a timer that is not set. */
  timer(callback: () => void): Timer
  /** Calls back soon, after everything that can be read now has been read. */
  defer(callback: () => void): void
  /** Calls back in this turn, after the code that awaits the promises which can resolve now. */
  afterPromises(callback: () => void): void
  /**
   * Like defer(), for work that is cheaper in batches. If calls follow each other closely, the
   * callback may be delayed for several event loop turns, as long as `amount` grows in each turn.
   * If a stream handler calls this, and recent delays did not enlarge the batch, the callback may
   * run as soon as that handler returns.
   */
  gather(callback: () => void, amount: () => number): void
}

/** A timer that can be set repeatedly. */
export interface Timer {
  /** Calls back once, at or soon after `at`. Replaces the earlier time. Infinity: never. */
  set(at: number): void
  /** From now on, the timer does not keep the process alive. */
  unref?(): void
}

/** One address of one interface. */
export interface NetworkInterface {
  readonly name: string
  readonly family: 'IPv4' | 'IPv6'
  /** For IPv6 in the same form as in an Address. */
  readonly address: string
  readonly netmask: string
  readonly loopback: boolean
  /**
   * Whether the interface supports broadcasts, or for IPv6 multicast to ff02::1. On some systems,
   * loopback does not.
   */
  readonly broadcasts: boolean
  /**
   * The text behind the `%` of an IPv6 address: the name or number of the interface. Default: its
   * name.
   */
  readonly zone?: string
  /**
   * For a link-local address: the number of its interface. An adapter that is plugged in again gets
   * another one.
   */
  readonly index?: number
}

/**
 * An IPv4 or IPv6 address with a UDP or TCP port. Port 0 lets the system choose. IPv6 addresses are
 * in canonical form, and link-local ones have their zone: `fe80::1%eth0`.
 */
export interface Address {
  readonly address: string
  readonly port: number
}

/** UDP over IPv4 and IPv6. The address decides which of them a socket uses. */
export interface Datagrams {
  /**
   * Opens a socket.
   * @throws NetworkError if the address, the port or the multicast group is not available.
   */
  open(options: DatagramOptions, handlers: DatagramHandlers): Promise<DatagramSocket>
}

/** Options of a UDP socket. Port 0 lets the system choose. */
export interface DatagramOptions extends Address {
  /** Whether other sockets may use the same port. Each of them gets all broadcasts. */
  readonly shared: boolean
  /** Whether the socket may send broadcasts. */
  readonly broadcast: boolean
  /**
   * A multicast group to join. An IPv4 group is for loopback interfaces without broadcast: it is
   * sent and received only on this machine. An IPv6 group has a zone: a socket at `::` receives
   * what arrives for the group on that interface, also from this machine; a socket at any other
   * address sends to the group through that interface, and not beyond its link.
   */
  readonly multicast?: string | null
}

/** The callbacks of a UDP socket. */
export interface DatagramHandlers {
  /** A datagram arrived. The receiver may keep the bytes. */
  receive(bytes: Uint8Array, from: Address): void
  /** A datagram could not be sent, or the socket has a problem. It stays open. */
  fail(error: Error): void
}

/** An open UDP socket. Errors when sending are reported to its handlers. */
export interface DatagramSocket {
  send(bytes: Uint8Array, to: Address): void
  /** Sends everything that was passed to send(), then closes. */
  close(): Promise<void>
}

/** Multicast DNS over IPv4. Packets are plain data. */
export interface MulticastDns {
  /**
   * Opens a socket on one interface, beside those of other programs on this machine.
   * @throws NetworkError if the port, the interface or the multicast group is not available.
   */
  open(options: MulticastDnsOptions, handlers: MulticastDnsHandlers): Promise<MulticastDnsSocket>
}

/**
 * The address of the interface, and the port: 5353, or another one to be separate from other
 * programs.
 */
export interface MulticastDnsOptions extends Address {
  /** Parts of names in lower case. Packets without any of them may be dropped unread. */
  readonly labels: readonly string[]
}

/** The callbacks of a socket for multicast DNS. */
export interface MulticastDnsHandlers {
  /**
   * A packet arrived, on any interface. This includes our own packets. Invalid packets are not
   * reported.
   */
  receive(packet: MdnsPacket, from: Address): void
  /**
   * A packet could not be sent, or the socket has a problem. It stays open, but may no longer work.
   */
  fail(error: Error): void
}

/** An open socket for multicast DNS. Errors when sending are reported to its handlers. */
export interface MulticastDnsSocket {
  /**
   * Whether the socket receives only packets to the multicast group, which come from the same link
   * (mdns.md 7). Default: false.
   */
  readonly isGroupOnly?: boolean
  /** Sends a packet through the interface: to everybody, or only `to` one receiver. */
  send(packet: MdnsPacket, to?: Address): void
  /** Sends everything that was passed to send(), then closes. */
  close(): Promise<void>
}

/**
 * Channels of `node:diagnostics_channel`: other code in this process can subscribe by name without
 * access to the node.
 */
export interface Channels {
  /** Whether the channel has subscribers. Check this before you create a message. */
  hasSubscribers(name: string): boolean
  publish(name: string, message: unknown): void
}

/**
 * Small files that outlive the process. The functions are synchronous, because nodes read few
 * files, and only when they are created or started.
 */
export interface Storage {
  /**
   * A folder, which need not exist yet. `~` at the beginning of its path is the home folder.
   * @param mode the permissions with which claim() creates it. Default: those of the umask.
   */
  folder(path: string, mode?: number): Folder
  /** Milliseconds since 1970. The clock of the machine may be wrong and be set back. */
  date(): number
}

/** How a file is written. */
export interface WriteOptions {
  /**
   * If true, a new file is readable only by its owner, and an existing file stops being
   * world-readable. Default: false.
   */
  readonly isSecret?: boolean
  /**
   * Whether everybody may read a new file that is no secret, whatever the umask is. Default: false.
   */
  readonly isPublic?: boolean
  /**
   * The absolute path of a file whose owner, group and mode a new file gets, as far as the system
   * allows that.
   */
  readonly like?: string | undefined
}

/**
 * A folder of small text files. If the folder cannot be used, all methods throw a UsageError whose
 * `cause` has the `code` of the system.
 */
export interface Folder {
  /** Its absolute path on the disk, with the home folder in place of `~`. */
  readonly path?: string
  /**
   * @returns undefined if the file is absent, and an empty text if it is larger than 1 MiB. A link
   *   that leads nowhere is an error.
   */
  read(name: string): string | undefined
  /** The names in the folder: none if it is absent. Custom hosts may lack it. */
  list?(): readonly string[]
  /**
   * The path of a file with all links resolved. Undefined if it is absent. Custom hosts may lack
   * it.
   */
  realPathOf?(name: string): string | undefined
  /**
   * When a file was written, in milliseconds since 1970. Undefined if it is absent or no regular
   * file.
   */
  writtenAt(name: string): number | undefined
  /**
   * Replaces a whole file, and creates the folder if needed. Links, owner and mode stay. After a
   * power failure, the file has either the old or the new text, and the new one once this has
   * returned.
   */
  write(name: string, text: string, options?: WriteOptions): void
  /**
   * Like write(), but it does not block the process while the disk syncs. A later write of the same
   * file supersedes this write.
   */
  writeSoon?(name: string, text: string, options?: WriteOptions): Promise<void>
  /**
   * Locks the folder for this process, until the process ends.
   * @returns a function that releases the lock.
   * @throws UsageError without a `cause` if another process has the lock.
   */
  claim(): () => void
  /**
   * Restores missing parts of the lock. Writes do this too.
   * @returns a warning with advice if another process may be using the folder too.
   * @throws UsageError without a `cause` if the locked folder was moved away, or another process
   *   has locked the folder now at its path.
   */
  renew?(): string | undefined
}

/** TCP over IPv4 and IPv6. A server at `::` accepts only IPv6. */
export interface Streams {
  /**
   * Starts a server. `accept` gets each new connection and returns its handlers.
   * @throws NetworkError if the address or port is not available. If the port is taken, its `cause`
   *   has the code `EADDRINUSE`.
   */
  listen(at: Address, accept: (stream: Stream) => StreamHandlers): Promise<StreamServer>
  /** Begins to connect. The handlers get the result, always after this function has returned. */
  connect(to: Address, handlers: StreamHandlers): Stream
}

/** A server, with its port from 1 to 65535. */
export interface StreamServer {
  readonly port: number
  /** Accepts no more connections. Existing ones stay. */
  close(): void
}

/** The callbacks of a connection. */
export interface StreamHandlers {
  /** A connection that we dialled is established. */
  open(): void
  /** Bytes arrived. The receiver may keep them. */
  receive(bytes: Uint8Array): void
  /**
   * Optional, saves copies: before each read, the host asks room() for memory, writes the bytes to
   * its beginning, and reports their number to filled(). If room() returns undefined, the host
   * calls receive() instead.
   */
  room?(): Uint8Array | undefined
  filled?(count: number): void
  /** All written bytes have left, after a write() that returned false. */
  drain(): void
  /**
   * The connection was closed by either side, or could not be established. Called once.
   * @param nobodyListens whether the machine answered, but refused the connection.
   */
  close(reason: string, nobodyListens?: boolean): void
}

/** One TCP connection, accepted or dialled. All errors end in close() of its handlers. */
export interface Stream {
  /** The addresses of both ends without ports; empty before the connection is established. */
  readonly localAddress: string
  readonly remoteAddress: string
  /** Bytes that were written and have not left this machine. */
  readonly backlogBytes: number
  /** True in a simulation, while no bandwidth or WiFi limits the connection. */
  readonly isUnlimited?: boolean
  /**
   * Writes one or several parts. They must not change until they have left.
   * @returns whether all of them have left already, so that their memory can be used again.
   */
  write(...parts: readonly Uint8Array[]): boolean
  /** Stops reading until resume(), so that the other side has to wait. */
  pause(): void
  resume(): void
  /** Sends everything that was written, then closes our direction. */
  end(): void
  /** Closes at once. Data that was not sent is lost. */
  destroy(): void
}

/**
 * The files of a machine, real or simulated. The functions have the names and arguments of
 * node:fs/promises, and their errors have the `code` of the system, such as `ENOENT`. A wrong
 * argument is a UsageError.
 *
 * A power cut can undo everything that was not synced: the content of a file, and the names in a
 * folder. In a name that is not UTF-8, each wrong byte is a character from U+DC80 to U+DCFF, so
 * that the name can be passed back.
 */
export interface Disk {
  /** The functions of node:path for this disk. */
  readonly path: DiskPaths
  /** Reads a whole file. */
  readFile(path: string): Promise<Uint8Array>
  readFile(path: string, encoding: DiskEncoding): Promise<string>
  /** Empties or creates a file, and then writes it. After a crash it can be empty or incomplete. */
  writeFile(path: string, data: DiskData, options?: DiskWriteOptions | 'utf8'): Promise<void>
  /** Writes at the end of a file, which is created if needed. */
  appendFile(path: string, data: DiskData, options?: DiskWriteOptions | 'utf8'): Promise<void>
  /** Cuts a file, or extends it with zeros. Default: 0 bytes. */
  truncate(path: string, bytes?: number): Promise<void>
  /**
   * Opens a file. Close it when you are done.
   * @param flags default: `r`.
   * @param options a number is the `mode`.
   */
  open(path: string, flags?: DiskFlags, options?: number | DiskOpenOptions): Promise<DiskFile>
  /** Resolves when the content of a file, or the names in a folder, would survive a power cut. */
  sync(path: string): Promise<void>
  stat(path: string): Promise<DiskStats>
  /** Like stat(), but it describes a symbolic link and not its target. */
  lstat(path: string): Promise<DiskStats>
  /** The names in a folder, sorted. */
  readdir(path: string): Promise<string[]>
  /**
   * Creates a folder. With `recursive`, it also creates the parents, and the folder may exist. A
   * number is the `mode`.
   */
  mkdir(
    path: string,
    options?: number | { readonly recursive?: boolean; readonly mode?: number },
  ): Promise<void>
  /**
   * Removes a file or link, or with `recursive` a folder with its content. With `force`, it may be
   * absent.
   */
  rm(
    path: string,
    options?: { readonly recursive?: boolean; readonly force?: boolean },
  ): Promise<void>
  /** Removes a file or link. */
  unlink(path: string): Promise<void>
  /** Removes an empty folder. */
  rmdir(path: string): Promise<void>
  /**
   * Moves a file, link or folder. It replaces a file or link at `to` in one step, also in a power
   * cut.
   */
  rename(from: string, to: string): Promise<void>
  /** Gives a file a second name. */
  link(existing: string, path: string): Promise<void>
  /** Creates a symbolic link at `path`. */
  symlink(target: string, path: string): Promise<void>
  /** The target of a symbolic link. */
  readlink(path: string): Promise<string>
  /** The absolute path without links. */
  realpath(path: string): Promise<string>
  chmod(path: string, mode: number): Promise<void>
  /** Sets when a file was read and changed. Numbers are seconds since 1970. */
  // biome-ignore lint/style/noRestrictedGlobals: this is only the type of an argument.
  utimes(path: string, atime: number | Date, mtime: number | Date): Promise<void>
  /** Like utimes(), but for a symbolic link and not its target. Custom hosts may lack it. */
  lutimes?: Disk['utimes']
  /**
   * Like sync() for each path, but faster for many. It may also sync other files. Custom hosts may
   * lack it.
   */
  syncAll?(paths: readonly string[]): Promise<void>
  /**
   * Copies a file with its mode, copy-on-write if the disk supports that. Simulated disks and
   * custom hosts may lack it.
   */
  cloneFile?(from: string, to: string): Promise<void>
  /**
   * Says why a reboot loses even the synced files at a path, which need not exist: it is in a
   * tmpfs, on a RAM disk, or under an overlay that writes to one. Undefined if it is not, or if
   * that is unknown: only Linux reports it. Simulated disks and custom hosts may lack it.
   */
  whyVolatile?(path: string): Promise<string | undefined>
  /**
   * The size of the disk that holds a path, and how much of it an ordinary user can still fill.
   * Undefined if that is unknown. Custom hosts may lack it.
   */
  spaceOf?(
    path: string,
  ): Promise<{ readonly freeBytes: number; readonly totalBytes: number } | undefined>
  /**
   * Calls back after an entry of a folder has changed, with its name if the system tells it.
   * Folders inside need their own call. Systems can miss changes, as on network drives. Watching
   * does not keep the process alive.
   * @returns a function that ends the calls.
   */
  watch(folder: string, callback: (name: string | undefined) => void): () => void
}

/** An open file. Its calls run one after the other, in the order in which you make them. */
export interface DiskFile extends AsyncDisposable {
  /**
   * Fills a part of `buffer`. It reads fewer bytes only at the end of the file. Without `position`,
   * it continues after the last call.
   */
  read(
    buffer: Uint8Array,
    offset?: number,
    length?: number,
    position?: number | null,
  ): Promise<{ bytesRead: number; buffer: Uint8Array }>
  /** Writes all bytes, or rejects. A full disk may have taken a part of them. */
  write(text: string, position?: number | null): Promise<{ bytesWritten: number }>
  write(
    buffer: Uint8Array,
    offset?: number,
    length?: number,
    position?: number | null,
  ): Promise<{ bytesWritten: number }>
  /** Reads the rest of the file. */
  readFile(): Promise<Uint8Array>
  readFile(encoding: DiskEncoding): Promise<string>
  /** Like write() without a position. `flush: true` also syncs. */
  writeFile(
    data: DiskData,
    options?: Pick<DiskWriteOptions, 'flush' | 'encoding'> | 'utf8',
  ): Promise<void>
  /** The same as writeFile(), as in Node.js. Open the file with `a` to write at its end. */
  appendFile(
    data: DiskData,
    options?: Pick<DiskWriteOptions, 'flush' | 'encoding'> | 'utf8',
  ): Promise<void>
  /** Cuts the file, or extends it with zeros. Default: 0 bytes. */
  truncate(bytes?: number): Promise<void>
  chmod(mode: number): Promise<void>
  /** Custom hosts may lack it. */
  chown?(uid: number, gid: number): Promise<void>
  stat(): Promise<DiskStats>
  /**
   * Resolves when the content would survive a power cut. The name of a new file needs a sync of its
   * folder.
   */
  sync(): Promise<void>
  /** Like sync(), but the dates of the file may stay unsynced, which is faster. */
  datasync(): Promise<void>
  /** Closes the file after the earlier calls. It does not sync. */
  close(): Promise<void>
}

/** Bytes, or a text that is written as UTF-8. */
export type DiskData = Uint8Array | string

/** Asks for a text in place of bytes. */
export type DiskEncoding = 'utf8' | 'utf-8' | { readonly encoding: 'utf8' | 'utf-8' }

/**
 * `r` reads. `w` empties or creates a file. `a` writes at the end, and `c` anywhere; both keep the
 * content, or create the file. With `x`, the file must be new. With `+`, it can be both read and
 * written.
 */
export type DiskFlags = `${'r' | 'w' | 'wx' | 'a' | 'ax' | 'c'}${'' | '+'}`

/** How a file is opened. */
export interface DiskOpenOptions {
  /** The permissions of a new file, before the umask. Default: 0o666. */
  readonly mode?: number | undefined
  /**
   * Whether the last name of the path may be a symbolic link. If not, a link fails with `ELOOP`,
   * except on Windows. Default: true.
   */
  readonly followLink?: boolean | undefined
}

/** How a whole file is written. */
export interface DiskWriteOptions extends DiskOpenOptions {
  /** Whether the content is synced. Default: false. */
  readonly flush?: boolean | undefined
  readonly flag?: DiskFlags | undefined
  readonly encoding?: 'utf8' | 'utf-8' | undefined
}

/** What is at a path: a part of `Stats` of node:fs. */
export interface DiskStats {
  readonly size: number
  /** The permissions are `mode & 0o777`. */
  readonly mode: number
  /** When the content changed, in milliseconds since 1970. */
  readonly mtimeMs: number
  /** When the content or the permissions changed. */
  readonly ctimeMs: number
  readonly ino: number
  readonly nlink: number
  readonly uid: number
  readonly gid: number
  isFile(): boolean
  isDirectory(): boolean
  isSymbolicLink(): boolean
}

/** A part of node:path. A simulated disk has the paths of Linux on all systems. */
export interface DiskPaths {
  readonly sep: string
  join(...parts: string[]): string
  resolve(...parts: string[]): string
  dirname(path: string): string
  basename(path: string): string
  isAbsolute(path: string): boolean
}

/** A value that follows a function through its awaits and callbacks, like an AsyncLocalStorage. */
export interface AsyncStore<Value> {
  run<Result>(value: Value, act: () => Result): Result
  getStore(): Value | undefined
  disable(): void
}
