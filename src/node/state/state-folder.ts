// The state folder of a node: its identity, the number of its starts and, with the option
// `remember`, its last peers. A damaged file is replaced and reported in diagnostics(). A folder
// that cannot be written is a problem, and is tried again. Only a wrong path, or a folder of a
// running node, is an error.

import { isUuid, type Uuid } from '../../../protocol/base/bytes.ts'
import { parseEndpoint } from '../../../protocol/base/endpoints.ts'
import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import type { Seed } from '../../../protocol/discovery/seeds.ts'
import type { SavedRuns } from '../../../protocol/log/saved-log-format.ts'
import { readProblem } from '../../../protocol/status/status.ts'
import { ID_HEADER, INCARNATION_HEADER } from '../../../protocol/zre/zre.ts'
import type { Stamp } from '../../base/node-clock.ts'
import { createWarning } from '../../base/warn.ts'
import { UsageError } from '../../errors.ts'
import type { Folder, Storage } from '../../host/host.ts'
import type { RememberedPeer, StateDiagnostics } from '../diagnostics/diagnostics.ts'
import { ofState } from '../diagnostics/findings.ts'
import type { SavedExpected } from '../health/expected-peers.ts'
import type { Expected } from '../health/missing-peers.ts'
import type { NodePart, PeerChange } from '../node-part.ts'
import { STARTS_FILE } from '../security/sealed-mark.ts'
import type { SavedLosses } from '../status/status.ts'
import type { Loss, Problems } from '../warnings/problems.ts'
import type { WarningEvent } from '../warnings/warning-event.ts'

const IDENTITY = 'lyre-identity.json'
const PEERS = 'lyre-peers.json'
const FORMER_KEY = 'lyre-former-key.json'
const LOSSES = 'lyre-losses.json'
const EXPECTED = 'lyre-expected.json'
const LOCK_TOPIC = 'lock'
/** Other users must not read the maps and feeds. `lyre install` gives the same mode. */
const FOLDER_MODE = 0o750
const PEERS_MAX = 64
/**
 * The delay before the remembered peers are saved, so that one write covers the many peers that
 * often enter at once.
 */
const WRITE_AFTER_MS = 5_000
const RETRY_MS = 30_000
const PROBLEMS_MAX = 16
/**
 * Error codes that mean that the path is right, but the disk is read-only, full or worn out, or
 * another user owns the folder.
 */
const REFUSALS: readonly unknown[] = [
  'EROFS',
  'ENOSPC',
  'EDQUOT',
  'EFBIG',
  'EIO',
  'EACCES',
  'EPERM',
]

/** The state folder of one node. */
export class StateFolder implements NodePart<{ readonly identity: StateDiagnostics }> {
  readonly id: string
  /** The uuid of the first node that used this folder. Nodes with `keepUuid` reuse it. */
  readonly uuid: Uuid
  /**
   * With `keepUuid`, the epoch of the log: the current time, but always above the last epoch,
   * because the clock may repeat after a boot.
   */
  readonly epoch: number | undefined
  readonly #path: string
  readonly #isSealed: boolean
  readonly #folder: Folder
  readonly #storage: Storage
  readonly #problems: string[] = []
  /**
   * Keyed by stable id or endpoint, with the most recently seen peer last. Undefined without
   * `remember`.
   */
  readonly #peers: RecentMap<string, RememberedPeer> | undefined
  #incarnation: number
  /** The start count that is saved in the folder. */
  #savedCount: number
  #nodeProblems: Problems | undefined
  #warn: ((warning: WarningEvent) => void) | undefined
  /** The first write failure since the last recovery. It becomes null once it has been reported. */
  #failure: string | null | undefined
  #hasWarned = false
  /** Why the lock may not hold, as last reported. */
  #lockFailure: string | undefined
  /** The texts of the files that could not be written, by their names. */
  readonly #unwritten = new Map<string, string>()
  /** Pending background writes, by file name. */
  readonly #pending = new Map<string, { readonly text: string; hasBegun: boolean }>()
  #isStarted = false
  #checkAt = NEVER
  #retryAt = NEVER
  /** Why the identity could not be saved, if so. It then exists only in memory. */
  #unsaved: string | undefined
  #release: (() => void) | undefined
  #writeAt = NEVER

  /**
   * Reads the folder, and creates the identity if there is none.
   * @param options `fresh`: the id and the uuid for a new identity.
   * @throws UsageError if the folder cannot be used.
   */
  constructor(
    storage: Storage,
    options: {
      readonly path: string
      readonly remember: boolean
      readonly keepUuid?: boolean
      readonly isSealed?: boolean
      readonly fresh: { readonly id: string; readonly uuid: Uuid }
    },
  ) {
    this.#storage = storage
    this.#path = options.path
    this.#isSealed = options.isSealed === true
    this.#folder = storage.folder(options.path, FOLDER_MODE)

    const { id, uuid } = this.#findIdentity(options.fresh)
    this.id = id
    this.uuid = uuid

    this.#savedCount = this.#readOptional(STARTS_FILE, asCount) ?? 0
    this.#incarnation = this.#savedCount
    if (options.keepUuid)
      this.epoch = Math.max(
        Math.floor(storage.date()),
        (this.#readOptional(STARTS_FILE, asEpoch) ?? -1) + 1,
      )

    if (options.remember) {
      const peers = this.#readOptional(PEERS, asPeers) ?? []
      this.#peers = new RecentMap(PEERS_MAX)
      for (const peer of peers) this.#peers.set(keyOf(peer), peer)
    }
  }

  get headers(): Readonly<Record<string, string>> {
    return { [ID_HEADER]: this.id, [INCARNATION_HEADER]: String(this.#incarnation) }
  }

  /** Where the disk of the host has the folder. */
  get diskPath(): string {
    return this.#folder.path ?? this.#path
  }

  /** The endpoints of the last peers, the latest first. */
  get seeds(): Seed[] {
    const peers = [...(this.#peers?.values() ?? [])].reverse()
    return peers.map(({ endpoint }) => ({ endpoint, remembered: true }))
  }

  /** Sets where the warning and the problem `state-unwritten` are reported. */
  reportTo(warn: (warning: WarningEvent) => void, nodeProblems: Problems): void {
    this.#warn = warn
    this.#nodeProblems = nodeProblems
  }

  /** The problems about lost data that an earlier start has saved. */
  get losses(): SavedLosses | undefined {
    const saved = this.#readOptional(LOSSES, asLosses)
    return saved?.losses.length ? saved : undefined
  }

  saveLosses(saved: SavedLosses): void {
    this.#saveSoon(LOSSES, fileOf('losses', saved))
  }

  /** The peers that this node expected in an earlier run. */
  get expected(): SavedExpected | undefined {
    return this.#readOptional(EXPECTED, asExpected)
  }

  saveExpected(saved: SavedExpected): void {
    this.#saveSoon(EXPECTED, fileOf('expected', saved))
  }

  /** See `LogFiles`. */
  readLog<Content>(as: (saved: SavedRuns) => Content, index?: number): Content | undefined {
    return this.#readOptional(logFileOf(index), (content) =>
      Object(content).lyre === 'log' ? as(content as SavedRuns) : undefined,
    )
  }

  hasLog(index: number): boolean {
    try {
      return this.#folder.writtenAt(logFileOf(index)) !== undefined
    } catch (error) {
      this.#noteError((error as Error).message)
      return false
    }
  }

  saveLog(saved: SavedRuns, { canWait }: { readonly canWait: boolean }, index?: number): boolean {
    // Indented fields could make the file too large to read.
    const text = `${JSON.stringify({ lyre: 'log', ...saved })}\n`
    if (canWait) this.#saveSoon(logFileOf(index), text)
    return canWait || this.#save(logFileOf(index), text)
  }

  /**
   * Calls `use` while holding the lock on the folder, also if this node is not started. Does
   * nothing if another node holds it.
   */
  borrow(use: () => void): void {
    let release = (): void => {}
    try {
      if (!this.#isStarted) release = this.#folder.claim()
      use()
    } catch (error) {
      if (!(error instanceof UsageError)) throw error
    } finally {
      release()
    }
  }

  /** The public key of the last replaced network key whose grace period has ended on this node. */
  get endedKey(): string | undefined {
    return this.#readOptional(FORMER_KEY, asPublicKey)
  }

  /** Remembers the end of a former network key, for nodes that cannot change their key file. */
  endKey(publicKey: string): void {
    this.#save(FORMER_KEY, fileOf('former-key', { publicKey }))
  }

  /**
   * Claims the folder, counts the start, and notes whether it is sealed.
   * @throws UsageError if another node uses the folder.
   */
  prepare(): void {
    this.#failure ??= this.#unsaved
    try {
      this.#release = this.#folder.claim()
    } catch (error) {
      if (isTaken(error)) throw error
      this.#fail(error)
    }
    this.#isStarted = true
    this.#checkAt = -NEVER
    // Reread the count, because another node may have used the folder meanwhile. Count only saved
    // starts, or the next process would seem to be older than this one (harmony.md 9.1).
    const count = Math.max(this.#readOptional(STARTS_FILE, asCount) ?? 0, this.#savedCount) + 1
    this.#incarnation = count
    const starts = { count, epoch: this.epoch, ...(this.#isSealed && { isSealed: true }) }
    if (this.#save(STARTS_FILE, fileOf('starts', starts))) this.#savedCount = count
  }

  /**
   * Retries the lock if a started node could not take it.
   * @throws UsageError if another node holds it now, or the folder was moved away.
   */
  checkOwner(): void {
    try {
      if (this.#isStarted) this.#release ??= this.#folder.claim()
      this.#folder.renew?.()
    } catch (error) {
      if (isTaken(error)) throw error
    }
  }

  /** Writes what has changed, and releases the folder. */
  stop(): void {
    this.#write()
    for (const [name, { text }] of this.#pending) this.#save(name, text)
    this.#isStarted = false
    this.#checkAt = NEVER
    this.#recover()
    this.#hasWarned = false
    this.#lockFailure = undefined
    const release = this.#release
    this.#release = undefined
    try {
      release?.()
    } catch (error) {
      this.#noteError((error as Error).message)
    }
  }

  /** Remembers where a peer was when it entered or exited. */
  handlePeer({ type, peer: { endpoint, name, headers } }: PeerChange, now: number): void {
    if (this.#peers === undefined || (type !== 'enter' && type !== 'exit')) return
    const id = headers[ID_HEADER] ?? ''
    const peer = { endpoint, name, id: isUuid(id) ? id : '', seenAt: this.#storage.date() }
    this.#peers.set(keyOf(peer), peer)
    if (this.#writeAt === NEVER) this.#writeAt = now + WRITE_AFTER_MS
  }

  handleTimeout(now: number): void {
    if (now >= this.#writeAt) this.#write()
    if (now >= this.#retryAt) this.#retry(now)
    if (now >= this.#checkAt) this.#check(now)
    this.#beginPending()
  }

  pollTimeout(): number {
    const isDue = this.#failure || (this.#pending.size > 0 && this.#unbegun().length > 0)
    return isDue ? 0 : Math.min(this.#writeAt, this.#retryAt)
  }

  /** Raises `state-unwritten` after a failed write. The warning is emitted only once per start. */
  report(now: number): void {
    if (!this.#failure) return
    const identity = this.#unsaved ? 'an identity that is not saved' : 'the identity that it has'
    const text = `${this.#failure}; the node continues with ${identity}`
    const causes = [ofState(this.#path, this.#failure)]
    this.#failure = null
    this.#retryAt = now + RETRY_MS
    this.#nodeProblems?.raise(this, 'state-unwritten', `${text}: ${causes[0]?.remedy}`)
    if (this.#hasWarned) return
    this.#hasWarned = true
    this.#warn?.(createWarning('state-unwritten', text, causes))
  }

  diagnostics(): { readonly identity: StateDiagnostics } {
    const identity = {
      folder: this.#path,
      id: this.id,
      incarnation: this.#incarnation,
      remembered: this.#peers === undefined ? null : [...this.#peers.values()].reverse(),
      problems: [...this.#problems],
    }
    return { identity }
  }

  #findIdentity(fresh: { readonly id: string; readonly uuid: Uuid }): typeof fresh {
    try {
      return this.#read(IDENTITY, asIdentity) ?? this.#createIdentity(fresh)
    } catch (error) {
      const { message, cause } = error as Error
      if (!REFUSALS.includes(Object(cause).code)) throw error
      this.#unsaved = message
      this.#noteError(message)
      return fresh
    }
  }

  /**
   * Two nodes may start with a new folder at the same time: the second one takes the identity of
   * the first.
   */
  #createIdentity(fresh: { readonly id: string; readonly uuid: Uuid }): typeof fresh {
    const release = this.#folder.claim()
    try {
      const text = this.#folder.read(IDENTITY)
      const other = text === undefined ? undefined : parse(text, asIdentity)
      if (other !== undefined) return other
      this.#folder.write(IDENTITY, fileOf('identity', fresh))
      return fresh
    } finally {
      release()
    }
  }

  #read<Content>(name: string, as: (content: unknown) => Content | undefined): Content | undefined {
    const text = this.#folder.read(name)
    if (text === undefined) return undefined
    const content = parse(text, as)
    if (content === undefined) this.#noteError(`${name} is damaged and is replaced by a new one`)
    return content
  }

  /** Reads a file without which the node can run. */
  #readOptional<Content>(
    name: string,
    as: (content: unknown) => Content | undefined,
  ): Content | undefined {
    try {
      return this.#read(name, as)
    } catch (error) {
      this.#noteError((error as Error).message)
      return undefined
    }
  }

  #write(): void {
    if (this.#writeAt === NEVER) return
    this.#writeAt = NEVER
    this.#saveSoon(PEERS, fileOf('peers', { peers: [...(this.#peers?.values() ?? [])] }))
  }

  /**
   * Writes in the background if possible, because one fsync can block for longer than a leader's
   * lease or the timeouts of peers.
   */
  #saveSoon(name: string, text: string): void {
    const canWait = this.#release !== undefined && this.#folder.writeSoon !== undefined
    this.#unwritten.delete(name)
    if (canWait) this.#pending.set(name, { text, hasBegun: false })
    else this.#save(name, text)
  }

  #unbegun(): [string, { readonly text: string; hasBegun: boolean }][] {
    return [...this.#pending].filter(([, { hasBegun }]) => !hasBegun)
  }

  #beginPending(): void {
    if (this.#pending.size === 0) return
    for (const [name, write] of this.#unbegun()) {
      write.hasBegun = true
      const isLatest = () => this.#pending.get(name) === write && this.#pending.delete(name)
      this.#folder.writeSoon?.(name, write.text).then(isLatest, (error: unknown) => {
        if (!isLatest()) return
        this.#unwritten.set(name, write.text)
        this.#fail(error)
      })
    }
  }

  /** Polls the folder, because no event reports that it was moved away. */
  #check(now: number): void {
    this.#checkAt = now + RETRY_MS
    if (this.#unsaved !== undefined) return
    try {
      if (this.#folder.read(IDENTITY)?.includes(this.id)) {
        this.#nodeProblems?.clear(this, 'state-unwritten', IDENTITY)
        this.#checkLock()
        return
      }
    } catch {
      // Ignore read errors: if the disk is failing, the next write reports it.
      return
    }
    const text = `${this.#path} has lost the identity of this node, so it was moved or emptied: stop the node and put the folder back, or restart it with a new identity`
    this.#nodeProblems?.raise(this, 'state-unwritten', text, { topic: IDENTITY })
  }

  /**
   * Renews the lock, because a cleanup job or a restored backup may remove it while the node writes
   * nothing for months.
   */
  #checkLock(): void {
    const before = this.#lockFailure
    try {
      this.#lockFailure = this.#folder.renew?.()
    } catch (error) {
      this.#lockFailure = (error as Error).message
    }
    const text = this.#lockFailure
    if (text === undefined) this.#nodeProblems?.clear(this, 'state-unwritten', LOCK_TOPIC)
    else {
      this.#nodeProblems?.raise(this, 'state-unwritten', text, { topic: LOCK_TOPIC })
      if (text !== before) this.#warn?.(createWarning('state-unwritten', text))
    }
  }

  /** @returns whether the file was written. */
  #save(name: string, text: string): boolean {
    this.#pending.delete(name)
    try {
      this.checkOwner()
      this.#folder.write(name, text)
      this.#unwritten.delete(name)
      return true
    } catch (error) {
      this.#unwritten.set(name, text)
      this.#fail(error)
      return false
    }
  }

  /** Retries all failed writes, but does not overwrite what another node has written meanwhile. */
  #retry(now: number): void {
    this.#retryAt = now + RETRY_MS
    try {
      this.#release ??= this.#folder.claim()
      if (this.#unsaved !== undefined) {
        if (this.#folder.read(IDENTITY) !== undefined) return
        this.#folder.write(IDENTITY, fileOf('identity', { id: this.id, uuid: this.uuid }))
        this.#unsaved = undefined
      }
      if ((this.#read(STARTS_FILE, asCount) ?? 0) >= this.#incarnation)
        this.#unwritten.delete(STARTS_FILE)
    } catch (error) {
      // Report the failure again, because its cause has changed.
      if (isTaken(error)) this.#failure = undefined
      this.#fail(error)
      return
    }
    if ([...this.#unwritten].every(([name, text]) => this.#save(name, text))) this.#recover()
  }

  /** Clears the write failure and its problem, and stops retrying. */
  #recover(): void {
    this.#failure = undefined
    this.#retryAt = NEVER
    this.#nodeProblems?.clear(this)
  }

  #fail(error: unknown): void {
    const { message } = error as Error
    this.#noteError(message)
    if (this.#failure === undefined) this.#failure = message
  }

  #noteError(problem: string): void {
    if (this.#problems.includes(problem) || this.#problems.length >= PROBLEMS_MAX) return
    this.#problems.push(problem)
  }
}

function keyOf({ id, endpoint }: RememberedPeer): string {
  return id === '' ? endpoint : id
}

/** The main file of the log, or a file of its backlog. */
function logFileOf(index: number | undefined): string {
  return index === undefined ? 'lyre-log.json' : `lyre-log-${index + 1}.json`
}

function fileOf(lyre: string, content: object): string {
  return `${JSON.stringify({ lyre, ...content }, undefined, 2)}\n`
}

function parse<Content>(
  text: string,
  as: (content: unknown) => Content | undefined,
): Content | undefined {
  try {
    return as(JSON.parse(text))
  } catch {
    return undefined
  }
}

function asIdentity(content: unknown): { readonly id: string; readonly uuid: Uuid } | undefined {
  const { lyre, id, uuid } = content as Record<string, unknown>
  if (lyre !== 'identity' || typeof id !== 'string' || typeof uuid !== 'string') return undefined
  return isUuid(id) && isUuid(uuid) ? { id, uuid } : undefined
}

/** Whether an error of claim() says that another node has the folder. */
function isTaken(error: unknown): boolean {
  return error instanceof UsageError && error.cause === undefined
}

function asEpoch(content: unknown): number {
  const { epoch } = Object(content) as Record<string, unknown>
  return Number.isSafeInteger(epoch) && Number(epoch) < Number.MAX_SAFE_INTEGER ? Number(epoch) : -1
}

function asCount(content: unknown): number | undefined {
  const { lyre, count } = content as Record<string, unknown>
  return lyre === 'starts' && Number.isSafeInteger(count) ? Math.max(0, Number(count)) : undefined
}

function asPublicKey(content: unknown): string | undefined {
  const { lyre, publicKey } = content as Record<string, unknown>
  return lyre === 'former-key' && typeof publicKey === 'string' ? publicKey : undefined
}

function asLosses(content: unknown): SavedLosses | undefined {
  const { lyre, losses } = content as Record<string, unknown>
  const stamp = asStamp(content)
  if (lyre !== 'losses' || stamp === undefined || !Array.isArray(losses)) return undefined
  const read = (loss: Loss): Loss[] => {
    const problem = readProblem(loss)
    return typeof problem?.count === 'number' ? [{ ...problem, topic: String(loss.topic) }] : []
  }
  return { ...stamp, losses: losses.flatMap(read) }
}

function asExpected(content: unknown): SavedExpected | undefined {
  const { lyre, nodes } = content as Record<string, unknown>
  const stamp = asStamp(content)
  if (lyre !== 'expected' || stamp === undefined || !Array.isArray(nodes)) return undefined
  const isNode = ({ name, id, missingMs }: Expected) =>
    typeof name === 'string' && typeof id === 'string' && Number.isFinite(missingMs ?? 0)
  return nodes.every(isNode) ? { ...stamp, nodes } : undefined
}

function asStamp(content: unknown): Stamp | undefined {
  const { bootId, uptimeMs } = content as Record<string, unknown>
  const isStamp = typeof bootId === 'string' && typeof uptimeMs === 'number'
  return isStamp ? { bootId, uptimeMs } : undefined
}

function asPeers(content: unknown): RememberedPeer[] | undefined {
  const { lyre, peers } = content as Record<string, unknown>
  if (lyre !== 'peers' || !Array.isArray(peers)) return undefined
  return peers.every(isRemembered) ? peers.slice(-PEERS_MAX) : undefined
}

function isRemembered(peer: unknown): peer is RememberedPeer {
  const { endpoint, name, id, seenAt } = peer as Record<string, unknown>
  const isPlace = typeof endpoint === 'string' && parseEndpoint(endpoint) !== undefined
  return isPlace && typeof name === 'string' && typeof id === 'string' && Number.isFinite(seenAt)
}
