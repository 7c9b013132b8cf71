// What sockets use of a node. Both sides know only this file, so that a program loads only the side that it imports.

import type { KeyHolder } from '../../protocol/devices/effective-rights.ts'
import type { Mechanism } from '../../protocol/zmtp/mechanism.ts'
import type { Host } from '../host/host.ts'
import { internalsOf } from './internals.ts'

/** A node, as sockets see it. */
export interface SocketNode {
  readonly uuid: string
  readonly host: Host
  readonly isSealed: boolean
  readonly timeouts: { readonly evasiveTimeoutMs: number; readonly expiredTimeoutMs: number }
  /** Notifies a simulation that a promise may have been settled. */
  woke(): void
  /** The addresses at which peers reach the node now. Undefined unless it is started. */
  addresses(): readonly string[] | undefined
  /** Calls back when the node has started or stopped. @returns a function that ends this. */
  watch(listener: () => void): () => void
  /** The address of a peer, or of the node itself. */
  addressOf(uuid: string): string | undefined
  /**
   * The mechanism of the network. It lets a connection live only while its two sides have the rights `bind` and `connect` for the name.
   * @param dialled the endpoint, unless the connection was accepted.
   */
  secure(inner: Mechanism, name: string, dialled?: string): Mechanism
  /** Warns if a right is missing. @param actor default: this node. @returns a text that names the missing rule, if that is refused. */
  refusal(
    right: 'bind' | 'connect',
    name: string,
    actor?: FollowedValue['owner'],
  ): string | undefined
  /** Calls back after each change of the list of devices. @returns a function that ends this. */
  watchRights(listener: () => void): () => void
  /** Sets a live value. @throws UsageError if a limit is exceeded. */
  set(key: string, value: unknown): void
  has(key: string): boolean
  /** Calls back with each value whose key has this prefix, of the node and of its peers, and with each change. @returns a function that ends this. */
  follow(prefix: string, listener: (value: FollowedValue) => void): () => void
  /** Emits the warning `socket-unreachable`. */
  warn(text: string): void
  /** Emits a warning, and raises a problem. @returns a function that ends the problem. */
  raise(code: 'socket-unreachable' | 'socket-unbound', text: string, subject: string): () => void
}

export interface FollowedValue {
  readonly owner: { readonly uuid: string; readonly name: string; readonly device?: KeyHolder }
  readonly key: string
  /** Undefined if it is gone. */
  readonly value: unknown
}

/** The internal interface of a node that socketNodeOf() uses. */
export interface WithSocketNode {
  openSocketNode(): SocketNode
}

let findCaller: () => object | undefined = () => undefined

/** Undefined if this is no node of this copy of Lyre. */
export function socketNodeOf(lyre: unknown): SocketNode | undefined {
  return internalsOf<WithSocketNode>(lyre)?.openSocketNode()
}

/** Lets a simulation say which node belongs to the program that runs now. */
export function findCallersWith(find: () => object | undefined): void {
  findCaller = find
}

/** The node of the simulated program that runs now. Undefined outside of scenarios. */
export function callingLyre(): object | undefined {
  return findCaller()
}
