// The transport `inproc`. Within one thread, it passes frames from pipe to pipe, without a
// handshake.

import { ZAP_NAME } from '../../../../protocol/security/zap.ts'
import { SocketError } from '../../../../protocol/sockets/errors.ts'
import { type Frames, keepFrames } from '../../../../protocol/sockets/pipe.ts'
import type { Subscription } from '../../../../protocol/zmtp/subscriptions.ts'
import type { Timer } from '../../../host/host.ts'
import type { SocketThreads } from '../../../host/socket-host.ts'
import { bindForThreads, ThreadDialler, threadOwnerOf } from './inproc-threads.ts'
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
  readonly #threads: SocketThreads | undefined

  /** @param threads shares the names with other threads. */
  constructor(threads?: SocketThreads) {
    this.#threads = threads
  }

  /**
   * Whether a socket has bound this name. Other threads are checked only for the name of the ZAP
   * handler.
   */
  isBound(name: string): boolean | Promise<boolean> {
    if (this.#binders.has(name)) return true
    if (name !== ZAP_NAME || this.#threads === undefined) return false
    return this.#threads.hasHandler().then((isHeld) => isHeld || this.#binders.has(name))
  }

  bind(name: string, owner: EndpointOwner): Binding {
    if (this.#binders.has(name)) throw new SocketError('EADDRINUSE')
    const binder: Binder = { owner, sessions: new Set() }
    this.#binders.set(name, binder)
    const unbind = this.#threads && bindForThreads(this.#threads, name, owner)
    for (const attempt of Array.from(this.#pending.get(name) ?? [])) attempt()
    return {
      address: `inproc://${name}`,
      close: () => {
        this.#binders.delete(name)
        unbind?.()
        for (const session of binder.sessions) session.linger()
      },
    }
  }

  connect(name: string, owner: EndpointOwner): Endpoint {
    const { host } = owner.context
    const unlist = (): void => {
      retry.set(NEVER)
      remote?.stop()
      this.#pending.get(name)?.delete(attempt)
      if (this.#pending.get(name)?.size === 0) this.#pending.delete(name)
    }

    const wait = (): void => {
      if (session.isEnded) return
      this.#pending.set(name, (this.#pending.get(name) ?? new Set()).add(attempt))
      if (this.#binders.has(name)) retry.set(deadlineOf(host, RETRY_MS))
      remote?.start()
    }

    const attempt = (): void => {
      const binder = this.#binders.get(name)
      unlist()
      if (binder === undefined) wait()
      else {
        remote?.expectNobody()
        join(session, binder, wait)
      }
    }

    const retry: Timer = weakTimer(host, attempt)
    const threads = this.#threads
    const session: Session = new Session(threads ? threadOwnerOf(owner) : owner, {
      kind: 'lasting',
      // Only a reader in another thread can delay exit: once the program is done, no socket in this
      // thread reads the messages.
      get delaysExit(): boolean {
        return remote?.delaysExit ?? false
      },
      handleEnd: unlist,
    })
    const remote: ThreadDialler | undefined =
      threads && new ThreadDialler(threads, name, session, { connect: unlist, lose: wait })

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

  // Start the accepting side first. The dialling side has the queued messages, and starting it may
  // end a lingering session.
  accepted.start()
  dialled.start()
}

function connectionTo(other: Session, close: () => void): Connection {
  return {
    hasUnsent: false,
    hasSent: false,
    offer(frames: Frames): boolean {
      if (other.pipe?.isDetached !== false || other.pipe.mustPause()) return false
      other.deliver(passOn(frames, other))
      return true
    },
    subscribe(subscription: Subscription): void {
      if (!other.subscribe(subscription)) close()
    },
    resume: () => other.pump(),
    flush: () => {},
    part: close,
    close,
  }
}

/**
 * Prepares frames for the receiver. Large frames are shared with the sender, as in libzmq.
 * Subscribers get copies, because each of them may modify or transfer its frames.
 */
function passOn(frames: Frames, { owner }: Session): Frames {
  if (!owner.type.endsWith('SUB')) return keepFrames(frames)
  return frames.map((frame) => new Uint8Array(frame))
}

/**
 * Moves the unsent messages of a closing side to the other side, so that they stay readable
 * regardless of `linger`.
 */
function handOver({ pipe, isEnded }: Session, to: Session): void {
  if (!isEnded || pipe?.carrier === undefined || to.pipe?.carrier === undefined) return
  for (const frames of pipe.takeUnsent()) to.deliver(passOn(frames, to))
}
