// `lyre call`: calls a method of a service, prints what it returns, and leaves.

import { TimeoutError, UsageError } from '../index.ts'
import { peersOf } from '../pipe/commands.ts'
import { parseData, valueToJson } from '../pipe/json.ts'
import { CallError, service, use } from '../services/index.ts'
import type { Verb } from './environment.ts'
import {
  type NodeSettings,
  parsePatience,
  parseText,
  withJson,
  withName,
  withNetwork,
} from './settings.ts'
import type { Surroundings } from './surroundings.ts'
import { type Visit, visit } from './visit.ts'
import { clean, showValue } from './words.ts'

/** The flags of `lyre call`. */
interface CallSettings extends NodeSettings {
  /** Name or uuid of the peer to call. */
  readonly peer?: string
  /** Milliseconds, by default 30,000. */
  readonly timeout?: number
}

/** Any method, because the command does not know the interface. */
type AnyService = Readonly<Record<string, (...args: readonly unknown[]) => AsyncIterable<unknown>>>

const TIMEOUT_MS = 30_000
const FIND_MS = 5_000

/** Adds the flags of `lyre call`, and what it does. */
export function declare(verb: Verb): void {
  verb
    .argument('<method>', 'the service and its method, such as lamp.set')
    .argument('[arguments...]', 'JSON, or else text')
    .option('--peer <peer>', 'call the peer with this name or uuid (default: any)', parseText)
    .option('--timeout <duration>', 'how long to wait for the answer (default 30s)', parsePatience)
  withNetwork(withJson(withName(verb))).addHelpText(
    'after',
    `
If the method returns a stream, each value is a line, until Ctrl-C. lyre services
lists what there is to call. The exit code is 1 if the call failed.

Examples:
  lyre call lamp.set true
  lyre call lamp.level --peer kitchen
  lyre call printer.print '{"copies":2}' 'a text'`,
  )
  verb.performs(callMethod)
}

function callMethod(
  settings: CallSettings,
  surroundings: Surroundings,
  target: string,
  words: readonly string[],
): Promise<number> {
  // Names of services may contain dots.
  const [, name = '', method = ''] = /^(.+)\.([^.]+)$/.exec(target) ?? []
  if (method === '') throw new UsageError('name the method with its service, such as lamp.set')
  return visit(settings, surroundings, async (visit) => {
    const { lyre, signal, output, say, tell, complain } = visit
    const { peer: wanted, timeout: timeoutMs = TIMEOUT_MS } = settings
    const definition = service<AnyService>(name)
    const options = { timeoutMs, findMs: FIND_MS, signal }
    // From this call on, the node takes part.
    use(lyre, definition, options)
    await lyre.start({ signal })
    try {
      const peer = wanted === undefined ? undefined : await findPeer(visit, wanted)
      const remote = use(lyre, definition, { ...options, peer })
      for await (const value of remote[method]?.(...words.map(parseData)) ?? []) {
        say(showValue(value))
        tell({ reply: 'value', value: valueToJson(value) })
        await output.ready()
      }
      return 0
    } catch (error) {
      if (!(error instanceof CallError || error instanceof TimeoutError)) throw error
      complain(clean(error.message))
      return 1
    }
  })
}

/** @throws TimeoutError if the peer is not there, UsageError if several have the name. */
async function findPeer({ lyre, find }: Visit, wanted: string): Promise<string | undefined> {
  const poll = () => (peersOf(lyre, wanted).length > 0 ? peersOf(lyre, wanted) : undefined)
  const peers = await find({ timeoutMs: FIND_MS, poll }).catch((error: unknown) => {
    throw error instanceof TimeoutError ? new TimeoutError(`${wanted} is not here`) : error
  })
  if (peers.length === 1) return peers[0]?.uuid
  const uuids = peers.map(({ uuid }) => uuid).join(', ')
  throw new UsageError(`${peers.length} peers have this name; use one of their uuids: ${uuids}`)
}
