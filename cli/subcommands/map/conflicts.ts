// `lyre map get --conflicts`: prints the values that have lost a conflict, beside the kept ones.

import { sanitize } from '../../../src/base/wording.ts'
import type { Synced } from '../../../src/index.ts'
import { valueToJson } from '../../../src/json-lines/data.ts'
import { matching, sidesToJson } from '../../../src/json-lines/maps.ts'
import type { MapConflict, MapEntry, SharedMap } from '../../../src/libraries/maps/index.ts'
import { completenessOf } from '../../../src/visitors/incomplete-results.ts'
import { formatTime } from '../../shared/event-formatter.ts'
import type { Visit } from '../../shared/subcommand-runner.ts'

/** @returns the exit code. */
export async function printConflicts(
  { signal, output, printJson, warn }: Visit,
  { map, ...synced }: Synced & { readonly map: SharedMap },
  pattern: string,
  isJson: boolean,
): Promise<number> {
  const conflicts = matching(await map.conflicts({ signal }), pattern)
  const { holders } = map.status()
  printJson({
    reply: 'conflicts',
    map: map.name,
    conflicts: conflicts.map(sidesToJson),
    holders,
    ...completenessOf(synced),
  })
  if (isJson) return 0

  for (const conflict of conflicts) output.write(blockOf(conflict))
  const where = pattern === '*' ? `the map ${map.name}` : `${pattern} in the map ${map.name}`
  const advice =
    conflicts.length === 0
      ? `no present holder keeps a conflict of ${where}`
      : 'to end a conflict, write the right value with lyre map set, even if it is the kept one'
  warn(sanitize(advice))
  return 0
}

function blockOf({ key, kept, lost }: MapConflict): string {
  return `${sanitize(key)}\n${lineOf('kept', kept)}${lineOf('lost', lost)}`
}

/** The value is whole JSON, so that `lyre map set` takes it unchanged. */
function lineOf(side: string, { value, writer, writtenAt }: MapEntry): string {
  const shown = value === undefined ? '(deleted)' : JSON.stringify(valueToJson(value))
  const time = formatTime({ at: writtenAt, now: Date.now() })
  return `  ${side}, from ${sanitize(writer)} at ${time}: ${shown}\n`
}
