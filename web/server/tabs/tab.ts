// The server's side of one tab. Commands run exactly once, and replies and events arrive exactly
// once, even across broken connections.

import { type LyreOptions, UsageError } from '../../../src/index.ts'
import { checkCommand } from '../../../src/json-lines/command-schemas.ts'
import { errorToData } from '../../shared/json-encoding.ts'
import type { LogPage, LogQuery } from '../../shared/log.ts'
import { BEAT_MS, type TabLine, type TabPost } from '../../shared/tab-protocol.ts'
import type { PageFacts, ViewModel, ViewQuery } from '../../shared/view-model.ts'
import { OPERATION_COMMANDS, type TabOperations } from '../operations/operations.ts'
import { ReplyDiff } from '../reply-diff.ts'
import { TAB_COMMANDS } from './tab-commands.ts'
import type { TabNode, TabNodeLines } from './tab-node.ts'
import { type BrowserStream, type LineTotal, TabLines } from './tab-send-queue.ts'

/** The node of a tab is paused when the tab has missed a heartbeat. */
const AWAKE_MS = 1.5 * BEAT_MS
/**
 * The time budget for one post, so that a tab cannot block the server. The remaining commands wait
 * for the tab's next post.
 */
const TIME_SLICE_MS = 50
/** The last post of a tab gets more time, because it is short and no post follows it. */
const LAST_TIME_SLICE_MS = 1_000
/**
 * The most commands of a tab that may be awaiting their replies. Further commands wait for a later
 * post.
 */
const OPEN_COMMANDS_MAX = 1_024

/** What tabs can ask for, and what they share. */
export interface TabServices {
  readonly total: LineTotal
  now(): number
  viewModel(query: ViewQuery): ViewModel & PageFacts
  readLog(query: LogQuery): LogPage
  /** Whether the node of the server does not run yet, or all places for tabs are taken. */
  mustWait(): boolean
  createTabNode(options: LyreOptions, lines: TabNodeLines): TabNode
  /** Undefined for a simulated run. */
  readonly createOperations: (() => TabOperations) | undefined
}

/** The state of a tab. It has a node once it has joined. */
export class Tab {
  heardAt = 0
  readonly #services: TabServices
  readonly #lines: TabLines
  #tabNode: TabNode | undefined
  #commandCount = 0
  #openCount = 0
  #isLeaving = false
  readonly #viewModelChanges = new ReplyDiff()
  readonly #operations: TabOperations | undefined

  constructor(id: string, services: TabServices) {
    this.#services = services
    this.#lines = new TabLines(id, services.total)
    this.#operations = services.createOperations?.()
  }

  get hasNode(): boolean {
    return this.#tabNode !== undefined
  }

  /** @returns how many commands of the tab have run. It has to post the others again. */
  handlePost(
    { attempt, seen, first, commands, isLast }: TabPost,
    stream: BrowserStream | undefined,
  ): number {
    const { now } = this.#services
    this.heardAt = now()
    this.#isLeaving = isLast
    this.#lines.confirm(seen)
    this.#lines.listen(stream, attempt)
    const endAt = this.heardAt + (isLast ? LAST_TIME_SLICE_MS : TIME_SLICE_MS)
    // Run the commands before waking the node, because a flood of events would otherwise refill the
    // send queue and starve them.
    for (let index = this.#commandCount + 1 - first; index in commands; index++) {
      if (!isLast && (this.#lines.isBehind || this.#openCount >= OPEN_COMMANDS_MAX)) break
      if (
        Object.hasOwn(Object(commands[index]), 'start') &&
        !this.hasNode &&
        this.#services.mustWait()
      )
        break
      this.#run(commands[index], ++this.#commandCount)
      if (now() > endAt) break
    }
    this.#tabNode?.setAwake(!this.#lines.isBehind)
    return this.#commandCount
  }

  handleBeat(now: number): void {
    if (now - this.heardAt > AWAKE_MS) this.#tabNode?.setAwake(false)
  }

  /** Called when an event stream has drained. */
  handleDrain(): void {
    this.#lines.flush()
  }

  /** Stops its node, and cancels its calls. */
  async close(): Promise<void> {
    const tabNode = this.#tabNode
    this.#tabNode = undefined
    this.#isLeaving = true
    this.#lines.confirm(Number.POSITIVE_INFINITY)
    this.#operations?.close()
    await tabNode?.stop()
  }

  /**
   * Runs a command. A synchronous result is sent at once, so that it counts towards the send
   * queue's limit before the next command.
   */
  #run(command: unknown, to: number): void {
    const fail = (error: unknown): void => this.#send({ to, error: errorToData(error) })
    try {
      const result = this.#execute(command)
      if (result instanceof Promise) {
        this.#openCount++
        void result
          .then((result) => this.#send({ to, result }))
          .catch(fail)
          .then(() => this.#openCount--)
      } else this.#send({ to, result })
    } catch (error) {
      fail(error)
    }
  }

  #execute(json: unknown): unknown {
    const command = checkCommand(json, TAB_COMMANDS)
    const { scene: query, readLog, start } = command.fields
    if (query !== undefined)
      return this.#viewModelChanges.of(this.#services.viewModel(query as ViewQuery))
    if (readLog !== undefined) return this.#services.readLog(readLog as LogQuery)
    if (Object.hasOwn(OPERATION_COMMANDS, command.type)) {
      if (this.#operations === undefined) throw new UsageError('a simulation cannot be operated')
      return this.#operations.run(command)
    }
    if (start === undefined) {
      if (this.#tabNode === undefined) throw new UsageError('this tab has not joined')
      return this.#tabNode.run(command)
    }
    if (this.#tabNode !== undefined) throw new UsageError('this tab has joined already')
    this.#tabNode = this.#services.createTabNode(start as LyreOptions, {
      send: (line) => this.#send(line),
      hasMemoryFor: (bytes) => this.#lines.hasMemoryFor(bytes),
    })
    return this.#tabNode.start()
  }

  #send(line: TabLine): void {
    if (this.#isLeaving) return
    this.#lines.add(line)
    if (this.#lines.isBehind) this.#tabNode?.setAwake(false)
  }
}
