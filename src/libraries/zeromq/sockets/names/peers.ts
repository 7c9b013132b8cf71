// The sockets that have bound a name, as one `connect()` sees them. It dials each while its node
// announces it.
// Spec: names.md.

import { SocketError } from '../../../../../protocol/sockets/errors.ts'
import { isKeyOf, NAME_PREFIX, readAnnouncement } from '../../../../../protocol/sockets/names.ts'
import type { FollowedValue, SocketNode } from '../../../../base/socket-node.ts'
import type { Endpoint, EndpointOwner } from '../types.ts'
import { OverdueTimer } from './overdue-timer.ts'
import { NamedPeer, type Target } from './peer.ts'

/** Keeps a buggy neighbour from using up all file descriptors. */
const PEERS_MAX = 1_024

export class NamedPeers implements Endpoint {
  readonly address: string
  readonly #node: SocketNode
  readonly #owner: EndpointOwner
  readonly #name: string
  /** The accepted announcements, keyed by node uuid and value key. */
  readonly #announced = new Map<string, { readonly target: Target; readonly peer: NamedPeer }>()
  /** All peers, including those that are no longer announced but still connected. */
  readonly #all = new Set<NamedPeer>()
  /**
   * All live values for this name, keyed like `#announced`. Kept so that they can be rechecked when
   * the list of devices changes.
   */
  readonly #values = new Map<string, FollowedValue>()
  readonly #unbound: OverdueTimer
  readonly #unwatch: () => void
  readonly #unfollow: () => void
  #endExcess: (() => void) | undefined

  constructor(node: SocketNode, owner: EndpointOwner, name: string) {
    this.address = `lyre://${name}`
    this.#node = node
    this.#owner = owner
    this.#name = name

    this.#unbound = new OverdueTimer(owner.context.host, () => {
      const [refusal] = Array.from(this.#values.values()).flatMap(
        (value) => node.refusal('bind', name, value.owner) ?? [],
      )
      const cause =
        node.addresses() === undefined
          ? 'the node of its context is not started: call start()'
          : (refusal ??
            'no socket in the network has bound that name: check its spelling, and that the other program runs')
      return node.raise('socket-unbound', `a socket waits for ${this.address}, but ${cause}`, name)
    })

    try {
      this.#unfollow = node.follow(NAME_PREFIX, (value) => this.#handleValue(value))
    } catch (error) {
      throw new SocketError('EMFILE', `The node cannot look for the name: ${Object(error).message}`)
    }
    this.#unwatch = node.watchRights(() => {
      for (const value of this.#values.values()) this.#handleValue(value)
    })
    this.#unbound.set(this.#announced.size === 0)
  }

  close(): void {
    this.#unwatch()
    this.#unfollow()
    this.#unbound.set(false)
    this.#endExcess?.()
    for (const peer of this.#all) peer.close()
  }

  #handleValue(followed: FollowedValue): void {
    const { owner, key, value } = followed
    if (!isKeyOf(this.#name, key)) return
    const id = `${owner.uuid} ${key}`
    if (value === undefined) this.#values.delete(id)
    else this.#values.set(id, followed)
    let announcement = readAnnouncement(value)
    if (announcement && this.#node.refusal('bind', this.#name, owner)) announcement = undefined
    const known = this.#announced.get(id)
    if (known?.target.port === announcement?.port) return
    this.#announced.delete(id)
    known?.peer.remove(known.target)
    if (announcement !== undefined) {
      const target = { ...announcement, uuid: owner.uuid, nodeName: owner.name, name: this.#name }
      const peer = this.#peerFor(target)
      if (peer !== undefined) this.#announced.set(id, { target, peer })
    }
    this.#unbound.set(this.#announced.size === 0)
  }

  #peerFor(target: Target): NamedPeer | undefined {
    const known = Array.from(this.#all).find((peer) => peer.isAt(target))
    known?.add(target)
    if (known !== undefined || !this.#hasRoom()) return known
    const peer: NamedPeer = new NamedPeer(this.#node, this.#owner, target, () =>
      this.#all.delete(peer),
    )
    this.#all.add(peer)
    return peer
  }

  #hasRoom(): boolean {
    if (this.#all.size < PEERS_MAX) return true
    const text = `more than ${PEERS_MAX} sockets have bound ${this.address}, and the others are not dialled: use several names`
    this.#endExcess ??= this.#node.raise('socket-unreachable', text, this.#name)
    return false
  }
}
