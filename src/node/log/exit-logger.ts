// Logs an uncaught exception or the exit of the process, so that the log shows why the program
// died.

import { withoutMachinery } from '../../../protocol/base/machinery.ts'
import { isSignalCode } from '../../base/signalled-stop.ts'
import type { Host } from '../../host/host.ts'
import { messageOf } from './log-arguments.ts'
import type { Recorder } from './recorder.ts'

/** Logs the end of the process for one node. */
export class ExitLogger {
  readonly #host: Host
  readonly #recorder: Recorder
  /** True from an uncaught exception until the next turn of the event loop. */
  #hasCrashed = false

  constructor(host: Host, recorder: Recorder) {
    this.#host = host
    this.#recorder = recorder
  }

  handleException(error: unknown): void {
    this.#hasCrashed = true
    // The program may have an `uncaughtException` handler and keep running.
    this.#host.clock.defer(() => {
      this.#hasCrashed = false
    })
    const text = `uncaught exception: ${messageOf(error)}`
    this.#recorder.record('error', 'crash', { text, fields: { error: withoutMachinery(error) } })
  }

  /** The process exits while the node runs. */
  handleExit(code: number, lastOutput: string): void {
    // The exception has its record already.
    if (this.#hasCrashed && code !== 0) return
    const ending = `the process has ended with exit code ${code}, without stop()`
    const text = lastOutput === '' ? ending : `${ending}\n${lastOutput}`
    const details = { text, fields: { code } }
    if (code === 0 || isSignalCode(code)) this.#recorder.record('info', 'stop', details)
    else this.#recorder.record('error', 'crash', details)
  }
}
