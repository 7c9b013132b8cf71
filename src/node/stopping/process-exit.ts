// Ends a node whose process exits without stop(). Nothing can wait then, so the node writes as much
// as the operating system accepts immediately, and lists the rest in one warning.
// Spec: harmony.md 6.9.

import { isSignalCode } from '../../base/signalled-stop.ts'
import type { ProcessEnd } from '../../host/host.ts'
import type { NodeCore } from '../node-core.ts'
import type { Exit } from '../run/stop-tasks.ts'
import type { UnsentWarning } from './unsent-warning.ts'

/**
 * Runs in Lyre's listener of `exit`, which comes before the program's own listeners. Those may
 * still send, log or change the exit code, so the node sends a second time after them. It says
 * goodbye only after the code 0 or that of a signal, because peers should not take a crash for an
 * orderly stop.
 */
export function endAtExit(
  node: NodeCore,
  warning: UnsentWarning,
  { code, print, afterHandlers = (step) => step(code) }: ProcessEnd & { readonly type: 'exit' },
): void {
  node.driver.writesAtOnce = true
  node.sender.reunion.end()
  node.usageWarnings.printAtExit = print
  sendLastMessages(node, warning, code)

  afterHandlers((finalCode) => {
    const exit = sendLastMessages(node, warning, finalCode)
    if (finalCode !== 0 && !isSignalCode(finalCode)) return
    node.harmony.lastDeliveries.sayGoodbye(exit.callees)
    exit.write()
  })
}

function sendLastMessages(
  { driver, harmony, lifecycle }: NodeCore,
  warning: UnsentWarning,
  code: number,
): Exit {
  const run = lifecycle.current
  const mesh = run.network?.mesh
  const exit: Exit = {
    unsent: [],
    usageWarnings: [],
    callees: new Set(),
    write: () => mesh?.flush(),
    isFlushed: (connection, unreadBytes) =>
      !driver.mayHaveDeadConnections && mesh?.isFlushed(connection, unreadBytes) === true,
  }
  harmony.lastDeliveries.sendWaitingShouts()
  // Write first, because a handler of a warning may end the process at once.
  exit.write()
  for (const task of run.tasksOf('exit')) task(exit)
  exit.unsent.push(...warning.describe(harmony.lastDeliveries.listUnsent(exit.isFlushed)))

  const isHurried = run.linger?.lingerMs === 0 || run.linger?.signal?.aborted === true
  warning.handleExit({ ...exit, code, isHurried })
  return exit
}
