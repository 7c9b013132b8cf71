// `lyre services`: lists which peers serve what, and leaves.

import { servers } from '../services/index.ts'
import type { Verb } from './environment.ts'
import { type NodeSettings, parsePatience, withJson, withName, withNetwork } from './settings.ts'
import type { Surroundings } from './surroundings.ts'
import { tableOf } from './table.ts'
import { visit } from './visit.ts'
import { clean } from './words.ts'

/** The flags of `lyre services`. */
interface ServicesSettings extends NodeSettings {
  /** Milliseconds, by default 2,000. */
  readonly wait?: number
}

const WAIT_MS = 2_000
/** Longer names and lists are cut. */
const CELL_LENGTH_MAX = 60
const HEADS = ['NAME', 'UUID', 'SERVICES']

/** Adds the flags of `lyre services`, and what it does. */
export function declare(verb: Verb): void {
  verb.option('--wait <duration>', 'how long to look (default 2s)', parsePatience)
  withNetwork(withJson(withName(verb))).addHelpText(
    'after',
    `
Programs serve with serve() of lyre/services. Call their methods with lyre call.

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
      servers: found.map(({ peer: { uuid, name }, services }) => ({ uuid, name, services })),
    })
    if (found.length === 0) complain(`none of ${lyre.peers().length} peers serves anything`)
    else {
      const cells = found.map(({ peer, services }) => [
        clean(peer.name, CELL_LENGTH_MAX),
        peer.uuid,
        clean(services.join(', '), CELL_LENGTH_MAX),
      ])
      say(tableOf(HEADS, cells))
    }
    return 0
  })
}
