// `lyre chat`: starts and stops the node and the terminal. It hands events to event-announcer.ts,
// and typed lines to command-runner.ts.

import { createLyre, type Lyre } from '../../../src/index.ts'
import { describeMissing } from '../../../src/visitors/incomplete-results.ts'
import { asPerson } from '../../../src/visitors/visitor-headers.ts'
import { type NodeSettings, nodeOptions } from '../../shared/flags.ts'
import { serveMetrics } from '../../shared/metrics-server.ts'
import { pauseOrThrow, search } from '../../shared/subcommand-runner.ts'
import { defaultName, withIdentity } from '../../shared/user-identity.ts'
import { isInteractive, Terminal, type TerminalHandlers } from '../../terminal/terminal.ts'
import { describeOutcome, describeSelf } from './command-output.ts'
import { CommandRunner } from './command-runner.ts'
import { Conversation } from './conversation.ts'
import { unreadCounts } from './delivery-tracker.ts'
import { type ChatEvent, EventAnnouncer } from './event-announcer.ts'
import { InputHistory } from './input-history.ts'

/** After /nick, how long to wait until the new node has found the former peers again. */
const RETURN_TIMEOUT_MS = 3_000
/** Without a terminal, how long the first line waits for a peer to join the room. */
const FIRST_PEER_TIMEOUT_MS = 5_000
/**
 * How long a script waits for nodes outside the room. Shorter than the wait for members, because
 * most scripts do not need these nodes.
 */
const OTHERS_TIMEOUT_MS = 2_000
/** Without a terminal, how long to wait at exit for the messages to be confirmed. */
const CONFIRM_TIMEOUT_MS = 5_000
const CONFIRM_INTERVAL_MS = 20
const PRESENCE_INTERVAL_MS = 1_000

export interface ChatSettings extends NodeSettings {
  /** A file that keeps what is typed. */
  readonly history?: string
  /** A file that everything shown is added to. */
  readonly transcript?: string
  /** Ring for whispers and when somebody writes our name. */
  readonly bell?: boolean
  /** Neither show earlier lines, nor keep any for others. */
  readonly liveOnly?: boolean
}

/** Runs a chat with its own node. */
export async function chat(settings: ChatSettings, signal: AbortSignal): Promise<number> {
  let lyre: Lyre
  const person = withIdentity(settings)
  const create = (name = settings.name ?? defaultName()) => {
    lyre = createLyre(asPerson({ ...nodeOptions({ ...person, name }), want: [] }))
    return lyre
  }
  await serveMetrics(settings, () => lyre)
  return runChat(create, { ...settings, groups: settings.group ?? ['CHAT'], signal })
}

/** The part of a Terminal that a chat uses. */
type ChatTerminal = Omit<Terminal, 'interactive'>

export interface ChatOptions {
  readonly groups: readonly string[]
  readonly signal: AbortSignal
  readonly json?: boolean
  readonly history?: string
  readonly transcript?: string
  readonly bell?: boolean
  readonly liveOnly?: boolean
  readonly intro?: string
  readonly leave?: () => Promise<void>
  /**
   * Whether the chat is interactive. By default, whether standard input and output are both a
   * terminal.
   */
  readonly interactive?: boolean
  /** Opens the terminal; by default that of the process. */
  readonly openTerminal?: (
    handlers: TerminalHandlers,
    options: { readonly interactive: boolean; readonly history: readonly string[] },
  ) => ChatTerminal
}

/**
 * Starts a node, lets a person or a program chat through it, and stops it.
 * @param create creates the node, and a new node after each /nick.
 * @param options `groups` are joined, and lines go to the first. `intro` is printed once the node
 *   has started. `leave` is called at the end, before the node is stopped.
 * @returns the exit code: 1 if a program's command failed or its message reached nobody, or if the
 *   output cannot be written any more.
 * @throws UsageError if the history or the transcript cannot be used.
 */
export function runChat(create: (name?: string) => Lyre, options: ChatOptions): Promise<number> {
  return new Chat(create, options).run()
}

class Chat {
  readonly #options: ChatOptions
  readonly #interactive: boolean
  readonly #conversation: Conversation
  readonly #events: EventAnnouncer
  readonly #commands: CommandRunner
  readonly #history: InputHistory | undefined
  readonly #left = new AbortController()
  #terminal: ChatTerminal | undefined
  #lyre: Lyre
  /** Settles when all events of our node have been shown. */
  #shown: Promise<void> = Promise.resolve()
  /**
   * Set while input is paused. Typed lines and shortcuts are queued in `#held` until this promise
   * settles.
   */
  #pausing: Promise<void> | undefined
  readonly #held: (() => void)[] = []
  #failure: unknown

  constructor(create: (name?: string) => Lyre, options: ChatOptions) {
    this.#options = options
    const { json = false, bell = false, liveOnly = false, history, transcript } = options
    this.#interactive = !json && (options.interactive ?? isInteractive())
    this.#lyre = create()
    this.#conversation = new Conversation(this.#lyre, {
      interactive: this.#interactive,
      json,
      bell,
      liveOnly,
      transcript,
      nick: (name) => this.#pause(this.#rename(create(name))),
      pause: (work) => this.#pause(work),
      quit: () => this.#left.abort(),
    })
    this.#events = new EventAnnouncer(this.#conversation)
    this.#commands = new CommandRunner(this.#conversation)
    if (history !== undefined) {
      this.#history = new InputHistory(history, (line) => this.#conversation.notice(line))
    }
  }

  async run(): Promise<number> {
    const { groups, signal, intro, leave, json = false } = this.#options
    const quit = () => this.#left.abort()
    const ended = new Promise<void>((resolve) => {
      this.#left.signal.addEventListener('abort', () => resolve())
    })

    const events = await this.#start(this.#lyre, groups)
    if (!this.#interactive) this.#pause(this.#waitForPeers())
    const terminal = this.#openTerminal()
    signal.addEventListener('abort', quit)
    if (signal.aborted) quit()

    if (intro !== undefined && !json) terminal.print(intro)
    this.#follow(events)
    for (const line of describeSelf(this.#conversation.lyre)) this.#conversation.notice(line)
    const presenceTimer = setInterval(
      () => this.#events.pollPresence(Date.now()),
      PRESENCE_INTERVAL_MS,
    )

    await ended
    clearInterval(presenceTimer)

    let isHeard = true
    try {
      if (!this.#interactive && this.#failure === undefined) isHeard = await this.#reportOutcome()
      this.#conversation.sent.end()
      terminal.close()
      this.#history?.close()
    } finally {
      // The others get a goodbye even if the terminal fails.
      await this.#pausing
      await leave?.()
      // Leave the groups first: other chats treat a goodbye from a current member as a possible
      // /nick, and delay the report.
      for (const group of this.#lyre.ownGroups()) this.#lyre.leave(group)
      await this.#lyre.stop()
    }

    await this.#shown
    this.#conversation.output.closeTranscript()

    if (this.#failure !== undefined) throw this.#failure
    const hasFailed = !this.#interactive && this.#conversation.output.hasFailed
    return terminal.broken || !isHeard || hasFailed ? 1 : 0
  }

  #openTerminal(): ChatTerminal {
    const { openTerminal = (handlers, options) => new Terminal(handlers, options) } = this.#options
    const conversation = this.#conversation
    const terminal = openTerminal(
      {
        line: (line) => {
          if (this.#left.signal.aborted) return undefined
          if (this.#interactive) this.#history?.add(line)
          this.#inOrder(() => this.#commands.handleLine(line))
          return this.#pausing ?? this.#drained()
        },
        typing: () => {
          // Ignore typing while input is queued, because handleTyping() would change the recipient
          // of a queued /reply.
          if (this.#held.length === 0) conversation.whispers.handleTyping()
        },
        unreadable: (why) => {
          conversation.deliveries.add([])
          conversation.notice(why)
        },
        end: () => this.#left.abort(),
        complete: (before) => this.#commands.complete(before),
        shortcut: (key) => this.#inOrder(() => this.#commands.handleShortcut(key)),
        notice: (line) => conversation.notice(line),
      },
      { interactive: this.#interactive, history: this.#history?.lines ?? [] },
    )

    this.#terminal = terminal
    conversation.output.display = terminal
    return terminal
  }

  /**
   * Backpressure: a program can write faster than peers read, and a peer is dropped when its send
   * queue overflows.
   */
  #drained(): Promise<void> | undefined {
    if (!this.#lyre.congested()) return undefined
    return this.#lyre.drained({ signal: this.#left.signal }).catch(() => undefined)
  }

  /**
   * Keeps input in order: if a room switch overtook a queued line, that line would go to the wrong
   * people.
   */
  #inOrder(act: () => void): void {
    if (this.#pausing === undefined) act()
    else this.#held.push(act)
  }

  /** Queues typed lines until `work` is done. */
  #pause(work: Promise<void>): void {
    const fail = (error: unknown) => {
      this.#failure = error
      this.#left.abort()
    }
    this.#pausing = work.catch(fail).then(() => {
      this.#pausing = undefined
      while (this.#held.length > 0 && !this.#left.signal.aborted) {
        this.#held.shift()?.()
        // Another /nick was typed meanwhile.
        if (this.#pausing !== undefined) return this.#pausing
      }
      const count = this.#held.length
      if (count > 0) this.#conversation.notice(`you left before this was sent: ${count} lines`)
      return undefined
    })
  }

  // Starting and replacing the node.

  async #start(lyre: Lyre, groups: readonly string[]): Promise<AsyncIterableIterator<ChatEvent>> {
    for (const group of groups) lyre.join(group)
    const events = lyre.events()
    await lyre.start()
    this.#lyre = lyre
    return events
  }

  /** Displays the node's events until they end, with backpressure from the output. */
  #follow(events: AsyncIterableIterator<ChatEvent>): void {
    this.#conversation.enter(this.#lyre)
    const show = async () => {
      for await (const event of events) {
        this.#events.handleEvent(event)
        await this.#terminal?.ready()
      }
    }
    this.#shown = show()
  }

  /** Replaces our node by one with another name, in the same groups and with the same stable id. */
  async #rename(next: Lyre): Promise<void> {
    const before = this.#lyre
    const peers = before.peers()
    this.#events.beginRenaming()
    await before.stop()
    await this.#shown
    if (this.#left.signal.aborted) return
    this.#follow(await this.#start(next, before.ownGroups()))
    const waitOptions = { timeoutMs: RETURN_TIMEOUT_MS, signal: this.#left.signal }
    // A timeout is not an error: endRenaming() lists the peers that are still missing.
    await next.waitForPeers(peers.length, waitOptions).catch(() => undefined)
    this.#events.endRenaming(peers)
  }

  // A script writes its lines at once and exits, so the chat waits for peers at the start and for
  // confirmations at the end.

  async #waitForPeers(): Promise<void> {
    const lyre = this.#lyre
    const [group] = this.#options.groups
    if (group === undefined) return
    const poll = () => (lyre.peersInGroup(group).length > 0 ? true : undefined)
    const { signal } = this.#left
    try {
      const timeoutMs = FIRST_PEER_TIMEOUT_MS
      const synced = await search(lyre, { signal, timeoutMs, poll, group, isPatient: true })
      if (!synced.isComplete) this.#conversation.notice(describeMissing(synced))
      // Also wait for nodes outside the room, because an input line may address one of them.
      await lyre.synced({ signal, timeoutMs: OTHERS_TIMEOUT_MS })
    } catch (error) {
      if (!signal.aborted) throw error
    }
  }

  /**
   * Waits until our messages are confirmed and file transfers have ended.
   * @returns whether each message reached a peer and skipped no member.
   */
  async #reportOutcome(): Promise<boolean> {
    const { signal } = this.#options
    const { deliveries, unreached } = this.#conversation
    while (this.#conversation.isBusy && !signal.aborted)
      await pauseOrThrow(CONFIRM_INTERVAL_MS, signal).catch(() => undefined)
    if (deliveries.outcome.sent === 0) return true
    const deadline = performance.now() + CONFIRM_TIMEOUT_MS
    const isOpen = () => unreadCounts(this.#lyre).some(([, count]) => count > 0)
    while (isOpen() && performance.now() < deadline && !signal.aborted) {
      await pauseOrThrow(CONFIRM_INTERVAL_MS, signal).catch(() => undefined)
    }
    for (const [uuid, count] of unreadCounts(this.#lyre)) deliveries.settle(uuid, count)
    this.#conversation.notice(describeOutcome(deliveries.outcome, unreached.skipped))
    return deliveries.isDelivered && unreached.skipped.length === 0
  }
}
