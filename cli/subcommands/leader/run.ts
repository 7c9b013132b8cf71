// `lyre leader run`: contends for a role, and lets the watchdog run a command during each term.

import { sanitize } from '../../../src/base/wording.ts'
import { type Leadership, whileLeader } from '../../../src/libraries/leaders/index.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { createMarker } from '../../shared/processes/process-tree.ts'
import { checkProgram } from '../../shared/processes/program-check.ts'
import { visit } from '../../shared/subcommand-runner.ts'
import { type RoleSettings, takePart, votersOf } from './election.ts'
import { environmentOf } from './environment.ts'
import { Relay } from './output-relay.ts'
import type { Ending } from './watchdog-messages.ts'
import { WatchdogProcess } from './watchdog-process.ts'

/** @returns the exit code of the command, if it ends by itself. */
export async function runWhileLeader(
  settings: RoleSettings,
  io: ProcessIo,
  role: string,
  command: readonly string[],
): Promise<number> {
  const voters = votersOf(settings)
  // Check it now, because a standby would otherwise notice a typo only at failover.
  checkProgram(command[0] ?? '', io.variables)
  const watchdog = new WatchdogProcess(io.file)
  const output = new Relay(io.output, (fd, text) => watchdog.write(fd, text))
  const errors = new Relay(io.errors, (fd, text) => watchdog.write(fd, text))
  try {
    return await contend(settings, { ...io, output, errors }, { role, voters, command, watchdog })
  } finally {
    await Promise.all([output, errors].map((relay) => relay.close(io.signal)))
    await watchdog.close()
  }
}

function contend(
  settings: RoleSettings,
  io: ProcessIo,
  {
    role,
    voters,
    command,
    watchdog,
  }: {
    readonly role: string
    readonly voters: readonly string[] | 'none'
    readonly command: readonly string[]
    readonly watchdog: WatchdogProcess
  },
): Promise<number> {
  const { lease: leaseMs, json } = settings
  const [program = ''] = command

  return visit(settings, io, async (visit) => {
    const { lyre, printJson, warn } = visit
    // Standard output belongs to the command, or to the lines of JSON.
    const report = (line: string) => json || warn(line)

    const done = new AbortController()
    const signal = AbortSignal.any([visit.signal, done.signal])
    let result: number | Error | undefined
    const finish = (given: number | Error) => {
      result ??= given
      done.abort()
    }
    void watchdog.ended.then((why) => finish(new Error(`the watchdog is gone: ${why}`)))

    const lead = async (leadership: Leadership) => {
      const { term } = leadership
      const variables = environmentOf(io.variables, {
        name: lyre.name,
        state: settings.state,
        term,
      })

      printJson({ event: 'run', time: Date.now(), role, term })
      const job = { command, variables, mark: createMarker(), output: json ? 2 : 1 } as const
      const ending = await watchdog.run(job, leadership, lyre.clock)

      const code = ending.cause === 'exit' ? ending.code : undefined
      report(describeEnding(sanitize(program), ending))
      printJson({ event: 'end', time: Date.now(), role, term, code })

      if (code !== undefined) finish(code)
      if (ending.cause === 'unstarted') finish(new Error(ending.message))
      if (ending.cause === 'survived') {
        const text = `the processes ${ending.pids.join(', ')} of ${sanitize(program)} may run beside the next leader: end them, and run the command without sudo`
        finish(new Error(text))
      }
    }

    const work = async () => {
      // Loop to contend again, because the command ends before the term does if a lease renewal
      // reaches the watchdog too late.
      while (!signal.aborted) await whileLeader(lyre, role, lead, { voters, leaseMs, signal })
    }

    try {
      await Promise.race([watchdog.ready, watchdog.ended])
      await takePart(visit, role, { print: report, work })
      if (result instanceof Error) throw result
      return result ?? 0
    } finally {
      done.abort()
    }
  })
}

function describeEnding(program: string, ending: Ending): string {
  if (ending.cause === 'exit') return `${program} ended with ${ending.code}; this node resigns`
  if (ending.cause === 'survived') return `${program} could not be ended`
  return ending.cause === 'ended' ? `${program} was ended` : `${program} could not be started`
}
