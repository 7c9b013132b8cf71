// Finds the machine on which a node runs, if that is one of ours.

import type { Peer } from '../../index.ts'
import { deviceOf } from '../../project/rights.ts'
import { isNameless, isTab, isVisitor } from '../../visitors/visitor-headers.ts'
import { addressOf } from '../common/program-nodes.ts'
import type { Expected, Sight } from './sight.ts'

/**
 * A node that is here, or a missing one, of which only the name and perhaps the device are known.
 */
export interface Node {
  readonly name: string
  readonly uuid: string | null
  readonly device?: { readonly name: string } | undefined
}

export class Owners {
  readonly #expected: Expected
  readonly #names: readonly string[]
  readonly #peers: ReadonlyMap<string | null, Peer>
  readonly #updaters: readonly Peer[]

  constructor(
    expected: Expected,
    { peers, installations }: Pick<Sight, 'peers' | 'installations'>,
  ) {
    const machines = [...(expected.project?.machines ?? []), ...(expected.installed ?? [])]
    this.#expected = expected
    this.#names = machines.map(({ name }) => name)
    this.#peers = new Map(peers.map((peer) => [peer.uuid, peer]))
    this.#updaters = installations.map(({ peer }) => peer)
  }

  isUpdater({ uuid }: Node): boolean {
    return this.#updaters.some((peer) => peer.uuid === uuid)
  }

  /** @returns undefined for a node of another machine, and for commands and tabs. */
  machineOf(node: Node): string | undefined {
    const { name, device } = node
    const names = this.#names
    if (this.isUpdater(node)) return names.includes(name) ? name : undefined

    // The updater of another application on a machine has the name of that machine.
    const peer = this.#peers.get(node.uuid)
    const isCommand = peer && isVisitor(peer) && (isNameless(peer) || names.includes(name))
    if (isCommand || (peer && isTab(peer))) return undefined

    // Names come first, because containers can share an address. But programs may name themselves.
    return (
      names.find((one) => name.startsWith(`${one}/`) || device?.name === one) ??
      this.#expected.project?.machines.find((one) => deviceOf(one).nodes.includes(name))?.name ??
      (peer && this.#machineAt(addressOf(peer), name))
    )
  }

  #machineAt(address: string, name: string): string | undefined {
    const there = this.#updaters.filter((peer) => addressOf(peer) === address)
    const updater = there.find((peer) => name.startsWith(`${peer.name}/`))
    const candidates = updater ? [updater] : there
    const installed = this.#expected.installed?.findLast(
      (one) => updater === undefined && one.addresses.includes(address),
    )
    return installed?.name ?? candidates.find((peer) => this.#names.includes(peer.name))?.name
  }
}
