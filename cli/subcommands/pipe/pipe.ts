// `lyre pipe`: runs a node for a program that reads and writes lines of JSON. Either the program
// starts the pipe, or the pipe starts the program. docs/reference/pipe.md documents the lines.

import { UsageError } from '../../../src/index.ts'
import { openForwardedStream } from '../../../src/node/node-internals.ts'
import { childVariablesOf } from '../../shared/child-environment.ts'
import { hintAtDev } from '../../shared/dev-hint.ts'
import {
  listed,
  type NodeSettings,
  nodeOptions,
  withGroups,
  withHeaders,
  withJson,
  withMetrics,
  withName,
  withNetwork,
} from '../../shared/flags.ts'
import { type JsonLimitSettings, limitsOf, withJsonLimit } from '../../shared/json-limit.ts'
import { serveMetrics } from '../../shared/metrics-server.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { checkProgram } from '../../shared/processes/program-check.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { REAL_NETWORK } from '../../shared/subcommand-runner.ts'
import { PipeConnection } from './connection.ts'
import { runProgram } from './run-program.ts'

/** The flags of `lyre pipe`. */
interface PipeSettings extends NodeSettings, JsonLimitSettings {
  readonly want?: readonly string[]
  readonly wantNothing?: boolean
}

/** Declares the flags and the action of `lyre pipe`. */
export function declare(subcommand: Subcommand): void {
  withJsonLimit(withMetrics(withHeaders(withGroups(withName(subcommand)))), 'a command or a call')
    .usage('[options] [-- command...]')
    .argument('[command...]', 'a program to run, and its arguments, after --')
    .option(
      '--want <key>',
      'get only the values of this key; room/* matches all keys that begin with room/',
      listed,
    )
    .option('--want-nothing', 'get no values, except those of --want')

  withNetwork(withJson(subcommand, 'accepted and not needed: it always writes JSON')).addHelpText(
    'after',
    `
Commands: {"join":"G"}  {"leave":"G"}  {"shout":"G","content":C}
          {"whisper":"uuid or unique name","content":C}
          {"set":"KEY","value":V,"group":"G","keepMs":0}  {"values":true}
          {"waitForPeers":N,"group":"G","timeoutMs":5000}
          {"synced":true,"group":"G","timeoutMs":5000}
          {"peers":true}  {"diagnostics":true}  {"services":true}  {"stop":true}
          {"call":"lamp.set","args":[V],"id":1,"peer":"P","timeoutMs":5000}
          {"cancel":1}
          {"serve":"lamp","methods":["set"]}  {"withdraw":"lamp"}
          {"answer":7,"value":V}  {"answer":7,"error":"why"}
          {"mapGet":"doors","key":"card/*"}  {"mapWatch":"doors","key":"card/*"}
          {"mapSet":"doors","key":"card/17","value":V,"expiresMs":60000}
          {"mapDelete":"doors","key":"card/9"}  {"mapClose":"doors"}
          {"mapSynced":"doors","nodes":["door-1"],"timeoutMs":5000}
          {"mapOpen":"settings","keys":{"minutes":S}}
C is a string, an array of strings, or {"base64":"..."} in place of a string.
V is any JSON or {"base64":"..."}; set without "value" deletes the value.
S is a JSON Schema, for the dashboard's forms and controls. set also takes
"schema":S, and serve takes "arguments":{"set":[S]}.
waitForPeers delays the next commands until N peers are there, and synced until
all nodes have answered. Their group and timeoutMs can be left out. With
"complete":true, peers, values and services also wait for all nodes.
The last reply to a call has "done":true. A served call is an event "call" with
the id for its answer; each value of a stream is an answer with "done":false.
At the end of input, the node waits for its calls, sends what is queued and
stops. With --state, it keeps its maps on the disk.

A program after -- prints commands, and reads events from its standard input.
Its other lines go to standard error. lyre pipe passes on its exit code. If it
fails, the node leaves without a goodbye, so lyre status reports a crash.
If it leaves the reply of a failed command unread, the exit code 0 becomes 1.

Examples:
  lyre pipe --name camera -- python3 camera.py
  lyre pipe --group CHAT
  my-program | lyre pipe --interface 127.0.0.1 --port 5999 > events
  my-program | lyre pipe --name sensor-7 --header kind=thermometer | my-reader`,
  )

  subcommand.hook('preAction', () => checkSeparator(subcommand))
  subcommand.setAction(pipe)
}

/** Without `--`, a stray word would be run, and the pipe would take the program's flags. */
function checkSeparator({ args: command, parent }: Subcommand): void {
  const words = parent?.args ?? []
  const index = words.indexOf('--')
  const countAfter = index < 0 ? 0 : words.length - index - 1
  if (command.length > countAfter) {
    throw new UsageError(`'${command[0]}' is too much. To run it as a program, write -- before it`)
  }
  if (command[0] === '') {
    throw new UsageError('name a program after --, as in lyre pipe -- python3 camera.py')
  }
}

/** @returns the exit code of `command`. Without one: 0, or 1 if output or messages were lost. */
async function pipe(
  settings: PipeSettings,
  io: ProcessIo,
  command: readonly string[],
): Promise<number> {
  const { network = REAL_NETWORK, input, errors } = io
  const [program] = command
  if (program !== undefined) checkProgram(program, io.variables)

  const want = settings.want ?? (settings.wantNothing ? [] : undefined)
  const lyre = network.createLyre({
    ...nodeOptions(settings),
    ...limitsOf(settings),
    want,
    zeroCopy: true,
  })
  hintAtDev(lyre, settings, io)
  for (const group of settings.group ?? []) lyre.join(group)
  await serveMetrics(settings, () => lyre, errors)
  if (program !== undefined) {
    const variables = childVariablesOf(io.variables, settings.state)
    return runProgram(lyre, command, { ...io, variables })
  }

  const events = openForwardedStream(lyre)
  try {
    await lyre.start({ signal: io.signal })
  } catch (error) {
    if (io.signal.aborted) return 0
    throw error
  }

  const connection = new PipeConnection(lyre, events, io)
  let isDelivered: boolean
  try {
    await connection.execute(connection.linesOf(input))
    await connection.finish()
  } finally {
    // Stop the node even if the input cannot be read.
    isDelivered = await connection.close()
    input.destroy()
  }
  return connection.isBroken || !isDelivered ? 1 : 0
}
