// Runs the command of `lyre fetch --monitor`. A program that crashes before it starts its node
// cannot report that, so the updater does.

import { exec } from 'node:child_process'
import { lastLinesOf } from '../../../src/fleet/common/output-tail.ts'
import type { Lyre } from '../../../src/index.ts'
import type { ProcessIo } from '../../shared/process-io.ts'

const INTERVAL_MS = 20_000
/** Three runs in a row have to fail, because an update and its rollback restart the program too. */
const FAILING_MS = 50_000

/**
 * Runs the command until the node stops, and reports the problem `monitor-failed` while it keeps
 * failing.
 */
export function monitor(lyre: Lyre, command: string, variables: ProcessIo['variables']): void {
  let endProblem = (): void => {}
  const round = async ({ signal }: { readonly signal: AbortSignal }): Promise<void> => {
    const failure = await new Promise<string | undefined>((resolve) => {
      exec(command, { env: variables, signal, timeout: INTERVAL_MS }, (error, output, errors) =>
        resolve(
          error ? lastLinesOf(output + errors) || 'the command of --monitor fails' : undefined,
        ),
      )
    })
    if (failure === undefined || signal.aborted) endProblem()
    else endProblem = lyre.report('monitor-failed', failure, { afterMs: FAILING_MS })
  }
  void lyre.every(INTERVAL_MS, round, { name: '--monitor' })
}
