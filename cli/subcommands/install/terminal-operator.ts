// Connects the fleet code to the flags, the terminal and the other commands.

import { sanitize } from '../../../src/base/wording.ts'
import { createInstaller, type Installer } from '../../../src/fleet/installer/installer.ts'
import { packageOf } from '../../../src/fleet/installer/lyre-package-files.ts'
import { packLyre } from '../../../src/fleet/laptop/bootstrap.ts'
import { SshConnections } from '../../../src/fleet/laptop/connections.ts'
import type { Operator } from '../../../src/fleet/laptop/operator.ts'
import type { Run } from '../../../src/fleet/laptop/run.ts'
import type { Target } from '../../../src/fleet/laptop/ssh.ts'
import type { Wanted } from '../../../src/fleet/plan/wanted.ts'
import { keyFileOf } from '../../shared/key-advice.ts'
import { hintsOfSearch } from '../../shared/peer-flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { VisitHooks } from '../../shared/subcommand-runner.ts'
import { visit } from '../../shared/subcommand-runner.ts'
import { askYesOrNo } from '../../terminal/prompts.ts'
import { machineName } from '../device-list/flags.ts'
import { createList } from '../devices/create-list.ts'
import { requireConsent } from '../devices/project-rules.ts'
import { finishReplacement } from '../devices/replacement.ts'
import { refuseFirstKeyUnderSudo } from '../keys/first-key.ts'
import { reviewAfterChange } from '../map/unauthorized-entries.ts'
import type { InstallFlags } from './flags.ts'
import { HostsReport } from './hosts-report.ts'
import { ProjectReport } from './project-report.ts'
import { Passwords } from './sudo-passwords.ts'
import { flagsToRepeat } from './usage.ts'

const REPLACEMENT_MS = 5_000

/** Gives `act` the connections to the wanted machines, and closes them afterwards. */
export async function runOverSsh<Result>(
  wanted: Wanted,
  flags: InstallFlags,
  io: ProcessIo,
  hooks: VisitHooks,
  act: (run: Run) => Promise<Result>,
): Promise<Result> {
  const { app, project, machines } = wanted
  // A project creates its key if there is none.
  const keys = project && !flags.local && { key: flags.key ?? keyFileOf(flags, io) }
  if (keys && !flags.remove && !flags.dryRun) refuseFirstKeyUnderSudo(flags, io)
  const operator = createOperator({ ...flags, ...keys }, io, hooks)
  const progress = project
    ? new ProjectReport(hooks, machines, project, flagsToRepeat(flags))
    : new HostsReport(hooks, machines)

  let here: Installer | undefined
  let connections: SshConnections | undefined
  const open = async (host: string): Promise<Target> => {
    if (flags.local) {
      here = createInstaller(app, io)
      return here
    }
    const { signal, variables } = operator
    if (connections === undefined) progress.begin()
    connections ??= new SshConnections(
      { app, signal, variables, pack: packLyre(packageOf(io.file)) },
      new Passwords(io),
    )
    return await connections.open(host)
  }

  try {
    return await act({ wanted, operator, progress, open })
  } finally {
    await (here ?? connections)?.close()
  }
}

export function createOperator(flags: InstallFlags, given: ProcessIo, hooks: VisitHooks): Operator {
  // --group applies only to the installed machines.
  const { group: _, ...network } = flags
  const io = { ...given, signal: hooks.signal }

  return {
    ...hooks,
    variables: io.variables,
    key: flags.key,
    pairing: { deviceKey: flags.deviceKey, interface: flags.interface, scan: flags.scan },
    async ask(question, byDefault) {
      await hooks.output.ready()
      return await askYesOrNo(io, sanitize(question), hooks.signal, byDefault)
    },
    consent: (action) => requireConsent(hooks, action, flags, io),

    async visit(act, options) {
      let acted: ReturnType<typeof act> | undefined
      // Many machines may have a visit at once, and each one listens to its signal.
      const signal = AbortSignal.any([io.signal])
      await visit({ ...network, ...options }, { ...io, signal }, (context) => {
        acted = act({
          ...context,
          hints: () => hintsOfSearch(context.lyre),
          reviewMaps: () => reviewAfterChange(context, flags, io),
        })
        return acted.then(() => 0)
      })
      io.signal.throwIfAborted()
      return await (acted as ReturnType<typeof act>)
    },

    async createList(project) {
      const own = machineName()
      const name = project.machines.some((machine) => machine.name === own) ? `${own}-owner` : own
      await createList(hooks, { ...flags, name }, io, project)
    },

    finishReplacement: async (name) =>
      (await finishReplacement({ ...network, wait: REPLACEMENT_MS }, io, name)) === 0,
  }
}
