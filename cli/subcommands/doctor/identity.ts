// Reads the identity in the --state folder, so that `lyre doctor` can report a folder that was
// copied from another node.

import { homedir } from 'node:os'
import { join } from 'node:path'
import type { Evidence } from '../../../src/index.ts'
import type { Machine } from './machine-facts.ts'

/**
 * Adds the identity of the state folder to the evidence, unless the only peer with that identity
 * runs on this machine.
 */
export function withIdentity(
  node: Evidence,
  folder: string | undefined,
  machine: Machine,
): Evidence {
  if (folder === undefined) return node
  const path = join(folder.replace(/^~(?=$|[/\\])/, homedir()), 'lyre-identity.json')
  const [, id] = /"id":\s*"([0-9a-f]{32})"/.exec(machine.read(path) ?? '') ?? []
  if (id === undefined) return node
  const addresses = node.interface?.chosen.map(({ address }) => address.split('%')[0]) ?? []
  const owner = node.peers.find(({ headers, endpoint }) => {
    const host = endpoint.replace(/^tcp:\/\/\[?|(%.*?)?\]?:\d+$/g, '')
    return headers['X-LYRE-ID'] === id && addresses.includes(host)
  })
  const sharers = node.peers.filter(({ headers }) => headers['X-LYRE-ID'] === id)
  if (sharers.every((peer) => peer === owner)) return node
  return { ...node, identity: { folder, id, problems: [] } }
}
