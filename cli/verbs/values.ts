// `lyre values`: lists the live values of all peers, or shows each change.

import type { PeerValue } from '../../src/index.ts'
import { eventToJson, peerValueToJson } from '../../src/pipe/json.ts'
import {
  type NodeSettings,
  parsePatience,
  parseText,
  withGroups,
  withJson,
  withName,
  withNetwork,
} from '../shared/flags.ts'
import type { Surroundings } from '../shared/surroundings.ts'
import type { Verb } from '../shared/verb.ts'
import { type Visit, visit } from '../shared/visit.ts'
import { showValue } from '../shared/words.ts'
import { clean } from '../terminal/controls.ts'
import { tableOf } from '../terminal/table.ts'

/** The flags of `lyre values`. */
interface ValuesSettings extends NodeSettings {
  /** Milliseconds, by default 2,000. */
  readonly wait?: number
  /** Show changes until a signal arrives. */
  readonly watch?: true
}

const WAIT_MS = 2_000
/** Longer names, keys and values are cut. */
const CELL_LENGTH_MAX = 60
const HEADS = ['NAME', 'KEY', 'VALUE', 'AGE']

/** Adds the flags of `lyre values`, and what it does. */
export function declare(verb: Verb): void {
  verb
    .argument('[key]', 'show only the values of this key', parseText)
    .option('--wait <duration>', 'how long to look (default 2s)', parsePatience)
    .option('--watch', 'show each change instead, until Ctrl-C')
  withNetwork(withJson(withGroups(withName(verb)))).addHelpText(
    'after',
    `
A node says values about itself with lyre set, or lyre.set() in a program. Some
are only for members of a group: join it with --group.

Examples:
  lyre values
  lyre values temperature --watch
  lyre values --json | jq ".values[].value"`,
  )
  verb.performs(showValues)
}

function showValues(
  settings: ValuesSettings,
  surroundings: Surroundings,
  key: string | undefined,
): Promise<number> {
  // A key may contain *, and a wish only ends with it.
  const want = key?.replace(/\*.*/s, '*') ?? '*'
  return visit({ ...settings, options: { want } }, surroundings, async (visit) => {
    const { lyre, say, tell, complain } = visit
    if (settings.watch) return watchValues(visit, key)
    const { wait = WAIT_MS } = settings
    await lyre.start({ signal: visit.signal })
    await visit.pause(wait)
    const values = lyre.values(key)
    tell({ reply: 'values', values: values.map(peerValueToJson) })
    if (values.length > 0) say(tableOf(HEADS, values.map(cellsOf), { right: [3] }))
    else {
      const what = key === undefined ? 'a value' : `a value of ${clean(key)}`
      complain(`none of ${lyre.peers().length} peers has ${what}`)
    }
    return 0
  })
}

async function watchValues(
  { lyre, signal, output, say, tell }: Visit,
  key: string | undefined,
): Promise<number> {
  const events = lyre.events({ signal })
  await lyre.start({ signal })
  for await (const event of events) {
    if (event.type !== 'value' || (key !== undefined && event.key !== key)) continue
    say(`${clean(event.peer.name)}  ${clean(event.key)}  ${showValue(event.value)}`)
    tell(eventToJson(event, Date.now()))
    await output.ready()
  }
  return 0
}

function cellsOf({ peer, key, value, ageMs, isOld }: PeerValue): string[] {
  const cells = [peer.name, key, showValue(value)].map((cell) => clean(cell, CELL_LENGTH_MAX))
  const seconds = Math.round(ageMs / 1_000)
  const age = seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`
  return [...cells, isOld ? `${age}, its node is gone` : age]
}
