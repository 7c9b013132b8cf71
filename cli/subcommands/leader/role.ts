// Shared by `lyre leader run` and `vote`: runs a node that takes part in an election, and reports leaders and warnings.

import { type Lyre, UsageError } from '../../../src/index.ts'
import { type Leader, vote, watchLeader } from '../../../src/libraries/leaders/index.ts'
import type { NodeSettings } from '../../shared/flags.ts'
import type { Surroundings } from '../../shared/surroundings.ts'
import { type Visit, visit } from '../../shared/visit.ts'
import { warningLines } from '../../shared/words.ts'
import { clean } from '../../terminal/controls.ts'

/** The flags of `lyre leader run` and `vote`. */
export interface RoleSettings extends NodeSettings {
  readonly voters?: readonly string[]
  /** Milliseconds. */
  readonly lease?: number
}

const WARNINGS: readonly string[] = [
  'no-majority',
  'no-leader',
  'voters-differ',
  'vote-unsaved',
  'no-failover',
  'voter-absent',
  'work-failed',
  'outsider',
]

/** @throws UsageError if --voters is missing. */
export function votersOf({ voters }: RoleSettings): readonly string[] | 'none' {
  if (voters !== undefined) return voters.join() === 'none' ? 'none' : voters
  throw new UsageError('name the nodes that elect the leader: --voters a,b,c')
}

/**
 * Starts the node, and reports leaders and warnings until `work` is done.
 * @param options `print` writes a line of text. `work` takes part in the role, and ends when the node stops.
 */
export async function takePart(
  { lyre, output, signal, tell, warn }: Visit,
  role: string,
  { print, work }: { print(line: string): void; work(): Promise<unknown> },
): Promise<void> {
  lyre.on('warning', (warning) => {
    if (!WARNINGS.includes(warning.code)) return
    warn(warningLines(warning).join('\n'))
    tell({ event: 'warning', time: Date.now(), code: warning.code, text: warning.text })
  })
  signal.addEventListener('abort', () => {
    if (output.broken) warn(`the output was closed, so this node leaves the role ${clean(role)}`)
  })
  const working = work()
  const start = async () => {
    // Let `work` reject invalid options before the node joins the network.
    await Promise.race([working, new Promise<void>((resolve) => lyre.clock.defer(resolve))])
    watchLeader(lyre, role, (leader) => {
      print(describeLeader(lyre, role, leader))
      tell({ event: 'leader', time: Date.now(), role, leader: leader ?? null })
    })
    await lyre.start({ signal })
    const { uuid, name, endpoint } = lyre
    print(`${clean(name)} waits for a leader of ${clean(role)}`)
    tell({ event: 'start', time: Date.now(), uuid, name, endpoint, role })
  }
  await Promise.all([working, start()])
}

function describeLeader({ uuid }: Lyre, role: string, leader: Leader | undefined): string {
  if (leader === undefined) return `${clean(role)} has no leader`
  const name = `${clean(leader.name)}${leader.uuid === uuid ? ' (this node)' : ''}`
  return `${name} leads ${clean(role)}${leader.term === undefined ? '' : `, term ${leader.term}`}`
}

/** The action of `lyre leader vote`. */
export function castVotes(
  settings: RoleSettings,
  surroundings: Surroundings,
  role: string,
): Promise<number> {
  const voters = votersOf(settings)
  if (voters === 'none') throw new UsageError('a role with --voters none needs no voter')
  return visit({ ...settings, options: { want: [] } }, surroundings, async (visit) => {
    const { lyre, say } = visit
    const done = new AbortController()
    const signal = AbortSignal.any([visit.signal, done.signal])
    const work = () => vote(lyre, role, { voters, leaseMs: settings.lease, signal })
    // Abort vote() in any case: after a failed start, it would keep waiting for the node to start.
    await takePart(visit, role, { print: say, work }).finally(() => done.abort())
    return 0
  })
}
