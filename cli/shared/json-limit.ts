// The flag --json-bytes-max of the subcommands that read or pass on the JSON of other programs.

import type { Command } from 'commander'
import type { LyreOptions } from '../../src/index.ts'
import { JSON_BYTES_MAX } from '../../src/json-lines/json-reader.ts'
import { integer } from './flags.ts'

/**
 * The largest value of --json-bytes-max. Longer strings would exceed the limits of JavaScript
 * engines.
 */
const LIMIT_MAX = 268_435_456

/** The value of --json-bytes-max. */
export interface JsonLimitSettings {
  readonly jsonBytesMax?: number
}

/**
 * Adds --json-bytes-max.
 * @param what names the limited JSON in the help text.
 */
export function withJsonLimit(command: Command, what: string): Command {
  return command.option(
    '--json-bytes-max <n>',
    `bytes of JSON in ${what} (default ${JSON_BYTES_MAX})`,
    integer(1_024, LIMIT_MAX),
  )
}

/** Converts --json-bytes-max into node options. */
export function limitsOf({ jsonBytesMax }: JsonLimitSettings): LyreOptions {
  return jsonBytesMax === undefined ? {} : { limits: { jsonBytesMax } }
}
