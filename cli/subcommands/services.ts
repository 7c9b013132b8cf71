// `lyre services`: lists which peers serve what, and leaves.

import { comparePeers, sorted } from '../../src/base/sort-order.ts'
import { sanitize } from '../../src/base/wording.ts'
import { serverToJson } from '../../src/json-lines/calls.ts'
import {
  type Description,
  findServers,
  type Server,
  watchDescriptions,
} from '../../src/libraries/services/index.ts'
import { completenessOf } from '../../src/visitors/incomplete-results.ts'
import {
  type MinimumWaitSettings,
  type NodeSettings,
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
import { visit } from '../shared/subcommand-runner.ts'
import { tableOf } from '../terminal/table.ts'
import { signatureOf } from './method-signatures.ts'

/** The flags of `lyre services`. */
type ServicesSettings = NodeSettings & PeerFilterSettings & MinimumWaitSettings

interface DescribedServer extends Server {
  /** The JSON Schema of the arguments of each described method, by `SERVICE.METHOD`. */
  readonly schemas: ReadonlyMap<string, unknown>
}

/** Longer names are cut. */
const CELL_LENGTH_MAX = 60
/** A longer list of methods goes on in the next row. */
const METHODS_LENGTH = 40
const SIGNATURE_LENGTH_MAX = 300
const HEADS = ['NAME', 'UUID', 'SERVICES', 'METHODS']

/** Declares the flags and the action of `lyre services`. */
export function declare(subcommand: Subcommand): void {
  withMinimumWait(withPeerFilter(subcommand, 'services of'))
  withNetwork(withJson(withName(subcommand))).addHelpText(
    'after',
    `
Programs serve with serve() of lyre/services. Call their methods with lyre call.
A ? stands for methods that a peer does not list.
Methods with a validator show their arguments, and [optional] ones in brackets.

Examples:
  lyre services
  lyre services --peer kitchen
  lyre services --json | jq -r ".servers[].name"`,
  )
  subcommand.setAction(listServices)
}

function listServices(settings: ServicesSettings, io: ProcessIo): Promise<number> {
  return visit(settings, io, async (visit) => {
    const { lyre, print, printJson } = visit
    const descriptions = watchDescriptions(lyre)
    await lyre.start({ signal: visit.signal })
    const answer = await visit.gather((options) => findServers(lyre, options), settings.wait)
    const found = answer.items
      .filter(({ peer }) => isChosen(peer, settings))
      .map(sortServices)
      .map((server) => withSchemas(server, descriptions.get(server.peer.uuid)))
      .sort((one, other) => comparePeers(one.peer, other.peer))
    printJson({ reply: 'services', servers: found.map(toJson), ...completenessOf(answer) })
    if (found.length === 0) reportEmpty(visit, settings, 'serves anything')
    else print(tableOf(HEADS, found.flatMap(rowsOf)))
    return 0
  })
}

function sortServices({ peer, services, methods }: Server): Server {
  const lists = Object.entries(methods).map(([service, names]) => [service, sorted(names)])
  return { peer, services: sorted(services), methods: Object.fromEntries(lists) }
}

function withSchemas(server: Server, description: Description | undefined): DescribedServer {
  const schemas = new Map<string, unknown>()
  for (const { service, method, schema } of description?.methods ?? []) {
    if (schema && server.services.includes(service)) schemas.set(`${service}.${method}`, schema)
  }
  return { ...server, schemas }
}

function toJson({ schemas, ...server }: DescribedServer): object {
  return {
    ...serverToJson(server),
    ...(schemas.size > 0 && { arguments: Object.fromEntries(schemas) }),
  }
}

/** A row for each service. */
function rowsOf({ peer, services, methods, schemas }: DescribedServer): string[][] {
  return services.flatMap((service) => {
    const head = [
      sanitize(peer.name, CELL_LENGTH_MAX),
      peer.uuid,
      sanitize(service, CELL_LENGTH_MAX),
    ]
    const names = (Object.hasOwn(methods, service) && methods[service]) || ['?']
    const signatures = names.map((name) =>
      signatureOf(sanitize(name, CELL_LENGTH_MAX), schemas.get(`${service}.${name}`)),
    )
    return listsOf(signatures).map((list, index) => [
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
    list += `${list === '' ? '' : ', '}${sanitize(name, SIGNATURE_LENGTH_MAX)}`
  }
  return [...lists, list]
}
