// The transport `inproc` within one thread. It passes frames from pipe to pipe, without a handshake.

import { SocketError } from '../../protocol/sockets/errors.ts'
import { type Frames, keepFrames } from '../../protocol/sockets/pipe.ts'
import type { Subscription } from '../../protocol/zmtp/subscriptions.ts'
import type { Timer } from '../host.ts'
import { type Connection, Session } from './session.ts'
import { deadlineOf, NEVER, weakTimer } from './timers.ts'
import type { Binding, Endpoint, EndpointOwner, Transport } from './types.ts'

/** How long a dialler waits after the pattern of one side has refused the other. */
const RETRY_MS = 100

interface Binder {
  readonly owner: EndpointOwner
  readonly sessions: Set<Session>
}

/** The names of one context. */
export class InprocTransport implements Transport {
  readonly #binders = new Map<string, Binder>()
  /** The attempts of the diallers that have no connection, by name. */
  readonly #pending = new Map<string, Set<() => void>>()

  isBound(name: string): boolean {
    return this.#binders.has(name)
  }

  bind(name: string, owner: EndpointOwner): Binding {
    if (this.#binders.has(name)) throw new SocketError('EADDRINUSE')
    const binder: Binder = { owner, sessions: new Set() }
    this.#binders.set(name, binder)
    for (const attempt of Array.from(this.#pending.get(name) ?? [])) attempt()
    return {
      address: `inproc://${name}`,
      close: () => {
        this.#binders.delete(name)
        for (const session of binder.sessions) session.leave()
      },
    }
  }

  connect(name: string, owner: EndpointOwner): Endpoint {
    const { host } = owner.context
    const unlist = (): void => {
      retry.set(NEVER)
      this.#pending.get(name)?.delete(attempt)
      if (this.#pending.get(name)?.size === 0) this.#pending.delete(name)
    }
    const wait = (): void => {
      if (session.isEnded) return
      this.#pending.set(name, (this.#pending.get(name) ?? new Set()).add(attempt))
      if (this.#binders.has(name)) retry.set(deadlineOf(host, RETRY_MS))
    }
    const attempt = (): void => {
      const binder = this.#binders.get(name)
      unlist()
      if (binder === undefined) wait()
      else join(session, binder, wait)
    }
    const retry: Timer = weakTimer(host, attempt)
    // After the end of the program, no socket of this thread could read its messages.
    const session = new Session(owner, { kind: 'lasting', delaysExit: false, handleEnd: unlist })
    attempt()
    return { address: `inproc://${name}`, close: () => session.leave() }
  }
}

function join(dialled: Session, binder: Binder, handleEnd: () => void): void {
  const accepted: Session = new Session(binder.owner, {
    kind: 'accepted',
    delaysExit: false,
    handleEnd: () => binder.sessions.delete(accepted),
  })
  binder.sessions.add(accepted)
  let isClosed = false
  const close = (): void => {
    if (isClosed) return
    isClosed = true
    handOver(dialled, accepted)
    handOver(accepted, dialled)
    accepted.lose()
    dialled.lose()
    handleEnd()
  }
  dialled.begin(connectionTo(accepted, close))
  accepted.begin(connectionTo(dialled, close))
  const isAdmitted =
    accepted.admit(dialled.owner.settings.routingId) &&
    dialled.admit(accepted.owner.settings.routingId)
  if (!isAdmitted) {
    close()
    return
  }
  // Starting may end a session that lingers, so the side without waiting messages is first.
  accepted.start()
  dialled.start()
}

function connectionTo(other: Session, close: () => void): Connection {
  return {
    hasUnsent: false,
    offer(frames: Frames): boolean {
      if (other.pipe?.isDetached !== false || other.pipe.mustPause()) return false
      other.deliver(keepFrames(frames))
      return true
    },
    subscribe(subscription: Subscription): void {
      if (!other.subscribe(subscription)) close()
    },
    resume: () => other.pump(),
    flush: () => {},
    close,
  }
}

/** The waiting messages of a side that closes stay readable, whatever its `linger` is. */
function handOver({ pipe, isEnded }: Session, to: Session): void {
  if (!isEnded || pipe?.carrier === undefined || to.pipe?.carrier === undefined) return
  for (const frames of pipe.takeUnsent()) to.deliver(frames)
}
