// The interface between ZeroMQ sockets and a node. Each side imports only this file, so that using
// one does not load the other.

import type { KeyHolder } from '../../protocol/devices/effective-rights.ts'
import type { Mechanism } from '../../protocol/zmtp/mechanism.ts'
import type { Host } from '../host/host.ts'
import { NodeRegistry } from './node-registry.ts'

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
  /**
   * Calls back when the node has started or stopped.
   * @returns a function that unsubscribes.
   */
  watch(listener: () => void): () => void
  /** The address of a peer, or of the node itself. */
  addressOf(uuid: string): string | undefined
  /**
   * Wraps `inner` in the network's mechanism, which keeps a connection only while its ends have
   * `bind` and `connect` rights for `name`.
   * @param dialled the endpoint that we dialled. Undefined for an accepted connection.
   */
  secure(inner: Mechanism, name: string, dialled?: string): Mechanism
  /**
   * Warns if a right is missing.
   * @param actor default: this node.
   * @returns a text that names the missing rule, if access is refused.
   */
  refusal(
    right: 'bind' | 'connect',
    name: string,
    actor?: FollowedValue['owner'],
  ): string | undefined
  /**
   * Calls back after each change of the list of devices.
   * @returns a function that unsubscribes.
   */
  watchRights(listener: () => void): () => void
  /**
   * Sets a live value.
   * @throws UsageError if a limit is exceeded.
   */
  set(key: string, value: unknown): void
  has(key: string): boolean
  /**
   * Reports current values and later changes under a key prefix, of this node and its peers.
   * @returns a function that unsubscribes.
   */
  follow(prefix: string, listener: (value: FollowedValue) => void): () => void
  /** Emits the warning `socket-unreachable`. */
  warn(text: string): void
  /**
   * Emits a warning, and records it as an ongoing problem.
   * @returns a function that clears the problem.
   */
  raise(code: 'socket-unreachable' | 'socket-unbound', text: string, subject: string): () => void
}

export interface FollowedValue {
  readonly owner: { readonly uuid: string; readonly name: string; readonly device?: KeyHolder }
  readonly key: string
  /** Undefined if the value was removed. */
  readonly value: unknown
}

export const SOCKET_NODE_OPENERS = new NodeRegistry<() => SocketNode>()

let findCaller: () => object | undefined = () => undefined

/** Undefined if this is no node of this copy of Lyre. */
export function socketNodeOf(lyre: unknown): SocketNode | undefined {
  return SOCKET_NODE_OPENERS.get(lyre)?.()
}

/** Installs the simulation's function that returns the node of the currently running program. */
export function findCallersWith(find: () => object | undefined): void {
  findCaller = find
}

/** The node of the simulated program that runs now. Undefined outside of scenarios. */
export function callingLyre(): object | undefined {
  return findCaller()
}
