// Explains why no peer serves a method, from what the calling node knows.

import type { CallRequest } from '../../../protocol/services/caller.ts'
import { type Lyre, similarNames } from '../kit.ts'
import type { Server } from './announcements.ts'

/** What the explanation needs of the caller's hub. */
export interface CallerKnowledge {
  readonly lyre: Pick<Lyre, 'peers' | 'state'>
  readonly runner: { readonly services: ReadonlyMap<string, unknown> }
  servers(): Server[]
}

/** @returns undefined if the node knows nothing that would help. */
export function whyUnserved(
  { service, method }: Pick<CallRequest, 'service' | 'method'>,
  hub: CallerKnowledge,
): string | undefined {
  const { lyre, runner } = hub
  if (lyre.state === 'stopped') return 'this node is not started, so call start() first'
  if (runner.services.has(service))
    return `this node serves ${service} itself, but calls go only to peers`
  if (lyre.peers().length === 0) return 'this node has no peers'

  const servers = hub.servers()
  const services = new Set(servers.flatMap((server) => server.services))
  const methodsOf = ({ methods }: Server): readonly string[] =>
    (Object.hasOwn(methods, service) && methods[service]) || []
  const similar = services.has(service)
    ? similarTo(method, servers.flatMap(methodsOf)).map((name) => `${service}.${name}`)
    : similarTo(service, [...services])
  return similar.length === 0 ? undefined : `did you mean ${similar.join(' or ')}?`
}

function similarTo(given: string, names: readonly string[]): string[] {
  return names.includes(given) ? [] : similarNames(given, [...new Set(names)])
}
