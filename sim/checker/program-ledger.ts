// Says which program has to get what, from the programs' own accounts of their work. The other
// checks follow the nodes. This one knows only what a program does and is told. (I26 to I33)

import type { Uuid } from '../../protocol/base/bytes.ts'
import { NEVER } from '../../protocol/base/time.ts'
import type { LyreEvent } from '../../src/node/events/events.ts'
import type { Fault, SimulatedNode } from '../world/history.ts'
import { AgeLedger } from './age-ledger.ts'
import { CallLedger } from './call-ledger.ts'
import type { Report } from './findings.ts'
import type { RecentFaults } from './recent-faults.ts'
import type { Conditions } from './session-checks.ts'
import { ValueLedger } from './value-ledger.ts'

/** How long a fault can have effects. */
const AFTERMATH_MS = 60_000
/** Peers know of a join after this time, in addition to its travel time. */
const JOIN_MS = 10
/** Peers have the first value of a program after this time. */
const VALUE_MS = 1_000
/** A circle is found after a second. The rest is for the turns of a program's other waits. */
const STANDSTILL_MS = 3_000
/** After its event, a stop has at most its brief second, and the time to close. */
const BRIEF_STOP_MS = 2_000
/** On links that take longer, the handshakes with a peer do not fit into the search. */
const TRAVEL_MS_MAX = 100

/** A message of a program. */
export interface Sent {
  readonly number: number
  /** The peers that the node has named as its recipients. */
  readonly recipients: readonly Uuid[]
}

/** The account of one program, which the program fills in. */
export class ProgramAccount {
  readonly simulated: SimulatedNode
  /** The group whose messages it handles. */
  group: string | undefined
  /** Since when it runs, is in its group and reads. */
  readyAt = NEVER
  /** Whether it has read values since before its start, so that each peer knows that. */
  isKnownReader = false
  /** Whether a fault has ended its process, or has stopped its node with `lingerMs: 0`. */
  isCutShort = false
  /** Whether its stop has warned of messages without a confirmation. */
  isWarned = false
  /** How many messages have come since its loop began, and the loop has not taken. */
  untakenCount = 0
  /** How many of them were there at a signal. */
  owedCount = 0
  /** When it last handled a message. */
  handledAt = -NEVER
  /** The peers to which its reader has just sent, while it waits for them. */
  awaited: readonly Uuid[] = []
  /** The messages since the last calm. */
  sent: Sent[] = []
  /** For each peer, the messages that its `exit` events have reported as lost. */
  readonly lostCounts = new Map<Uuid, number>()

  constructor(simulated: SimulatedNode) {
    this.simulated = simulated
  }
}

/** The accounts of all programs of a run. */
export class ProgramLedger {
  readonly values: ValueLedger
  readonly ages: AgeLedger
  readonly calls: CallLedger
  readonly #clock: { readonly now: number }
  readonly #recentFaults: RecentFaults
  readonly #conditions: Conditions
  readonly #report: Report
  readonly #accounts = new Set<ProgramAccount>()
  /** The numbers of the handled messages. Several programs may have had the same uuid. */
  readonly #handled = new Map<Uuid, Set<number>>()
  #messageCount = 0

  constructor(
    run: { readonly clock: { readonly now: number }; readonly recentFaults: RecentFaults },
    conditions: Conditions,
    report: Report,
  ) {
    this.#clock = run.clock
    this.#recentFaults = run.recentFaults
    this.#conditions = conditions
    this.#report = report
    this.values = new ValueLedger(run.clock, report)
    this.ages = new AgeLedger(run.clock, report)
    const nodesOf = (uuid: Uuid): SimulatedNode[] =>
      this.#accountsOf(uuid).map(({ simulated }) => simulated)
    this.calls = new CallLedger({ ...run, travelMs: conditions.travelMs, nodesOf }, report)
  }

  open(node: SimulatedNode): ProgramAccount {
    const account = new ProgramAccount(node)
    this.#accounts.add(account)
    return account
  }

  handleFault(fault: Fault): void {
    this.ages.handleFault(fault)
    this.calls.handleFault(fault)
    if (fault.type !== 'crash' && fault.type !== 'move') return
    for (const account of this.#accounts) account.isCutShort ||= account.simulated === fault.node
    this.values.excuse(fault.node)
  }

  handleEvent(node: SimulatedNode, event: LyreEvent): void {
    if (this.#accounts.size === 0) return
    this.ages.handleEvent(node, event)
    this.values.handleEvent(node, event, (uuid) =>
      [...this.#accounts].some(({ simulated }) => simulated.uuid === uuid && isRunning(simulated)),
    )
  }

  /** @returns the number of the message, which its recipients pass to handleMessage(). */
  addMessage(sender: ProgramAccount, recipients: readonly Uuid[]): number {
    const number = ++this.#messageCount
    sender.sent.push({ number, recipients })
    return number
  }

  /**
   * Checks a program's first shout after its start(). checkCalm() checks that its recipients get
   * it.
   */
  checkFirstShout(sender: ProgramAccount, group: string, recipients: readonly Uuid[]): void {
    for (const member of this.#knownBy(sender)) {
      if (member.group !== group || recipients.includes(member.simulated.uuid)) continue
      const expected = `its first shout to reach each running member of ${group}`
      this.#report('I26', { node: sender, peer: member, expected, seen: 'it leaves one out' })
    }
  }

  /** Checks the last message before a long block, once the sender has met its peers again. */
  checkMessageBeforeBlock(sender: ProgramAccount, sent: Sent, sentAt: number): void {
    const since = sentAt - AFTERMATH_MS
    for (const uuid of sent.recipients) {
      const [recipient, ...namesakes] = this.#accountsOf(uuid)
      if (recipient === undefined || namesakes.length > 0 || this.#hasHandled(uuid, sent)) continue

      const pair = [sender.simulated, recipient.simulated] as const
      const isCalm = this.#recentFaults.hasOnly(pair, since, ['start', 'stop', 'crash', 'pause'])
      const wasPaused = this.#recentFaults.wasPaused([recipient.simulated], since)
      if (!isCalm || wasPaused || !pair.every(isRunning) || this.#conditions.isSlow) continue
      const expected = 'the message from just before its block to arrive'
      this.#report('I27', { node: sender, peer: recipient, expected, seen: 'it is missing' })
    }
  }

  /** @param owners the peers whose values the program's first values() has listed. */
  checkFirstValues(reader: ProgramAccount, owners: readonly Uuid[]): void {
    for (const owner of this.#knownBy(reader)) {
      const { simulated } = owner
      const hasValue = this.values.hasValueSince(simulated, this.#clock.now - VALUE_MS)
      if (!hasValue || owners.includes(simulated.uuid)) continue
      const expected = 'its first values() to be complete'
      this.#report('I29', { node: reader, peer: owner, expected, seen: 'it lacks a value' })
    }
  }

  /** The events of a program's late listeners do not add up to the state of its node. */
  handleWrongState(node: ProgramAccount, seen: string): void {
    this.#report('I29', { node, expected: 'the present state, and then each change', seen })
  }

  /** The programs that have been ready for so long, and so undisturbed, that another knows them. */
  #knownBy(asker: ProgramAccount): ProgramAccount[] {
    const { losesBeacons, isSlow, travelMs } = this.#conditions
    if (losesBeacons || isSlow || travelMs > TRAVEL_MS_MAX) return []

    const { now } = this.#clock
    return [...this.#accounts].filter(
      ({ simulated, readyAt }) =>
        simulated !== asker.simulated &&
        isRunning(simulated) &&
        readyAt < now - JOIN_MS - travelMs &&
        !this.#recentFaults.has([asker.simulated, simulated], now - AFTERMATH_MS, 'start', 'stop'),
    )
  }

  /** Checks that the reader of a program does not wait for a circle that stands still. */
  checkStandstill(waiter: ProgramAccount): void {
    if (waiter.awaited.length === 0) return
    const known = [waiter, ...this.#knownBy(waiter)]
    const circle = new Set([waiter])
    for (const { awaited } of circle) {
      for (const uuid of awaited) {
        const next = known.find(({ simulated }) => simulated.uuid === uuid)
        // A fault may explain the wait.
        if (next === undefined) return
        circle.add(next)
      }
    }

    const stillMs = this.#clock.now - Math.max(...[...circle].map(({ handledAt }) => handledAt))
    if (stillMs < STANDSTILL_MS) return
    const expected = 'one of the programs that wait for each other to go on'
    this.#report('I31', { node: waiter, expected, seen: `none has for ${Math.round(stillMs)} ms` })
  }

  handleMessage(reader: ProgramAccount, number: number): void {
    const { uuid } = reader.simulated
    reader.handledAt = this.#clock.now
    this.#handled.set(uuid, (this.#handled.get(uuid) ?? new Set()).add(number))
  }

  /** The node has emitted a message while a loop of the program runs. */
  handleArrived(reader: ProgramAccount): void {
    reader.untakenCount++
  }

  /** The loop has taken messages, or has learnt that it has missed them. */
  handleTaken(reader: ProgramAccount, count: number): void {
    reader.untakenCount = Math.max(0, reader.untakenCount - count)
    reader.owedCount = Math.max(0, reader.owedCount - count)
  }

  handleSignal(reader: ProgramAccount): void {
    reader.owedCount = reader.untakenCount
  }

  /** The event `stop` has ended the loop of a program. */
  checkLoopEnd(reader: ProgramAccount): void {
    if (reader.owedCount > 0) this.handleLateEvent(reader, 'a message that waited at the signal')
    reader.untakenCount = 0
    reader.owedCount = 0
  }

  /** A program has got a message or a value after its event `stop`. */
  handleLateEvent(node: ProgramAccount, type: string): void {
    this.#report('I28', { node, expected: 'no message after the event stop', seen: type })
  }

  /** A program has got its event `stop` before its short hook has ended. */
  handleLateHook(node: ProgramAccount): void {
    this.#report('I28', { node, expected: 'the event stop after the hook', seen: 'it before' })
  }

  /** The stop of a program has ended, and no peer has needed any of its data. */
  checkBriefStop(node: ProgramAccount, eventAt: number): void {
    const { now } = this.#clock
    // After a block, a node first meets its peers again.
    const wasBlocked = this.#recentFaults.wasPaused([node.simulated], now - AFTERMATH_MS)
    if (now - eventAt <= BRIEF_STOP_MS || wasBlocked) return
    const seen = `it ${Math.round(now - eventAt)} ms after its event`
    this.#report('I30', { node, expected: 'the end of a stop that owes nothing', seen })
  }

  /** The peers that have to get each kept value. */
  readersAmong(peers: readonly Uuid[]): Uuid[] {
    return [...this.#accounts].flatMap(({ simulated, isKnownReader }) =>
      isKnownReader && isRunning(simulated) && peers.includes(simulated.uuid) ? simulated.uuid : [],
    )
  }

  /** Call this after a calm, when each message has been handled or given up. */
  checkCalm(): void {
    for (const account of this.#accounts) this.#checkMessages(account)

    this.#handled.clear()
    this.ages.handleCalm()
    this.calls.handleCalm()
    for (const account of this.#accounts) {
      account.sent = []
      account.lostCounts.clear()
      if (account.simulated.state !== 'crashed') continue
      this.#accounts.delete(account)
      this.values.forget(account.simulated)
    }
  }

  #checkMessages(sender: ProgramAccount): void {
    if (sender.isCutShort || sender.isWarned) return

    const missingCounts = new Map<Uuid, number>()
    for (const sent of sender.sent) {
      for (const uuid of sent.recipients) {
        if (!this.#hasHandled(uuid, sent))
          missingCounts.set(uuid, 1 + (missingCounts.get(uuid) ?? 0))
      }
    }

    // Messages that have waited in vain for the return of a peer are counted by a problem.
    const problems = sender.simulated.lyre?.problems() ?? []
    const droppedCount = problems.reduce((sum, { count }) => sum + (count ?? 0), 0)

    for (const [uuid, missingCount] of missingCounts) {
      const lostCount = droppedCount + (sender.lostCounts.get(uuid) ?? 0)
      const recipients = this.#accountsOf(uuid)
      // A node confirms a message before its program has handled it.
      if (missingCount <= lostCount || recipients.some(({ isCutShort }) => isCutShort)) continue

      const expected = `${missingCount} unhandled messages to be reported as lost`
      this.#report('I27', { node: sender, peer: recipients[0], expected, seen: `${lostCount}` })
    }
  }

  #accountsOf(uuid: Uuid): ProgramAccount[] {
    return [...this.#accounts].filter(({ simulated }) => simulated.uuid === uuid)
  }

  #hasHandled(uuid: Uuid, { number }: Sent): boolean {
    return this.#handled.get(uuid)?.has(number) === true
  }
}

function isRunning({ state, lyre }: SimulatedNode): boolean {
  return state === 'running' && lyre?.state === 'started'
}
