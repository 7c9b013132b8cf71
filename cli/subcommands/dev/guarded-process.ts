// A process of `lyre dev`. All that it starts ends with it, and also if `lyre dev` is killed.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { startGuard } from '../../shared/processes/orphan-guard.ts'
import { HAS_GROUPS, signalGroup } from '../../shared/processes/process-group.ts'
import { createMarker, GRACE_MS, ProcessTree } from '../../shared/processes/process-tree.ts'
import type { Launch } from './launches.ts'

export interface GuardedProcess {
  /** Resolves with how it has ended, such as `exit code 1`. */
  readonly ended: Promise<string>
  /** SIGKILL follows if the process does not end in time. */
  end(signal: 'SIGTERM' | 'SIGKILL'): void
}

/**
 * @param file the entry file of `lyre`.
 * @param print gets each line of its output.
 */
export function startProcess(
  { args, cwd, env }: Launch,
  file: string,
  print: (line: string) => void,
): GuardedProcess {
  const marker = createMarker()
  const guard = startGuard(file, marker)
  // Windows needs no guard: it ends the children that are not detached together with their parent.
  const child = spawn(process.execPath, args, {
    cwd,
    env: { ...env, [marker]: '1' },
    detached: HAS_GROUPS,
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const { pid } = child
  if (pid === undefined) {
    guard.release()
    return { ended: once(child, 'error').then(([error]) => String(error)), end: () => {} }
  }

  guard.watch(pid)
  for (const input of [child.stdout, child.stderr])
    createInterface({ input, crlfDelay: Number.POSITIVE_INFINITY }).on('line', print)

  let killTimer: NodeJS.Timeout | undefined
  const ended = once(child, 'exit').then(([code, signal]) => {
    clearTimeout(killTimer)
    new ProcessTree(pid, marker).kill()
    guard.release()
    return signal ?? `exit code ${code}`
  })
  const end = (signal: NodeJS.Signals): void => {
    signalGroup(pid, signal)
    killTimer ??= setTimeout(signalGroup, GRACE_MS, pid, 'SIGKILL')
  }
  return { ended, end }
}
