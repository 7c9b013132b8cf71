// The outputs of a node's log: its sessions with peers, a separate connection to each collector
// that is not Lyre, and the state folder.
// Spec: log.md 5, 7 and 8.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import { LOG_EVENTS, LOG_LEVELS, type LogLevel } from '../../../protocol/log/log.ts'
import { LogBatchSender, type PeerMessage } from '../../../protocol/log/log-batch-sender.ts'
import type { LogEntry, LogRun } from '../../../protocol/log/log-buffers.ts'
import type { Host } from '../../host/host.ts'
import type { PeerChange } from '../node-part.ts'
import type { Sharing } from '../run/stop-tasks.ts'
import type { Problems } from '../warnings/problems.ts'
import type { LogChannel } from './log-channel.ts'
import {
  type LogSenderDiagnostics,
  type LogSenderOptions,
  type LogTargetDiagnostics,
  PubSocketSender,
} from './pub-socket-sender.ts'
import type { LogFiles } from './saved-log.ts'
import { UnsentRecords } from './unsent-records.ts'

/** What the outlets need of their node. */
export interface OutletsNode {
  readonly exchange: LogChannel
  readonly problems: Problems
  /** Undefined without a state folder. */
  readonly file: LogFiles | undefined
  bootId(): string
  endpointOf(uuid: Uuid): string | undefined
  /** Undefined for a peer that no stop waits long for, such as a visitor. */
  recipientNameOf(uuid: Uuid): string | undefined
  /** Tells the node to reset its timer, because pollTimeout() may have moved earlier. */
  rearmTimer(): void
  /** Writes all that is queued for peers now, because the process may end. */
  write(): void
  /** `isFlushed` may have changed. */
  settle(): void
}

/**
 * How long a new node waits for collectors to answer: MET_MS once it has met one, else SOUGHT_MS,
 * which allows for a lost beacon.
 */
const MET_MS = 300
const SOUGHT_MS = 1_500
/** A collector that is a peer, and has no connection after this time, is a problem. */
const UNREACHED_MS = 15_000
const CUT_TEXT = 'the last run ended without a stop, as after a power cut or a kill'

/** The outputs of one node's log. Created when its level is first above `off`. */
export class LogOutputs {
  readonly sender: PubSocketSender
  readonly #host: Host
  readonly #node: OutletsNode
  readonly #batchSender: LogBatchSender
  readonly #unsentRecords: UnsentRecords | undefined
  #level: LogLevel | 'off'
  /** Undefined unless the node is started. */
  #startedAt: number | undefined
  #isServing = false
  #isFinishing = false
  #isDeferred = false
  /** Whether a next run of the same length could not deliver the records either (log.md 8.5). */
  #isTooShort = false

  constructor(host: Host, options: LogSenderOptions, node: OutletsNode) {
    this.#host = host
    this.#node = node
    this.#level = options.level
    this.sender = new PubSocketSender(host, options, node)
    const own = this.sender.run
    const batchSender = new LogBatchSender(own)
    this.#batchSender = batchSender
    this.#unsentRecords =
      node.file &&
      new UnsentRecords(node.file, {
        own,
        batchSender,
        clock: host.clock,
        instant: () => this.sender.clock.read(),
        bootId: () => node.bootId(),
        isRunning: () => this.#startedAt !== undefined && !this.#isOff,
        handleCut: (run) => this.#logCut(run),
        rearmTimer: () => node.rearmTimer(),
      })
  }

  /** Whether stop() need not wait any longer. */
  get isFlushed(): boolean {
    const batchSender = this.#batchSender
    const isDone =
      batchSender.isDone && (this.#unsentRecords === undefined || !batchSender.isSaving)
    return this.#isOff || (isDone && this.#host.clock.now() >= this.#discoveryEndAt)
  }

  /**
   * Whether it is safe to log more without evicting unsent records. Always false with a collector
   * at its own port, which sends no acks.
   */
  get isSent(): boolean {
    const isSent = this.#batchSender.isSent && this.#host.clock.now() >= this.#discoveryEndAt
    return !this.sender.hasCollector && (this.#isOff || isSent)
  }

  /** Whether the node has searched long enough to know that no collector runs. */
  get lacksCollector(): boolean {
    const hasSearched = this.#host.clock.now() >= (this.#startedAt ?? NEVER) + SOUGHT_MS
    return hasSearched && this.#batchSender.readerCount === 0
  }

  /** See `LogBatchSender.hasUnseen()`. */
  hasUnsent({ isFlushed }: { readonly isFlushed: boolean }): boolean {
    if (this.#isOff || this.sender.hasCollector) return false
    const isServed = isFlushed && this.#startedAt !== undefined
    return this.#batchSender.hasUnseen(isServed ? this.#host.clock.now() : undefined)
  }

  setLevel(level: LogLevel | 'off'): void {
    if (level === 'off') this.flush()
    this.#level = level
    this.sender.setLevel(level)
    this.#send()
  }

  start(endpoint: string): void {
    this.#startedAt = this.#host.clock.now()
    this.sender.start(endpoint)
    this.#unsentRecords?.restore()
    if (!this.#isServing) this.#serve()
    this.#sendSoon()
  }

  log(entry: LogEntry): void {
    this.sender.log(entry)
    const { level, event } = entry
    const isError = level === LOG_LEVELS.error
    const isWarning = level === LOG_LEVELS.warning && event === LOG_EVENTS.text
    if (isError) this.rush()
    this.#unsentRecords?.handleChange(isError ? 'error' : isWarning ? 'warning' : 'routine')
    this.#sendSoon()
  }

  /** Something has happened to a peer that runs a collector. */
  handleCollector({ type, peer }: PeerChange): void {
    if (type === 'enter') this.#batchSender.expect(peer.uuid)
    else if (type === 'exit') this.#batchSender.handleExit(peer.uuid)
  }

  handleTimeout(now: number): void {
    this.sender.handleTimeout(now)
    if (this.#startedAt === undefined) return
    if (now >= this.#batchSender.pollTimeout() || this.#isFinishing) this.#send()
  }

  pollTimeout(): number {
    if (this.#startedAt === undefined) return NEVER
    const discoveryEndAt =
      this.#isFinishing && this.#discoveryEndAt > this.#host.clock.now()
        ? this.#discoveryEndAt
        : NEVER
    return Math.min(
      this.sender.pollTimeout(),
      this.#isOff ? NEVER : this.#batchSender.pollTimeout(),
      discoveryEndAt,
    )
  }

  /**
   * Raises a problem for each collector that listens on its own port and gets no records from this
   * node.
   */
  check(): void {
    const { problems } = this.#node
    const unreached = this.sender.unreached()
    problems.keep(this, 'log-unsent', [...unreached.keys()])
    for (const [subject, why] of unreached) {
      const text = `the collector at ${subject} gets no logs of this node: ${why}`
      problems.raise(this, 'log-unsent', text, {
        subject,
        severity: 'warning',
        afterMs: UNREACHED_MS,
      })
    }
  }

  /** See `UnsentRecords.takeEarlyEnd()`. */
  takeEarlyEnd(): boolean {
    return !this.#isOff && this.#unsentRecords?.takeEarlyEnd() === true
  }

  /** See `UnsentRecords.waitingRunCount`. */
  get waitingRunCount(): number {
    return this.#unsentRecords?.waitingRunCount ?? 0
  }

  /** The program's records need a collector that saves them, unless the state folder keeps them. */
  share(): Sharing[] {
    if (this.#isOff) return []
    const watches = [this.#batchSender.watchBacklogs()]
    if (this.#unsentRecords === undefined) watches.push(this.#batchSender.watchTexts())
    const collectors = (): Uuid[] => watches.flatMap((watch) => watch())
    if (collectors().length === 0) return []
    this.finish()
    return [
      { awaited: () => collectors().flatMap((uuid) => this.#node.recipientNameOf(uuid) ?? []) },
    ]
  }

  /** The node is about to stop, and waits for `isFlushed`. */
  finish(): void {
    this.#isFinishing = true
    this.#batchSender.setStopping(true)
    this.#send()
  }

  /** Sends the new records now, because the process may end before its next turn. */
  rush(): void {
    if (this.#startedAt === undefined || this.#isOff) return
    const messages = this.#batchSender.rush(this.sender.clock.read())
    this.#post(messages)
    if (messages.length > 0) this.#node.write()
  }

  /** Sends the latest records, because there is no time to wait for collectors. */
  flush(): void {
    if (this.#startedAt === undefined || this.#isOff) return
    // A stop has searched for collectors, while a crash may have come before the first chance.
    this.#isTooShort = !this.#batchSender.isSaving && !this.#isFinishing
    this.#post(this.#batchSender.flush(this.sender.clock.read()))
  }

  /**
   * Saves undelivered records.
   * @returns whether the important ones are now in the state folder or at a collector that saves
   *   them.
   */
  save(): boolean {
    if (this.#isOff && !this.#unsentRecords?.isOpen) return true
    const how = { isTooShort: this.#isTooShort }
    return this.#unsentRecords?.end(this.sender.clock.read(), how) ?? false
  }

  async stop(lingerMs: number): Promise<void> {
    this.#startedAt = undefined
    this.#isFinishing = false
    this.#batchSender.setStopping(false)
    this.#node.problems.clear(this)
    await this.sender.stop(lingerMs)
  }

  diagnostics(): LogSenderDiagnostics {
    const all = this.sender.diagnostics()
    const readers =
      this.#isOff || this.#startedAt === undefined ? [] : this.#batchSender.diagnostics()
    const peers = readers.map(({ uuid, sent, dropped }): LogTargetDiagnostics => {
      const endpoint = this.#node.endpointOf(uuid) ?? ''
      return { endpoint, state: 'connected', lastError: null, sent, dropped }
    })
    return { ...all, collectors: [...peers, ...all.collectors] }
  }

  get #isOff(): boolean {
    return this.#level === 'off'
  }

  /**
   * Until when a newly started node waits for collectors to appear. It waits only if it has errors
   * or application records.
   */
  get #discoveryEndAt(): number {
    const hasImportant = this.#batchSender.runs.some(({ levelBuffers }) =>
      [...levelBuffers].some(([level, { lastText }]) => lastText > 0 || level === LOG_LEVELS.error),
    )
    if (this.#startedAt === undefined || !hasImportant) return -NEVER
    const hasMet = this.#batchSender.readerCount > 0 || this.sender.hasCollector
    return this.#startedAt + (hasMet ? MET_MS : SOUGHT_MS)
  }

  #logCut({ node }: LogRun): void {
    this.log({
      level: this.#level === 'error' ? LOG_LEVELS.error : LOG_LEVELS.warning,
      event: LOG_EVENTS.warning,
      text: CUT_TEXT,
      fields: { cutRun: node },
    })
  }

  #serve(): void {
    this.#isServing = true
    this.#node.exchange.serve({
      handleSubscription: (uuid, subscription) => {
        this.#batchSender.handleSubscription(uuid, subscription, this.sender.clock.read())
        this.#unsentRecords?.handleChange('routine')
        this.#send()
      },
      handleExit: (uuid) => this.#batchSender.handleExit(uuid),
    })
  }

  #sendSoon(): void {
    if (this.#isDeferred || this.#startedAt === undefined) return
    this.#isDeferred = true
    this.#host.clock.defer(() => {
      this.#isDeferred = false
      this.#send()
    })
  }

  #send(): void {
    if (this.#startedAt === undefined) return
    if (!this.#isOff) this.#post(this.#batchSender.poll(this.sender.clock.read()))
    this.#node.rearmTimer()
    if (this.#isFinishing) this.#node.settle()
  }

  #post(messages: readonly PeerMessage[]): void {
    for (const outgoing of messages) this.#node.exchange.send(outgoing.uuid, outgoing.message)
  }
}
