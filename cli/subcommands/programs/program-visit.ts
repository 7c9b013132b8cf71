// The flags, the node and the error messages that `lyre output` and `lyre restart` share.

import type { Command } from 'commander'
import { sanitize } from '../../../src/base/wording.ts'
import {
  type NodeSettings,
  parseText,
  type WaitSettings,
  withJson,
  withName,
  withNetwork,
  withWait,
} from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { projectOf } from '../../shared/project.ts'
import { type Visit, visit } from '../../shared/subcommand-runner.ts'
import { type Selection, targetsIn } from './targets.ts'
import { CLIENT_HEADER, UpdaterClient } from './updater-client.ts'

export const WAIT_MS = 4_000

export type ProgramSettings = NodeSettings & WaitSettings

/** The context of both commands. Its node is started. */
export interface ProgramVisit extends Visit, Selection {
  readonly client: UpdaterClient
  readonly projectName?: string | undefined
  readonly waitMs: number
  /** Reports what was left out, and makes the exit code 1. */
  fail(why: string, machine?: string, hints?: readonly string[]): void
  hasFailed(): boolean
}

export function withMachineSearch(command: Command): Command {
  command.option('--group <group>', 'only machines of this group', (group: string) => [
    parseText(group),
  ])
  withWait(command, 'how long to look for machines', { ms: WAIT_MS })
  return withNetwork(withJson(withName(command)))
}

/** @returns the exit code. */
export function visitPrograms(
  settings: ProgramSettings & Pick<Selection, 'targets'>,
  io: ProcessIo,
  act: (visit: ProgramVisit) => Promise<void>,
): Promise<number> {
  const project = settings.group === undefined ? projectOf(settings, io) : undefined
  const targets = project ? targetsIn(project, settings.targets) : settings.targets
  const options = { headers: { [CLIENT_HEADER]: 'yes' } }
  return visit({ ...settings, group: [], options, isObserver: true }, io, async (context) => {
    const client = new UpdaterClient(context)
    await context.lyre.start({ signal: context.signal })

    let hasFailed = false
    await act({
      ...context,
      client,
      targets,
      projectName: project?.name,
      group: settings.group?.[0],
      waitMs: settings.wait,
      hasFailed: () => hasFailed,
      fail(why, machine, hints = []) {
        // Ctrl-C rejects all requests, which is no failure of a machine.
        if (context.signal.aborted) return
        hasFailed = true
        const lines = why.split('\n').map((line) => sanitize(line))
        context.printError(lines.join('\n  '), hints, { machine: machine ?? null })
      },
    })
    return hasFailed ? 1 : 0
  })
}
