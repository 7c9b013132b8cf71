// One small program with default options, on one node. It tells the ledger what it does and gets.

import type { Frames } from '../../../protocol/zre/zre.ts'
import { text } from '../../../src/node/events/events.ts'
import type { Lyre } from '../../../src/node/lyre.ts'
import type { ProgramAccount, ProgramLedger } from '../../checker/program-ledger.ts'
import type { Simulation } from '../../simulation.ts'
import type { Burst, Habits } from './habits.ts'

/** A paused process checks this often whether it may go on. */
const PAUSED_MS = 100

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
  #isLooping = false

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
      this.#account.isWarned ||= code === 'work-unsent' && lyre.state === 'stopping'
    })
    if (habits.setUp === 'before') this.#setUp()
  }

  /**
   * Runs the lines after `await lyre.start()`, also when a fault has restarted the node.
   * @returns whether the program has come to its `await lyre.stop()`.
   */
  async run(): Promise<boolean> {
    const { bursts, restMs } = this.#habits
    this.#setUp()
    this.#account.readyAt = this.#around.simulation.now

    for (const [index, burst] of bursts.entries()) {
      if (burst.pauseMs > 0) await this.#sleep(burst.pauseMs)
      if (!this.#isActing) return false
      await this.#send(burst, index)
    }
    if (restMs > 0) await this.#sleep(restMs)
    return this.#isActing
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
    else if (!this.#isLooping) void this.#loop()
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
    if (this.#habits.keepMs !== undefined) lyre.on('value', checkTime)

    if (this.#habits.reader === 'listener') lyre.on('shout', ({ content }) => this.#note(content))
    else lyre.on('shout', ({ content }) => this.#handle(content))
  }

  async #loop(): Promise<void> {
    this.#isLooping = true
    // The loop ends after the messages that wait, while the next start needs a new one at once.
    this.#lyre.once('stop', () => {
      this.#isLooping = false
    })
    for await (const event of this.#lyre.events()) {
      if (event.type === 'shout') await this.#handle(event.content)
    }
  }

  async #handle(content: Frames): Promise<void> {
    const { handleMs } = this.#habits
    if (handleMs > 0) await this.#sleep(handleMs)
    this.#note(content)
  }

  #note(content: Frames): void {
    this.#around.ledger.handleMessage(this.#account, Number(text(content.slice(0, 1))))
  }

  async #send({ count, bytes }: Burst, burstIndex: number): Promise<void> {
    const lyre = this.#lyre
    const { ledger } = this.#around
    const { audience: group, keepMs } = this.#habits

    for (let index = 0; index < count && this.#isActing; index++) {
      const recipients = lyre.peersInGroup(group).map(({ uuid }) => uuid)
      if (burstIndex === 0 && index === 0) ledger.checkFirstShout(this.#account, group, recipients)
      const number = ledger.addMessage(this.#account, recipients)
      lyre.shout(group, [String(number), new Uint8Array(bytes)])
      // The wait rejects if a fault stops the node.
      if (lyre.congested({ group })) await lyre.drained({ group }).catch(() => {})
    }
    if (keepMs !== undefined && this.#isActing) lyre.set('bursts', burstIndex + 1, { keepMs })
  }

  /** The node's own timers would count as something that its stop has left behind. */
  async #sleep(ms: number): Promise<void> {
    const { simulation } = this.#around
    await simulation.sleep(ms)
    while (this.#account.simulated.state === 'asleep') await simulation.sleep(PAUSED_MS)
  }
}
