// Ends a node whose process exits without stop(). Nothing can wait then, so the node writes as much
// as the operating system accepts immediately, and lists the rest in one warning.
// Spec: harmony.md 6.9.

import type { Harmony } from '../../../protocol/peers/harmony.ts'
import type { ProcessEnd } from '../../host/host.ts'
import type { Exit } from '../lifecycle/stop-participant.ts'
import type { MeshApi } from '../transport/simulation-hooks.ts'
import type { UsageWarnings } from '../usage-warnings/usage-warnings.ts'
import type { Shutdown } from './shutdown.ts'
import type { Linger } from './stop-deadlines.ts'

/** What an exit needs of its node. */
interface ExitingNode {
  readonly harmony: Harmony
  readonly shutdown: Shutdown
  readonly usageWarnings: UsageWarnings
  /** Undefined while the node still starts. */
  readonly mesh: MeshApi | undefined
  /** The calls of stop() that have not finished. */
  readonly stops: ReadonlySet<Linger>
}

/**
 * Runs in Lyre's listener of `exit`, which comes before the program's own listeners. Those may
 * still send, log or change the exit code, so the node sends a second time after them. It says
 * goodbye only after the code 0, because peers should not take a crash for an orderly stop.
 */
export function endAtExit(
  node: ExitingNode,
  { code, print, afterHandlers = (step) => step(code) }: ProcessEnd & { readonly type: 'exit' },
): void {
  node.usageWarnings.printAtExit = print
  sendLastMessages(node, code)

  afterHandlers((finalCode) => {
    const exit = sendLastMessages(node, finalCode)
    if (finalCode !== 0) return
    node.harmony.lastDeliveries.sayGoodbye(exit.callees)
    exit.write()
  })
}

function sendLastMessages({ harmony, shutdown, mesh, stops }: ExitingNode, code: number): Exit {
  const exit: Exit = {
    unsent: [],
    usageWarnings: [],
    callees: new Set(),
    write: () => mesh?.flush(),
    isFlushed: (connection, unreadBytes) => mesh?.isFlushed(connection, unreadBytes) === true,
  }
  harmony.lastDeliveries.sendWaitingShouts()
  // Write first, because a handler of a warning may end the process at once.
  exit.write()
  shutdown.exit(exit)

  const isHurried = [...stops].some(({ lingerMs, signal }) => lingerMs === 0 || signal?.aborted)
  shutdown.unsentWarning.handleExit({ ...exit, code, isHurried })
  return exit
}
