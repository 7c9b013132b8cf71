// Tells the updater when the program behind `lyre pipe` has sent its first command. The heartbeat
// cannot show that, because the node runs even if the program hangs.

import { writeFileSync } from 'node:fs'
import { uptime } from 'node:os'
import {
  DEFAULT_NAME_VARIABLE,
  type Environment,
  readVariable,
} from '../../node/options/flag-options.ts'

export const HEARTBEAT_VARIABLE = 'LYRE_HEARTBEAT_FOLDER'
export const FIRST_COMMAND_FILE = 'first-command.json'

export interface FirstCommand {
  /** The node of the pipe. */
  readonly uuid: string
  /** Milliseconds since the boot. Missing until the command has come. */
  readonly at?: number
}

/**
 * Does nothing outside an installed project. Call it before the node starts.
 * @returns the function to call at each command.
 */
export function recordFirstCommand(uuid: string, variables: Environment): () => void {
  const folder = readVariable(variables, HEARTBEAT_VARIABLE)
  if (!folder || !readVariable(variables, DEFAULT_NAME_VARIABLE)) return () => {}

  const write = (record: FirstCommand): void => {
    try {
      writeFileSync(`${folder}/${FIRST_COMMAND_FILE}`, JSON.stringify(record))
    } catch {
      // Without the record, the node counts from its start.
    }
  }
  write({ uuid })

  let isRecorded = false
  return () => {
    if (!isRecorded) write({ uuid, at: uptime() * 1_000 })
    isRecorded = true
  }
}
