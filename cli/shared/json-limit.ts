// The flag --json-bytes-max of the subcommands that read or pass on the JSON of other programs.

import type { Command } from 'commander'
import { JSON_BYTES_MAX } from '../../json/json-reader.ts'
import type { LyreOptions } from '../../src/index.ts'
import { integer } from './flags.ts'

/** A longer text would exceed what JavaScript engines allow. */
const LIMIT_MAX = 268_435_456

/** The flag. */
export interface JsonLimitSettings {
  readonly jsonBytesMax?: number
}

/** Adds --json-bytes-max. @param what names the limited JSON in the help text. */
export function withJsonLimit(command: Command, what: string): Command {
  return command.option(
    '--json-bytes-max <n>',
    `bytes of JSON in ${what} (default ${JSON_BYTES_MAX})`,
    integer(1_024, LIMIT_MAX),
  )
}

/** The options of a node that the flag sets. */
export function limitsOf({ jsonBytesMax }: JsonLimitSettings): LyreOptions {
  return jsonBytesMax === undefined ? {} : { limits: { jsonBytesMax } }
}
