// Shared by `lyre leader run` and `vote`: runs a node that takes part in an election, and reports
// leaders and warnings.

import { sanitize } from '../../../src/base/wording.ts'
import { type Lyre, UsageError } from '../../../src/index.ts'
import { type Leader, vote, watchLeader } from '../../../src/libraries/leaders/index.ts'
import { warningLines } from '../../shared/event-formatter.ts'
import type { NodeSettings } from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { type Visit, visit } from '../../shared/subcommand-runner.ts'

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
 * @param options `print` writes a line of text. `work` takes part in the role, and ends when the
 *   node stops.
 */
export async function takePart(
  { lyre, output, signal, printJson, warn }: Visit,
  role: string,
  { print, work }: { print(line: string): void; work(): Promise<unknown> },
): Promise<void> {
  lyre.on('warning', (warning) => {
    if (!WARNINGS.includes(warning.code)) return
    warn(warningLines(warning).join('\n'))
    printJson({ event: 'warning', time: Date.now(), code: warning.code, text: warning.text })
  })
  signal.addEventListener('abort', () => {
    if (output.broken) warn(`the output was closed, so this node leaves the role ${sanitize(role)}`)
  })

  const working = work()
  const start = async () => {
    // Let `work` reject invalid options before the node joins the network.
    await Promise.race([working, new Promise<void>((resolve) => lyre.clock.defer(resolve))])
    watchLeader(lyre, role, (leader) => {
      print(describeLeader(lyre, role, leader))
      printJson({ event: 'leader', time: Date.now(), role, leader: leader ?? null })
    })

    await lyre.start({ signal })
    const { uuid, name, endpoint } = lyre
    print(`${sanitize(name)} waits for a leader of ${sanitize(role)}`)
    printJson({ event: 'start', time: Date.now(), uuid, name, endpoint, role })
  }

  await Promise.all([working, start()])
}

function describeLeader({ uuid }: Lyre, role: string, leader: Leader | undefined): string {
  if (leader === undefined) return `${sanitize(role)} has no leader`
  const name = `${sanitize(leader.name)}${leader.uuid === uuid ? ' (this node)' : ''}`
  return `${name} leads ${sanitize(role)}${leader.term === undefined ? '' : `, term ${leader.term}`}`
}

/** The action of `lyre leader vote`. */
export function castVotes(settings: RoleSettings, io: ProcessIo, role: string): Promise<number> {
  const voters = votersOf(settings)
  if (voters === 'none') throw new UsageError('a role with --voters none needs no voter')
  return visit(settings, io, async (visit) => {
    const { lyre, print } = visit
    const done = new AbortController()
    const signal = AbortSignal.any([visit.signal, done.signal])
    const work = () => vote(lyre, role, { voters, leaseMs: settings.lease, signal })
    // Abort vote() in any case: after a failed start, it would keep waiting for the node to start.
    await takePart(visit, role, { print, work }).finally(() => done.abort())
    return 0
  })
}
