// When a node ends, saves the records that no collector has, or warns the program that they are
// lost.
// Spec: log.md 8.

import { createWarning } from '../../base/warn.ts'
import type { WarningEvent } from '../warnings/warning-event.ts'
import type { LogOutputs } from './log-outputs.ts'
import type { Recorder } from './recorder.ts'

const UNSENT = 'the node has ended, and records in its log have reached no collector'
const KEEP = 'set the option state (--state), which keeps them for the next start'
/** From this many earlier runs in the state folder, the next start is no remedy any more. */
const WAITING_RUNS_MAX = 2

/** Saves the undelivered records of one node. */
export class LogSaver {
  readonly #outlets: LogOutputs
  readonly #recorder: Recorder
  readonly #warn: (warning: WarningEvent) => void
  /** Set if records have reached no collector. `lacksCollector`: the node knows that none runs. */
  #unsent: { readonly lacksCollector: boolean } | undefined
  /** Since the last start. A handler may log the warning, which leaves a further unsent record. */
  #hasWarned = false

  constructor(outlets: LogOutputs, recorder: Recorder, warn: (warning: WarningEvent) => void) {
    this.#outlets = outlets
    this.#recorder = recorder
    this.#warn = warn
  }

  start(): void {
    this.#hasWarned = false
  }

  /** Notes whether records are unsent. Call it while the collectors are still peers. */
  noteUnsent(how: { readonly isFlushed: boolean }): void {
    const outlets = this.#outlets
    this.#unsent = outlets.hasUnsent(how) ? { lacksCollector: outlets.lacksCollector } : undefined
  }

  /** Saves undelivered records in the state folder, or warns the program that they are lost. */
  save(): void {
    const isSaved = this.#outlets.save()
    const runCount = this.#outlets.waitingRunCount
    const isMissed = this.#unsent !== undefined && this.#recorder.hasImportant
    this.#recorder.hasImportant = false
    if (!isMissed || this.#hasWarned || (isSaved && runCount < WAITING_RUNS_MAX)) return

    this.#hasWarned = true
    const text = isSaved
      ? `${UNSENT}, nor have those of ${runCount} earlier runs in its state folder: check that lyre log --save runs, and that the program awaits start()`
      : this.#unsent?.lacksCollector
        ? `${UNSENT}: run lyre log --save, or ${KEEP}`
        : `${UNSENT} in time: ${KEEP}, or await stop() with a longer lingerMs`
    this.#warn(createWarning('log-unsent', text))
    // The warning is a record too, which must not leave a timer behind.
    this.#outlets.save()
  }

  /** The process exits, so no acknowledgement can arrive any more. */
  saveAtExit(): void {
    this.noteUnsent({ isFlushed: true })
    this.save()
  }
}
