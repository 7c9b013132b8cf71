// `lyre services`: lists which peers serve what, and leaves.

import { serverToJson } from '../../src/pipe/session.ts'
import { type Server, servers } from '../../src/services/calls/index.ts'
import {
  type NodeSettings,
  parsePatience,
  withJson,
  withName,
  withNetwork,
} from '../shared/flags.ts'
import type { Surroundings } from '../shared/surroundings.ts'
import type { Verb } from '../shared/verb.ts'
import { visit } from '../shared/visit.ts'
import { clean } from '../terminal/controls.ts'
import { tableOf } from '../terminal/table.ts'

/** The flags of `lyre services`. */
interface ServicesSettings extends NodeSettings {
  /** Milliseconds, by default 2,000. */
  readonly wait?: number
}

const WAIT_MS = 2_000
/** Longer names are cut. */
const CELL_LENGTH_MAX = 60
/** A longer list of methods goes on in the next row. */
const METHODS_LENGTH = 40
const HEADS = ['NAME', 'UUID', 'SERVICES', 'METHODS']

/** Adds the flags of `lyre services`, and what it does. */
export function declare(verb: Verb): void {
  verb.option('--wait <duration>', 'how long to look (default 2s)', parsePatience)
  withNetwork(withJson(withName(verb))).addHelpText(
    'after',
    `
Programs serve with serve() of lyre/services. Call their methods with lyre call.
A ? stands for methods that a peer does not list.

Examples:
  lyre services
  lyre services --json | jq -r ".servers[].name"`,
  )
  verb.performs(listServices)
}

function listServices(settings: ServicesSettings, surroundings: Surroundings): Promise<number> {
  return visit(settings, surroundings, async (visit) => {
    const { lyre, say, tell, complain } = visit
    const { wait = WAIT_MS } = settings
    // From this call on, the node takes part.
    servers(lyre)
    await lyre.start({ signal: visit.signal })
    await visit.pause(wait)
    const found = servers(lyre)
    tell({
      reply: 'services',
      servers: found.map(serverToJson),
    })
    if (found.length === 0) complain(`none of ${lyre.peers().length} peers serves anything`)
    else say(tableOf(HEADS, found.flatMap(rowsOf)))
    return 0
  })
}

/** A row for each service. */
function rowsOf({ peer, services, methods }: Server): string[][] {
  return services.flatMap((service) => {
    const head = [clean(peer.name, CELL_LENGTH_MAX), peer.uuid, clean(service, CELL_LENGTH_MAX)]
    const names = (Object.hasOwn(methods, service) && methods[service]) || ['?']
    return listsOf(names).map((list, index) => [
      ...head.map((cell) => (index === 0 ? cell : '')),
      list,
    ])
  })
}

/** Joins names into lines of about METHODS_LENGTH characters. */
function listsOf(names: readonly string[]): string[] {
  const lists: string[] = []
  let list = ''
  for (const name of names) {
    if (list.length > 0 && list.length + name.length > METHODS_LENGTH) {
      lists.push(`${list},`)
      list = ''
    }
    list += `${list === '' ? '' : ', '}${clean(name, CELL_LENGTH_MAX)}`
  }
  return [...lists, list]
}
