// `lyre set`: publishes a live value to all peers. The value lives as long as its node, so the
// command runs until a signal arrives.

import { sanitize } from '../../src/base/wording.ts'
import { UsageError } from '../../src/index.ts'
import { parseData } from '../../src/json-lines/argument-parser.ts'
import { readLines } from '../../src/json-lines/line-reader.ts'
import { showValue } from '../shared/event-formatter.ts'
import {
  type NodeSettings,
  parseDuration,
  parseText,
  USER_NAME,
  withHeaders,
  withJson,
  withName,
  withNetwork,
} from '../shared/flags.ts'
import type { ProcessIo } from '../shared/process-io.ts'
import type { Subcommand } from '../shared/subcommand.ts'
import { type Visit, visit } from '../shared/subcommand-runner.ts'
import { defaultName } from '../shared/user-identity.ts'

/** The flags of `lyre set`. */
interface SetSettings extends NodeSettings {
  /** How long others keep the value after this node is gone, in milliseconds. */
  readonly keep?: number
}

/** A node can publish at most 64 KiB. */
const LINE_BYTES_MAX = 65_536

/** Declares the flags and the action of `lyre set`. */
export function declare(subcommand: Subcommand): void {
  subcommand
    .argument('<key>', 'what the value is about, such as temperature')
    .argument('<value>', 'JSON, or else a string; - reads a new value from each line of input')
    .option('--group <group>', 'only members of this group get it', (group: string) => [
      parseText(group),
    ])
    .option('--keep <duration>', 'others keep it for so long after this ends', parseDuration)
  withNetwork(withJson(withHeaders(withName(subcommand, USER_NAME)))).addHelpText(
    'after',
    `
Peers that come later get the value, too. It is gone when this command ends:
press Ctrl-C. cmd.exe and PowerShell remove the double quotes of JSON: pass it
as a line of input.

Examples:
  lyre set door open
  lyre set battery 80 --keep 10m
  vmstat 5 | lyre set load - --name server`,
  )
  subcommand.setAction(setValue)
}

function setValue(
  settings: SetSettings,
  io: ProcessIo,
  key: string,
  argument: string,
): Promise<number> {
  const { name = defaultName(), keep: keepMs, group: [group] = [] } = settings
  // Join no group, because a node can publish a value to a group without being a member.
  return visit({ ...settings, name, group: [] }, io, async (visit) => {
    const { lyre, signal, print, printJson, warn } = visit

    const warned = new Set<string>()
    const set = (line: string) => {
      const { value, warning } = parseData(line, lyre.limits.jsonBytesMax)
      lyre.set(key, value, { group, keepMs })
      // Print each warning only once, even for a stream of input lines.
      if (warning !== undefined && !warned.has(warning)) {
        warned.add(warning)
        warn(`the value ${warning}`)
      }
      print(`${sanitize(key)}  ${showValue(value)}`)
      printJson({ reply: 'set', key, value })
    }

    // For standard input, first set the key to undefined, so that an invalid key or flag fails
    // before any line is read.
    if (argument === '-') lyre.set(key, undefined, { group, keepMs })
    else set(argument)

    const events = lyre.events({ signal })
    await lyre.start({ signal })
    if (argument === '-') await readValues(io, visit, set)
    for await (const _ of events);
    return 0
  })
}

/**
 * Sets each line of standard input, until it ends or a signal arrives. After a bad line, the last
 * value stays.
 */
async function readValues(
  { input, errors }: ProcessIo,
  { signal, output, printError }: Visit,
  set: (line: string) => void,
): Promise<void> {
  const leave = () => input.destroy()
  signal.addEventListener('abort', leave)

  try {
    for await (const lines of readLines(input, LINE_BYTES_MAX)) {
      for (const line of lines) {
        try {
          if (typeof line !== 'string') throw new UsageError(line.message)
          set(line)
        } catch (error) {
          if (!(error instanceof UsageError)) throw error
          // Skip the message while standard error is blocked, because unread messages would fill
          // the memory.
          if (!errors.writableNeedDrain) printError(sanitize(error.message), [])
        }
        await output.ready()
      }
    }
  } catch (error) {
    if (!signal.aborted) throw error
  }

  signal.removeEventListener('abort', leave)
}
