// `lyre values`: lists the live values of all peers, or shows each change.

import { comparePeers, compareTexts } from '../../src/base/sort-order.ts'
import { sanitize } from '../../src/base/wording.ts'
import type { PeerValue } from '../../src/index.ts'
import { eventToJson, peerValueToJson } from '../../src/json-lines/event-lines.ts'
import { completenessOf } from '../../src/visitors/incomplete-results.ts'
import { isInternal, showValue } from '../shared/event-formatter.ts'
import {
  type MinimumWaitSettings,
  type NodeSettings,
  parseText,
  withGroups,
  withJson,
  withMinimumWait,
  withName,
  withNetwork,
} from '../shared/flags.ts'
import {
  isChosen,
  type PeerFilterSettings,
  reportEmpty,
  withPeerFilter,
} from '../shared/peer-flags.ts'
import type { ProcessIo } from '../shared/process-io.ts'
import type { Subcommand } from '../shared/subcommand.ts'
import { type Visit, visit } from '../shared/subcommand-runner.ts'
import { formatSecondsOrMinutes } from '../terminal/durations.ts'
import { tableOf } from '../terminal/table.ts'

/** The flags of `lyre values`. */
interface ValuesSettings extends NodeSettings, PeerFilterSettings, MinimumWaitSettings {
  /** Show changes until a signal arrives. */
  readonly watch?: true
}

/** Longer names, keys and values are cut. */
const CELL_LENGTH_MAX = 60
const HEADS = ['NAME', 'KEY', 'VALUE', 'AGE']

/** Declares the flags and the action of `lyre values`. */
export function declare(subcommand: Subcommand): void {
  subcommand
    .argument('[key]', 'show only the values of this key or pattern: "room/*"', parseText)
    .option('--watch', 'show each change instead, until Ctrl-C')
  withMinimumWait(withPeerFilter(subcommand, 'values of'))
  withNetwork(withJson(withGroups(withName(subcommand)))).addHelpText(
    'after',
    `
A node sets its values with lyre set, or with lyre.set() in a program. Some
are only for members of a group: join it with --group. Lyre's own keys begin
with lyre/, and are shown only if you name one, or with --json.

Examples:
  lyre values
  lyre values --peer kitchen
  lyre values temperature --watch
  lyre values --json | jq ".values[].value"`,
  )
  subcommand.setAction(showValues)
}

function showValues(
  settings: ValuesSettings,
  io: ProcessIo,
  key: string | undefined,
): Promise<number> {
  const want = key ?? '*'
  return visit({ ...settings, options: { want } }, io, async (visit) => {
    const { lyre, print, printJson } = visit
    if (settings.watch) return watchValues(visit, settings, key)
    await lyre.start({ signal: visit.signal })
    const answer = await visit.gather((options) => lyre.findValues(key, options), settings.wait)
    const values = answer.items
      .filter(({ peer }) => isChosen(peer, settings))
      .sort((one, other) => comparePeers(one.peer, other.peer) || compareTexts(one.key, other.key))
    printJson({ reply: 'values', values: values.map(peerValueToJson), ...completenessOf(answer) })
    const shown = values.filter((value) => settings.json || isShown(value.key, key))
    if (shown.length > 0) print(tableOf(HEADS, shown.map(cellsOf), { right: [3] }))
    else {
      const what = key === undefined ? 'a value' : `a value of ${sanitize(key)}`
      reportEmpty(visit, settings, `has ${what}`)
    }
    return 0
  })
}

async function watchValues(
  { lyre, signal, output, print, printJson }: Visit,
  settings: PeerFilterSettings,
  key: string | undefined,
): Promise<number> {
  const events = lyre.events({ signal })
  await lyre.start({ signal })
  for await (const event of events) {
    if (event.type !== 'value' || !isChosen(event.peer, settings)) continue
    if (isShown(event.key, key)) {
      print(`${sanitize(event.peer.name)}  ${sanitize(event.key)}  ${showValue(event.value)}`)
    }
    printJson(eventToJson(event, Date.now()))
    await output.ready()
  }
  return 0
}

function isShown(key: string, named: string | undefined): boolean {
  return !isInternal(key) || (named !== undefined && isInternal(named))
}

function cellsOf({ peer, key, value, ageMs, isOld }: PeerValue): string[] {
  const cells = [peer.name, key, showValue(value)].map((cell) => sanitize(cell, CELL_LENGTH_MAX))
  // The maximum age on the wire also means "unknown", as for a retained MQTT message.
  const age = ageMs >= 2 ** 32 - 1 ? 'unknown' : formatSecondsOrMinutes(ageMs)
  return [...cells, isOld ? `${age}, its node is gone` : age]
}
