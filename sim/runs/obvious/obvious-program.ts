// One small program with default options, on one node. It tells the ledger what it does and gets.

import { NO_BYTES, type Uuid } from '../../../protocol/base/bytes.ts'
import { LogWatch } from '../../../src/node/collector/log-watch.ts'
import type { EventStream } from '../../../src/node/events/event-stream.ts'
import { type ReceivedMessage, text } from '../../../src/node/events/events.ts'
import type { Lyre } from '../../../src/node/lyre.ts'
import { SIGNAL_STEPS } from '../../../src/node/node-internals.ts'
import type { ProgramAccount, ProgramLedger, Sent } from '../../checker/program-ledger.ts'
import type { Simulation } from '../../simulation.ts'
import { type Burst, GROUPS, type Habits } from './habits.ts'
import { followState } from './late-view.ts'
import { serveCounter, useCounter } from './obvious-calls.ts'

/** A process that waits checks this often whether it may go on. */
const POLL_MS = 100
/** After a signal, a process ends this long after its stop. */
const EXIT_MS = 2_000
/** After a long block, a node has met its peers again within this time. */
const REUNION_MS = 15_000

/** What a program shares with the others of its run. */
export interface Surroundings {
  readonly simulation: Simulation
  readonly ledger: ProgramLedger
  /** False during a calm, in which programs only read. */
  isActing(): boolean
}

export class ObviousProgram {
  readonly #lyre: Lyre
  readonly #habits: Habits
  readonly #around: Surroundings
  readonly #account: ProgramAccount
  readonly #call: ((isBesideSleep: boolean) => Promise<void>) | undefined
  #isListening = false
  /** Undefined from the event `stop` on, although the loop may still handle waiting messages. */
  #stream: EventStream | undefined
  #hasLooked = false

  /** Runs the lines before `await lyre.start()`. */
  constructor(lyre: Lyre, habits: Habits, around: Surroundings) {
    this.#lyre = lyre
    this.#habits = habits
    this.#around = around
    this.#account = around.ledger.open(around.simulation.node(lyre))

    const { lostCounts } = this.#account
    lyre.on('exit', ({ peer: { uuid }, lost }) => {
      lostCounts.set(uuid, lost + (lostCounts.get(uuid) ?? 0))
    })
    lyre.on('warning', ({ code }) => {
      this.#account.isWarned ||= code === 'work-unsent'
    })
    if (habits.hookMs !== undefined) this.#addHook(habits.hookMs)
    if (habits.log === 'writer') lyre.logLevel = 'info'

    const { calls } = habits
    const { simulated } = this.#account
    if (calls === 'serves') serveCounter(lyre, simulated, around.ledger.calls)
    else if (calls) this.#call = useCounter(lyre, simulated, around.ledger.calls, calls.timeoutMs)
    if (habits.setUp === 'after') return

    this.#setUp()
    this.#account.isKnownReader = this.#stream !== undefined || lyre.listenerCount('value') > 0
  }

  /**
   * Runs the lines after `await lyre.start()`, also when a fault has restarted the node.
   * @returns whether the program has come to its `await lyre.stop()`.
   */
  async run(): Promise<boolean> {
    const { bursts, calls, lookMs, restMs, end } = this.#habits
    this.#account.owedCount = 0
    this.#setUp()
    if (this.#habits.log === 'viewer') this.#viewLogs()
    this.#account.readyAt = this.#around.simulation.now
    if (lookMs !== undefined) void this.#sleep(lookMs).then(() => this.#look())
    if (typeof calls === 'object') void this.#callOften(calls.pauseMs)

    for (const [index, burst] of bursts.entries()) {
      if (burst.pauseMs > 0) await this.#sleep(burst.pauseMs)
      if (!this.isActing) return false
      await this.#send(burst, index === 0)
    }
    if (end === 'signal') await this.#awaitBusyMoment(restMs)
    else if (restMs > 0) await this.#sleep(restMs)
    if (this.isActing) this.#around.ledger.checkStandstill(this.#account)
    this.#setValue()
    return this.isActing
  }

  /**
   * Sends in the turn in which the process begins to block or to sleep.
   * @returns what the program does right afterwards.
   */
  beforePause(isLong: boolean): () => void {
    if (this.#habits.calls === undefined) return () => {}
    const { ledger, simulation } = this.#around
    const sentAt = simulation.now
    this.#setValue()
    void this.#call?.(isLong)
    void this.#shout(0, NO_BYTES)
    const sent = this.#account.sent.at(-1) as Sent

    return () => {
      if (!this.isActing) return
      this.#setValue()
      void this.#call?.(isLong)
      if (!isLong) return
      void this.#sleep(REUNION_MS).then(() => {
        if (this.isActing) ledger.checkMessageBeforeBlock(this.#account, sent, sentAt)
      })
    }
  }

  async #callOften(pauseMs: number): Promise<void> {
    while (this.isActing) {
      void this.#call?.(false)
      await this.#sleep(pauseMs)
    }
  }

  /** Runs the stop that follows run(). */
  async end(): Promise<void> {
    const lyre = this.#lyre
    const { end, log } = this.#habits
    const { simulation, ledger } = this.#around
    let eventAt = simulation.now
    lyre.once('stop', () => {
      eventAt = simulation.now
    })

    if (log === 'writer') lyre.log('info', 'the work is done')
    await (end === 'stop' ? lyre.stop() : this.#stopAtSignal())
    if (log === 'writer') ledger.checkBriefStop(this.#account, eventAt)
  }

  async #stopAtSignal(): Promise<void> {
    const { handlerMs } = this.#habits
    const { simulation, ledger } = this.#around
    const stream = this.#stream
    ledger.handleSignal(this.#account)
    ledger.values.excuse(this.#account.simulated)

    SIGNAL_STEPS.noteSignal(this.#lyre)
    const cleanup = handlerMs === undefined ? undefined : this.#handleSignal(handlerMs)
    await SIGNAL_STEPS.stopAfterSignal(this.#lyre, cleanup)
    void simulation.sleep(EXIT_MS).then(() => stream?.return())
  }

  /** The program's own handler of the signal has a last message. */
  async #handleSignal(handlerMs: number): Promise<void> {
    await this.#sleep(handlerMs)
    if (this.#lyre.state === 'stopping') await this.#shout(0, NO_BYTES)
  }

  /** The hook writes to a file, which the program closes at the event `stop`. */
  #addHook(hookMs: number): void {
    let isDue = true
    this.#lyre.beforeStop(async ({ timeoutMs }) => {
      // A fault may stop the node without any time.
      isDue = hookMs < timeoutMs
      if (hookMs > 0 && isDue) await this.#sleep(hookMs)
      isDue = false
    })
    this.#lyre.on('stop', () => {
      if (isDue) this.#around.ledger.handleLateHook(this.#account)
      isDue = true
    })
  }

  #viewLogs(): void {
    const watch = new LogWatch(this.#lyre, 'info')
    const remove = this.#lyre.beforeStop(() => {
      remove()
      watch.close()
    })
  }

  /** A signal does most harm while messages wait. It comes in a turn of its own. */
  async #awaitBusyMoment(restMs: number): Promise<void> {
    const endAt = this.#around.simulation.now + restMs
    do await this.#sleep(POLL_MS)
    while (this.#around.simulation.now < endAt && !this.#stream?.length)
  }

  get isActing(): boolean {
    const isRunning = this.#account.simulated.state === 'running' && this.#lyre.state === 'started'
    return isRunning && this.#around.isActing()
  }

  #setUp(): void {
    const { reader, group } = this.#habits
    if (reader === 'none') return

    this.#lyre.join(group)
    this.#account.group = group
    if (reader !== 'loop') this.#listen()
    else if (this.#stream === undefined) void this.#loop()
  }

  #listen(): void {
    if (this.#isListening) return
    this.#isListening = true

    const lyre = this.#lyre
    let hasStopped = false
    const checkTime = ({ type }: { readonly type: string }): void => {
      if (hasStopped) this.#around.ledger.handleLateEvent(this.#account, type)
    }
    lyre.on('start', () => {
      hasStopped = false
    })
    lyre.on('stop', () => {
      hasStopped = true
    })
    lyre.on('shout', checkTime)
    if (this.#habits.lookMs === undefined) lyre.on('value', checkTime)

    const isAsync = this.#habits.reader === 'async-listener'
    for (const type of ['shout', 'whisper'] as const)
      lyre.on(type, (event) => (isAsync ? this.#handle(event) : this.#note(event)))
  }

  async #loop(): Promise<void> {
    const lyre = this.#lyre
    const { ledger } = this.#around
    const stream = lyre.events() as EventStream
    const arrive = (): void => ledger.handleArrived(this.#account)
    this.#stream = stream
    lyre.on('shout', arrive).on('whisper', arrive)
    lyre.once('stop', () => {
      this.#stream = undefined
      lyre.off('shout', arrive).off('whisper', arrive)
      ledger.checkLoopEnd(this.#account)
    })

    for await (const event of stream) {
      const count = event.type === 'overrun' ? event.count : Number('content' in event)
      if (this.#stream === stream) ledger.handleTaken(this.#account, count)
      if ('content' in event) await this.#handle(event)
    }
  }

  #look(): void {
    if (this.#hasLooked || !this.isActing) return
    this.#hasLooked = true

    const { ledger } = this.#around
    const owners = this.#lyre.values().map(({ peer }) => peer.uuid)
    ledger.checkFirstValues(this.#account, owners)
    followState(this.#lyre, (seen) => ledger.handleWrongState(this.#account, seen))
  }

  async #handle(message: ReceivedMessage): Promise<void> {
    const { handleMs, relay } = this.#habits
    if (handleMs > 0) await this.#sleep(handleMs)
    this.#note(message)

    const [, [hopCount = 0] = [], load = NO_BYTES] = message.content
    if (relay === 'none' || hopCount === 0 || !this.isActing) return
    this.#account.awaited = relay === 'audience' ? this.#members : [message.peer.uuid]
    if (relay === 'audience') await this.#shout(hopCount - 1, load)
    else await this.#answer(message.peer.uuid, hopCount - 1, load)
    this.#account.awaited = []
  }

  #note({ content }: ReceivedMessage): void {
    this.#around.ledger.handleMessage(this.#account, Number(text(content.slice(0, 1))))
  }

  async #shout(hopCount: number, load: Uint8Array): Promise<void> {
    const lyre = this.#lyre
    const group = this.#habits.audience
    const number = this.#around.ledger.addMessage(this.#account, this.#members)
    lyre.shout(group, [String(number), Uint8Array.of(hopCount), load])
    // The wait rejects if a fault stops the node.
    if (lyre.congested({ group })) await lyre.drained({ group }).catch(() => {})
  }

  /** Only a peer in a group reads. */
  async #answer(peer: Uuid, hopCount: number, load: Uint8Array): Promise<void> {
    const lyre = this.#lyre
    const isReading = GROUPS.some((group) =>
      lyre.peersInGroup(group).some(({ uuid }) => uuid === peer),
    )
    if (!isReading) return
    const number = this.#around.ledger.addMessage(this.#account, [peer])
    lyre.whisper(peer, [String(number), Uint8Array.of(hopCount), load])
    if (lyre.congested({ peer })) await lyre.drained({ peer }).catch(() => {})
  }

  get #members(): Uuid[] {
    return this.#lyre.peersInGroup(this.#habits.audience).map(({ uuid }) => uuid)
  }

  async #send({ count, bytes }: Burst, isFirst: boolean): Promise<void> {
    const { ledger } = this.#around
    const { audience, hopCount } = this.#habits

    if (isFirst) ledger.checkFirstShout(this.#account, audience, this.#members)
    for (let index = 0; index < count && this.isActing; index++)
      await this.#shout(hopCount, new Uint8Array(bytes))
    this.#setValue()
  }

  #setValue(): void {
    const lyre = this.#lyre
    const { ledger } = this.#around
    const { keepMs } = this.#habits
    if (keepMs === undefined || !this.isActing) return

    const isAwaited = keepMs > 0 && !this.#account.isCutShort
    const peers = isAwaited ? lyre.peers().map(({ uuid }) => uuid) : []
    const value = ledger.values.addValue(this.#account.simulated, peers, ledger.readersAmong(peers))
    ledger.ages.addValue(value)
    lyre.set('level', value, { keepMs })
  }

  /** The node's own timers would count as something that its stop has left behind. */
  async #sleep(ms: number): Promise<void> {
    const { simulation } = this.#around
    await simulation.sleep(ms)
    while (this.#account.simulated.state === 'asleep') await simulation.sleep(POLL_MS)
  }
}
