// Ends a node whose process exits without stop(). Nothing can wait then, so the node hands the
// operating system what it takes at once, and names the rest in one warning.
// Spec: harmony.md 6.9.

import type { Harmony } from '../../../protocol/peers/harmony.ts'
import type { ProcessEnd } from '../../host/host.ts'
import type { Exit } from '../lifecycle/stop-participant.ts'
import type { Mistakes } from '../mistakes/mistakes.ts'
import type { Links } from '../transport/simulation-hooks.ts'
import type { Linger, Shutdown } from './shutdown.ts'

/** What an exit needs of its node. */
interface ExitingNode {
  readonly harmony: Harmony
  readonly shutdown: Shutdown
  readonly mistakes: Mistakes
  /** Undefined while the node still starts. */
  readonly mesh: Links | undefined
  /** The calls of stop() that have not finished. */
  readonly stops: ReadonlySet<Linger>
}

/** The goodbye follows the program's own handlers, which may still send, log or change the code. */
export function endAtExit(
  node: ExitingNode,
  { code, print, afterHandlers = (step) => step(code) }: ProcessEnd & { readonly type: 'exit' },
): void {
  node.mistakes.printAtExit = print
  sendLastWork(node, code)

  afterHandlers((finalCode) => {
    const exit = sendLastWork(node, finalCode)
    if (finalCode !== 0) return
    node.harmony.sayGoodbye(exit.callees)
    exit.write()
  })
}

function sendLastWork({ harmony, shutdown, mesh, stops }: ExitingNode, code: number): Exit {
  const exit: Exit = {
    unsent: [],
    mistakes: [],
    callees: new Set(),
    write: () => mesh?.flush(),
    isFlushed: (connection, unreadBytes) => mesh?.isFlushed(connection, unreadBytes) === true,
  }
  harmony.sendLatest()
  // Write first, because a handler of a warning may end the process at once.
  exit.write()
  shutdown.exit(exit)

  const isHurried = [...stops].some(({ lingerMs, signal }) => lingerMs === 0 || signal?.aborted)
  shutdown.unsentWarning.handleExit({ ...exit, code, isHurried })
  return exit
}
