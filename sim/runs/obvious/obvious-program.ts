// One small program with default options, on one node. It tells the ledger what it does and gets.

import type { Frames } from '../../../protocol/zre/zre.ts'
import type { EventStream } from '../../../src/node/events/event-stream.ts'
import { text } from '../../../src/node/events/events.ts'
import type { Lyre } from '../../../src/node/lyre.ts'
import { SIGNAL_STEPS } from '../../../src/node/node-internals.ts'
import type { ProgramAccount, ProgramLedger } from '../../checker/program-ledger.ts'
import type { Simulation } from '../../simulation.ts'
import type { Burst, Habits } from './habits.ts'
import { followState } from './late-view.ts'

/** A paused process checks this often whether it may go on. */
const PAUSED_MS = 100
/** After a signal, a process ends this long after its stop. */
const EXIT_MS = 2_000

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
  #isListening = false
  /** Undefined from the event `stop` on, although the loop may still handle waiting messages. */
  #stream: EventStream | undefined
  #hasLooked = false
  /** After a signal: the `askCount` at which the loop has taken the messages that waited then. */
  #askGoal: number | undefined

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
    if (habits.setUp === 'before') this.#setUp()
  }

  /**
   * Runs the lines after `await lyre.start()`, also when a fault has restarted the node.
   * @returns whether the program has come to its `await lyre.stop()`.
   */
  async run(): Promise<boolean> {
    const { bursts, lookMs, restMs, end } = this.#habits
    this.#askGoal = undefined
    this.#setUp()
    this.#account.readyAt = this.#around.simulation.now
    if (lookMs !== undefined) void this.#sleep(lookMs).then(() => this.#look())

    for (const [index, burst] of bursts.entries()) {
      if (burst.pauseMs > 0) await this.#sleep(burst.pauseMs)
      if (!this.#isActing) return false
      await this.#send(burst, index === 0)
    }
    // A signal comes in a turn of its own.
    if (restMs > 0 || end === 'signal') await this.#sleep(Math.max(1, restMs))
    return this.#isActing
  }

  /**
   * If this program ends by a signal, sends it. Call it right before the stop that follows run().
   */
  prepareEnd(): void {
    if (this.#habits.end === 'stop') return
    const stream = this.#stream
    this.#askGoal = stream && stream.askCount + stream.waitingMessages().length
    SIGNAL_STEPS.noteSignal(this.#lyre)
    this.#around.ledger.values.excuse(this.#account.simulated)
    void this.#lyre
      .stop()
      .then(() => this.#around.simulation.sleep(EXIT_MS))
      .then(() => stream?.return())
  }

  get #isActing(): boolean {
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

    if (this.#habits.reader === 'listener') lyre.on('shout', ({ content }) => this.#note(content))
    else lyre.on('shout', ({ content }) => this.#handle(content))
  }

  async #loop(): Promise<void> {
    const stream = this.#lyre.events() as EventStream
    this.#stream = stream
    this.#lyre.once('stop', () => {
      this.#stream = undefined
      if (stream.askCount < (this.#askGoal ?? 0))
        this.#around.ledger.handleLateEvent(this.#account, 'a message that waited at the signal')
    })

    for await (const event of stream) {
      if (event.type === 'shout') await this.#handle(event.content)
    }
  }

  #look(): void {
    if (this.#hasLooked || !this.#isActing) return
    this.#hasLooked = true

    const { ledger } = this.#around
    const owners = this.#lyre.values().map(({ peer }) => peer.uuid)
    ledger.checkFirstValues(this.#account, owners)
    followState(this.#lyre, (seen) => ledger.handleWrongState(this.#account, seen))
  }

  async #handle(content: Frames): Promise<void> {
    const { handleMs } = this.#habits
    if (handleMs > 0) await this.#sleep(handleMs)
    this.#note(content)
  }

  #note(content: Frames): void {
    this.#around.ledger.handleMessage(this.#account, Number(text(content.slice(0, 1))))
  }

  async #send({ count, bytes }: Burst, isFirst: boolean): Promise<void> {
    const lyre = this.#lyre
    const { ledger } = this.#around
    const { audience: group, keepMs } = this.#habits

    for (let index = 0; index < count && this.#isActing; index++) {
      const recipients = lyre.peersInGroup(group).map(({ uuid }) => uuid)
      if (isFirst && index === 0) ledger.checkFirstShout(this.#account, group, recipients)
      const number = ledger.addMessage(this.#account, recipients)
      lyre.shout(group, [String(number), new Uint8Array(bytes)])
      // The wait rejects if a fault stops the node.
      if (lyre.congested({ group })) await lyre.drained({ group }).catch(() => {})
    }
    if (keepMs === undefined || !this.#isActing) return

    const isAwaited = keepMs > 0 && !this.#account.isCutShort
    const readers = isAwaited ? lyre.peers().map(({ uuid }) => uuid) : []
    lyre.set('level', ledger.values.addValue(this.#account.simulated, readers), { keepMs })
  }

  /** The node's own timers would count as something that its stop has left behind. */
  async #sleep(ms: number): Promise<void> {
    const { simulation } = this.#around
    await simulation.sleep(ms)
    while (this.#account.simulated.state === 'asleep') await simulation.sleep(PAUSED_MS)
  }
}
