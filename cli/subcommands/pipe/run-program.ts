// `lyre pipe -- COMMAND`: the node lives as long as the program, and crashes if the program fails.

import type { Writable } from 'node:stream'
import { setImmediate, setTimeout as sleep } from 'node:timers/promises'
import { recordFirstCommand } from '../../../src/fleet/systemd/first-command.ts'
import type { Lyre } from '../../../src/index.ts'
import { isLogging, openForwardedStream, setLastOutput } from '../../../src/node/node-internals.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { SIGNALLED } from '../../shared/processes/process-tree.ts'
import { unlessAborted } from '../../shared/subcommand-runner.ts'
import { type Lines, PipeConnection } from './connection.ts'
import { ProgramLog } from './program-log.ts'
import { type ProgramProcess, startProgram } from './program-process.ts'

/** How long the last commands of a program may take after a signal to it or to the pipe. */
const AFTER_SIGNAL_MS = 500
/** A script may wait for its peers, send an alarm and exit with 1, so its commands get longer. */
const AFTER_FAILURE_MS = 10_000
const FLUSH_MS = 1_000
const EXIT_USAGE = 2

/**
 * Starts the node, and then the program.
 * @returns the exit code.
 */
export async function runProgram(
  lyre: Lyre,
  command: readonly string[],
  io: ProcessIo,
): Promise<number> {
  const { errors, signal } = io
  const [name] = command
  const log = new ProgramLog(errors)
  const crash = (why: string, code: number): Promise<never> => {
    log.warn(why)
    return exitWithoutGoodbye(code, errors)
  }

  const onCommand = recordFirstCommand(lyre.uuid, io.variables)
  const events = openForwardedStream(lyre)
  try {
    await lyre.start({ signal })
  } catch (error) {
    if (signal.aborted) return 0
    throw error
  }

  const program = await startProgram(command, {
    ...io,
    errorsTo: isLogging(lyre) ? errors : undefined,
    warn: (text) => log.warn(text),
    onUnread: (bytes) => log.handleUnread(bytes),
    onRead: () => events.backlog?.handleProgress(),
  }).catch(({ code }: NodeJS.ErrnoException) =>
    crash(`${name} cannot be run (${code}): check its path and its interpreter`, EXIT_USAGE),
  )
  const deadline = deadlineOf(program, signal)
  const connection = new PipeConnection(lyre, events, {
    output: program.input,
    errors,
    signal: deadline,
    reportsReads: true,
    onLine: (line, isDropped) => log.handleLine(line, isDropped),
    onStall: () => log.warn(`replies are dropped until ${name} reads its standard input`),
  })
  const lines = connection.linesOf(program.output, `the output of ${name}`)
  const commands = log.commandsOf(lines, onCommand)
  const isStopped = await connection
    .execute(commands)
    .catch(({ message }: Error) => crash(message, 1))

  // After a stop command, the program may wait for the end of its input.
  if (!isStopped || deadline.aborted) {
    const code = await program.ended
    if (code !== 0 && !signal.aborted) {
      if (!(await connection.flush())) log.warn(`the last commands of ${name} may not be done`)
      setLastOutput(lyre, await program.lastErrors)
      return crash(`${name} has failed with exit code ${code}`, code)
    }
  }

  const rest = unlessAborted(discard(commands), deadline)
  await connection.finish()
  const isDelivered = await connection.close()
  const written = new Promise((resolve) => program.input.end(resolve))
  await rest
  program.output.destroy()

  // A program that ends by the forwarded signal has done what it was asked to do.
  const code = await program.ended
  if (code !== 0 || signal.aborted) return code === signal.reason ? 0 : code
  await written
  return isDelivered && !log.hasUnreadFailure ? 0 : 1
}

/** Aborts some time after the program has ended, if it has failed or `signal` is aborted. */
function deadlineOf({ ended }: ProgramProcess, signal: AbortSignal): AbortSignal {
  const deadline = new AbortController()
  const abortAfter = (ms: number): void => void setTimeout(() => deadline.abort(), ms).unref()
  void ended.then((code) => {
    signal.addEventListener('abort', () => abortAfter(AFTER_SIGNAL_MS))
    if (code > SIGNALLED || signal.aborted) abortAfter(AFTER_SIGNAL_MS)
    else if (code !== 0) abortAfter(AFTER_FAILURE_MS)
  })
  return deadline.signal
}

/** Reads to the end, so that the program can still print after its node has stopped. */
async function discard(commands: Lines): Promise<void> {
  for await (const _ of commands);
}

/** Ends this process while its node runs, so that peers see the same as after any other crash. */
async function exitWithoutGoodbye(code: number, errors: Writable): Promise<never> {
  await Promise.race([new Promise((resolve) => errors.write('', resolve)), sleep(FLUSH_MS)])
  // The node writes the program's last messages at the end of this turn of the event loop.
  await setImmediate()
  process.exit(code)
}
