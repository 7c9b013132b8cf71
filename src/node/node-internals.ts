// What libraries and commands reach inside of a node.

import { channelOfGroup } from '../../protocol/channels/channels.ts'
import type { UnsentCalls } from '../../protocol/peers/effects.ts'
import type { ValueChange } from '../../protocol/values/peer-values.ts'
import { NodeRegistry } from '../base/node-registry.ts'
import type { Describer } from './descriptions/describer.ts'
import type { EventStream } from './events/event-stream.ts'
import type { HeldEvents } from './events/held-events.ts'
import type { LateReaders } from './events/late-readers.ts'
import { SLEPT, UNSENT_CALLS } from './events/library-listeners.ts'
import type { WorkContext } from './loops/work-context.ts'
import type { NodeAssembly } from './node-assembly.ts'
import type { Settings } from './options/settings.ts'
import type { Lifecycle } from './run/lifecycle.ts'
import type { ElapsedTime } from './sleep-watch.ts'

export type { EventStream }

export const INTERNALS = new NodeRegistry<NodeAssembly>()

export function heldEventsOf(lyre: object): HeldEvents {
  return INTERNALS.require(lyre).core.events.held
}

export function lateReadersOf(lyre: object): LateReaders | undefined {
  return INTERNALS.get(lyre)?.core.events.lateReaders
}

export function timeOf(lyre: object): ElapsedTime {
  return INTERNALS.require(lyre).core.driver
}

/** What the calls of a node have to know about outages. */
export function listenToOutages(
  lyre: object,
  handlers: { slept(ms: number): void; unsent(calls: UnsentCalls): void },
): void {
  const { listeners } = INTERNALS.require(lyre).core
  listeners.add(SLEPT, handlers.slept)
  listeners.add(UNSENT_CALLS, handlers.unsent)
}

export function workContextOf(lyre: object): WorkContext {
  return INTERNALS.require(lyre).core.work
}

export function settingsOf(lyre: object): Settings {
  return INTERNALS.require(lyre).core.settings
}

/** The events for another process, which slows its senders only once it is seen to read. */
export function openForwardedStream(lyre: object): EventStream {
  const node = INTERNALS.require(lyre)
  node.announceReader()
  return node.core.events.openStream(undefined, undefined)
}

export function lifecycleOf(lyre: object): Lifecycle {
  return INTERNALS.require(lyre).core.lifecycle
}

/** Asks the recipients of the program's messages now, instead of with the next round of PINGs. */
export function askForConfirmations(lyre: object): void {
  const { harmony, driver } = INTERNALS.require(lyre).core
  harmony.lastDeliveries.requestConfirmations()
  driver.run()
}

/** What startAsProgram() does with a node when a signal comes. */
export const SIGNAL_STEPS = { noteSignal, stopAfterSignal, stopAtExit, awaitsResult, awaitedBy }

/** The running or next stop of this node follows a signal. */
function noteSignal(lyre: object): void {
  lifecycleOf(lyre).noteSignal()
}

/**
 * Stops a node after a signal.
 * @param cleanup resolves when the program's own handler needs the node no longer.
 * @returns for how many milliseconds the handler could use the node.
 */
async function stopAfterSignal(
  lyre: { stop(): Promise<void> },
  cleanup: Promise<void> | undefined,
): Promise<number> {
  const run = lifecycleOf(lyre).latest
  // The handler has called stop() itself, or a stop was under way.
  const mayCleanUp = run.linger === undefined
  const stopped = lyre.stop()
  if (cleanup !== undefined && mayCleanUp) run.awaitCleanup(cleanup)
  await stopped
  return run.cleanupMs
}

/** The process exits after a signal, perhaps before the stop of this node has begun. */
function stopAtExit(lyre: object): void {
  INTERNALS.require(lyre).stopAtExit()
}

/** Whether the program of a stopping node waits for peers, as in a call or in synced(). */
function awaitsResult(lyre: object): boolean {
  const { core, resultWaits } = INTERNALS.require(lyre)
  // One wait is that of the stop itself.
  return core.waiters.pendingCount > 1 || [...resultWaits].some((isWaiting) => isWaiting())
}

/** Something that a stop waits for has happened outside of the node's events. */
export function settleWaits(lyre: object): void {
  INTERNALS.require(lyre).core.waiters.settle()
}

/** What the running stop of a node waits for, such as the names of peers. */
function awaitedBy(lyre: object): string[] {
  return lifecycleOf(lyre).current.awaited?.() ?? []
}

/**
 * Waits as a stop does, until the recipients have confirmed the program's messages.
 * @returns false if some of them may be lost.
 */
export function flushMessages(lyre: object, signal: AbortSignal): Promise<boolean> {
  return INTERNALS.require(lyre).flush(signal)
}

/** Undefined for an object that is no node, such as a mock. */
export function describerOf(lyre: object): Describer | undefined {
  return INTERNALS.get(lyre)?.openDescriber()
}

/** Whether a peer answers and has a connection. A killed one stays listed for seconds without. */
export function isConnected(lyre: object, uuid: string): boolean {
  const { harmony } = INTERNALS.require(lyre).core
  return harmony.peer(uuid)?.state === 'entered' && harmony.reachability(uuid) === 'connected'
}

/** The names of the channels that some peer has open. The node hides their groups from programs. */
export function peerChannelsOf(lyre: object): string[] {
  const groups = INTERNALS.get(lyre)?.core.harmony.peerGroups() ?? []
  return groups.flatMap((group) => channelOfGroup(group) ?? [])
}

/**
 * Subscribes to values without the program seeing them, because a program may assume that each
 * `value` event is for one of its own keys. The listener gets the present values, and each change.
 * @returns a function that ends this.
 * @throws UsageError if a limit is exceeded.
 */
export function wantUnseen(
  lyre: object,
  subscriptions: readonly string[],
  listener: (change: ValueChange) => void,
): () => void {
  return INTERNALS.require(lyre).openValues().wantUnseen(subscriptions, listener)
}

/** Adds a text to the crash record that the node logs if the process exits without stop(). */
export function setLastOutput(lyre: object, text: string): void {
  INTERNALS.require(lyre).core.parts.log.lastOutput = text
}

/** Whether the node would log a crash. */
export function isLogging(lyre: object): boolean {
  return INTERNALS.require(lyre).core.parts.log.diagnostics().log.level !== 'off'
}
