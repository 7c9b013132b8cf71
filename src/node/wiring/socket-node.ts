// Lets sockets use a node: its host, its addresses, its key and its live values.

import { type OwnEndpoint, parseEndpoint } from '../../../protocol/base/endpoints.ts'
import type { FollowedValue, SocketNode } from '../../base/socket-node.ts'
import { Rights } from '../devices/rights.ts'
import { listen } from '../events/library-listeners.ts'
import type { PublicNode } from '../public-node.ts'
import type { Terms } from '../security/gate.ts'
import type { Membership } from '../security/membership.ts'
import { listenToOwnValues } from '../values/own-value-listeners.ts'
import type { Values } from '../values/values.ts'
import { Warnings } from '../warnings/warnings.ts'

/** The parts of a node that programs do not see. */
export interface SocketNodeParts {
  readonly membership: Membership
  values(): Values
  /** Undefined unless the node is started. */
  ownEndpoints(): readonly OwnEndpoint[] | undefined
  notify(): void
}

export function createSocketNode(lyre: PublicNode, parts: SocketNodeParts): SocketNode {
  const { membership, values, ownEndpoints, notify } = parts
  const { uuid, host, isSealed, timeouts } = lyre
  const warnings = new Warnings(lyre)
  const addresses = () => ownEndpoints()?.flatMap(({ endpoint }) => hostOf(endpoint) ?? [])
  const rights = Rights.of(lyre)

  // The handshake proves the device, not the uuid. Each side checks the rights of both, so that
  // both can name the missing rule.
  const termsOf = (name: string, own: 'bind' | 'connect', other: 'bind' | 'connect'): Terms => ({
    permits(device) {
      const refusals = [rights.refusal({ device }, other, name), rights.refusal(lyre, own, name)]
      return refusals.every((refusal) => refusal === undefined)
    },
  })

  let problemCount = 0
  return {
    uuid,
    host,
    isSealed,
    timeouts,
    woke: notify,
    addresses,
    watch: (listener) => all([listen(lyre, 'start', listener), listen(lyre, 'stop', listener)]),
    addressOf: (other) =>
      other === uuid ? addresses()?.[0] : hostOf(lyre.peer(other)?.endpoint ?? ''),
    secure: (inner, name, dialled) =>
      dialled === undefined
        ? membership.accept(inner, termsOf(name, 'bind', 'connect'))
        : membership.dial(inner, dialled, termsOf(name, 'connect', 'bind')),
    refusal: (right, name, actor = lyre) =>
      rights.refusal(lyre.peer(actor.uuid) ?? actor, right, name),
    watchRights: (listener) => rights.watch(listener),
    set: (key, value) => lyre.set(key, value),
    has: (wanted) => lyre.ownValues().some(({ key }) => key === wanted),
    follow(prefix, listener) {
      const notifyOwn = ({ key, value }: Omit<FollowedValue, 'owner'>) =>
        key.startsWith(prefix) && listener({ owner: lyre, key, value })
      const unwant = values().wantUnseen([`${prefix}*`], ({ peer, key, value }) =>
        listener({ owner: peer, key, value }),
      )
      for (const own of lyre.ownValues()) notifyOwn(own)
      return all([unwant, listenToOwnValues(lyre, notifyOwn)])
    },
    warn: (text) => warnings.warn('socket-unreachable', text),
    raise(code, text, subject) {
      // Several sockets can have the same problem, so each gets its own topic and can end it
      // separately.
      const topic = `${++problemCount}`
      const severity = code === 'socket-unbound' ? 'warning' : 'problem'
      warnings.note(code, text, { subject, topic, severity })
      warnings.emit(code, text)
      return () => warnings.end(code, topic)
    },
  }
}

function hostOf(endpoint: string): string | undefined {
  return parseEndpoint(endpoint)?.host
}

function all(ends: readonly (() => void)[]): () => void {
  return () => {
    for (const end of ends) end()
  }
}
