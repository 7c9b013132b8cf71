// `lyre map get`: prints the entries of a map, or each change.

import { listNames, pluralize, sanitize } from '../../../src/base/wording.ts'
import { defaultsInUse } from '../../../src/json-lines/map-defaults.ts'
import { conflictToJson, entryToJson, followMap, strandedOf } from '../../../src/json-lines/maps.ts'
import type { MapEntry, SharedMap } from '../../../src/libraries/maps/index.ts'
import { watchDescriptions } from '../../../src/libraries/services/index.ts'
import { completenessOf } from '../../../src/visitors/incomplete-results.ts'
import { showValue } from '../../shared/event-formatter.ts'
import { parseText } from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { createFlag, type Subcommand } from '../../shared/subcommand.ts'
import type { Visit } from '../../shared/subcommand-runner.ts'
import { printConflicts } from './conflicts.ts'
import { tableOfEntries } from './entry-table.ts'
import {
  PREFIX,
  reachMap,
  type SearchSettings,
  visitMaps,
  withoutState,
  withSearch,
} from './shared.ts'

/** The flags of `lyre map get`. */
interface GetSettings extends SearchSettings {
  readonly watch?: true
  readonly conflicts?: true
}

/** How often --watch checks whether a holder of the map is online. */
const CHECK_MS = 1_000
const STRANDED = 'Stranded entries, which a holder offers although their writers lack the right:'

/** Declares the flags and the action of `lyre map get`. */
export function declareGet(subcommand: Subcommand): void {
  subcommand
    .argument('<map>', 'the name of the map', parseText)
    .argument('[key]', 'a key, or a pattern in which * stands for any text', parseText)
    .addOption(createFlag('--watch', 'print each entry and then each change, until Ctrl-C', PREFIX))
    .addOption(
      createFlag('--conflicts', 'print the values that have lost a conflict', PREFIX).conflicts(
        'watch',
      ),
    )
  withSearch(subcommand).addHelpText(
    'after',
    `
For one key, it prints only the value, and ends with 1 if there is none. Put
quotes around a pattern with *. The table cuts long values, and --json does not.
lyre map import and lyre map set read the output of --json back.

Examples:
  lyre map get doors
  lyre map get doors limit
  lyre map get doors "card/*" --watch
  lyre map get doors --conflicts`,
  )
  subcommand.setAction(get)
}

function get(settings: GetSettings, io: ProcessIo, name: string, pattern = '*'): Promise<number> {
  return visitMaps(withoutState(settings), io, async (context) => {
    const { output, print, printJson, warn, printError } = context
    if (settings.conflicts) {
      const reached = await reachMap(context, name, settings.wait)
      return printConflicts(context, reached, pattern, settings.json === true)
    }

    // Holders answer in order, so their descriptions arrive before their entries.
    const descriptions =
      settings.json || settings.watch ? undefined : watchDescriptions(context.lyre)
    const { map, unruled, ...synced } = await reachMap(context, name, settings.wait)

    if (descriptions !== undefined) {
      reportDefaults(context, defaultsInUse(context.lyre, descriptions, map, pattern))
    }
    if (unruled.length > 0) {
      const keys = sanitize(listNames(unruled.map(({ key }) => key)))
      warn(
        `no rule lets the writers of ${keys} write them, so holders may differ: run lyre map review`,
      )
    }

    const stranded = strandedOf(unruled, pattern)
    const printStranded = () =>
      stranded.length > 0 && print(`${STRANDED}\n${tableOfEntries(stranded)}`)

    if (settings.watch) {
      printStranded()
      const entries = stranded.map(entryToJson)
      if (entries.length > 0) printJson({ event: 'stranded', time: Date.now(), map: name, entries })
      return watch(context, map, pattern)
    }

    const entries = map.entries(pattern)
    const { holders, keys } = map.status()
    printJson({
      reply: 'get',
      map: name,
      entries: entries.map(entryToJson),
      stranded: stranded.map(entryToJson),
      holders,
      ...completenessOf(synced),
    })

    const [first] = entries
    const isKey = !pattern.includes('*')
    const code = isKey || synced.isComplete ? 0 : 1
    if (!isKey && first !== undefined) print(tableOfEntries(entries))
    if (!isKey && stranded.length > 0) {
      printStranded()
      return code
    }

    if (first === undefined && stranded.length > 0) {
      printError(sanitize(`the entry of ${pattern} is stranded`), ['lyre map review shows it'])
      return 1
    }
    if (first === undefined) {
      const text = sanitize(`the map ${name} has ${pluralize(keys, 'key')}, and none is ${pattern}`)
      if (isKey) printError(text, [])
      else warn(keys === 0 ? `the map ${sanitize(name)} is empty` : text)
      return isKey ? 1 : code
    }

    if (!isKey || settings.json) return code
    output.write(`${wholeValue(first.value)}\n`)
    if (typeof first.value === 'string' && isJson(first.value)) {
      warn(
        `${sanitize(pattern)} is a string that looks like JSON: to copy it unchanged, use --json`,
      )
    }
    return code
  })
}

/** Writes to standard error, because scripts take the output for what is stored. */
function reportDefaults(
  { warn }: Visit,
  defaults: readonly Pick<MapEntry, 'key' | 'value'>[],
): void {
  const lines = defaults.map(
    ({ key, value }) => `${key} is not set, and defaults to ${showValue(value)}`,
  )
  for (const line of new Set(lines)) warn(sanitize(line))
}

/** Formats a value without truncating or wrapping it, because scripts read it. */
function wholeValue(value: unknown): string {
  if (value instanceof Uint8Array) return `{"base64":"${Buffer.from(value).toString('base64')}"}`
  return typeof value === 'string' ? value : JSON.stringify(value)
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

/** Prints each change, until the signal aborts. */
async function watch(context: Visit, map: SharedMap, pattern: string): Promise<never> {
  const { output, print, printJson, warn, pause } = context
  map.on('conflict', (conflict) => printJson(conflictToJson(map.name, conflict, Date.now())))
  const end = followMap(map, pattern, (entry) => {
    print(`${sanitize(entry.key)}  ${showValue(entry.value)}`)
    printJson({ event: 'map', time: Date.now(), map: map.name, ...entryToJson(entry) })
    return output.ready()
  })
  try {
    for (let hadHolder = true; ; ) {
      await pause(CHECK_MS)
      const { holders } = map.status()
      if (hadHolder === holders.length > 0) continue
      hadHolder = !hadHolder
      printJson({ event: 'holders', time: Date.now(), map: map.name, holders })
      const who = hadHolder ? listNames(holders) : 'no present node'
      warn(sanitize(`${who} keeps the map ${map.name} now`))
    }
  } finally {
    end()
  }
}
