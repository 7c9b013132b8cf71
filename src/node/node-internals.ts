// What libraries and commands reach inside of a node.

import { requireInternals } from '../base/internals.ts'
import type { Shutdown } from './ending/shutdown.ts'
import type { WorkContext } from './lifecycle/work-context.ts'
import type { Settings } from './options/settings.ts'
import type { EventStream } from './reporting/event-stream.ts'
import type { HeldEvents } from './reporting/held-events.ts'

export type { EventStream }

export function heldEventsOf(lyre: object): HeldEvents {
  return requireInternals(lyre).events.held
}

export function workContextOf(lyre: object): WorkContext {
  return requireInternals(lyre).work
}

export function settingsOf(lyre: object): Settings {
  return requireInternals(lyre).settings
}

/** The events for another process, which slows its senders only once it is seen to read. */
export function openForwardedStream(lyre: object): EventStream {
  return requireInternals(lyre).events.openStream(undefined, undefined)
}

export function shutdownOf(lyre: object): Shutdown {
  return requireInternals(lyre).shutdown
}

/** Adds a text to the crash record that the node logs if the process exits without stop(). */
export function setLastOutput(lyre: object, text: string): void {
  requireInternals(lyre).driver.log.lastOutput = text
}

/** Whether the node would log a crash. */
export function isLogging(lyre: object): boolean {
  return requireInternals(lyre).driver.log.diagnostics().log.level !== 'off'
}
