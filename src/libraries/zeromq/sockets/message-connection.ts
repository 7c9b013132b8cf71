// A connection that speaks ZMTP: its handshake, its messages and its heartbeats.
// Spec: zmtp.md.

import { NO_BYTES } from '../../../../protocol/base/bytes.ts'
import type { WireError } from '../../../../protocol/base/errors.ts'
import type { Frames, Pipe } from '../../../../protocol/sockets/pipe.ts'
import { SOCKET_TOPIC_BYTES_MAX } from '../../../../protocol/sockets/topics.ts'
import {
  type AnySocketType,
  NullMechanism,
  type Subscription,
  ZmtpConnection,
  type ZmtpEvent,
  type ZmtpLimits,
} from '../../../../protocol/zmtp/zmtp.ts'
import type { StreamHandlers, Timer } from '../../../host/host.ts'
import { brokenHandshake, failedHandshake } from './failures.ts'
import { BLOCK_MS, LONG_BLOCK_MS, type Pause } from './send-hold-after-block.ts'
import { StreamConnection } from './stream-connection.ts'
import { deferredTimer, NEVER } from './timers.ts'
import type { EndpointOwner, Handshake } from './types.ts'

/**
 * Even an empty frame uses memory, so a message may have one frame per this many bytes of its size
 * limit, clamped to MESSAGE_FRAMES.
 */
const FRAME_COST_BYTES = 16
const MESSAGE_FRAMES = { min: 256, max: 1_000_000 }
/** The most parts in one call of write(), because each is an argument. */
const WRITE_PARTS_MAX = 1_024

const OLD_PEER =
  'A socket has refused a peer that speaks a version of ZMTP before 3.0, as libzmq 3 and JeroMQ 0.3 do. Upgrade the ZeroMQ library of that peer.'
const GIVEN_UP =
  'A peer has given up its handshake while this program blocked the event loop. If it has closed its socket, the messages that it had queued are lost. Move long computations to a worker thread.'
const UNANSWERED =
  'A peer has closed its connection because this program blocked the event loop and answered no heartbeat. Replies and other messages between the two are lost. Move long computations to a worker thread, or raise the heartbeatTimeout of that peer.'

export class MessageConnection extends StreamConnection {
  /** Undefined while the ciphers are loaded. */
  #zmtp: ZmtpConnection | undefined
  /** The bytes that arrived while the ciphers were still loading. */
  #early: Uint8Array[] = []
  #zap: Handshake['zap']
  #cancelZap: (() => void) | undefined
  #unwatch: (() => void) | undefined
  /** The session's pipe. Kept here because it may outlive both the session and this connection. */
  #pipe: Pipe | undefined
  #hasFailed = false
  /** The last pause (see SendHold) during which a PING arrived. */
  #pingedPause: Pause | undefined
  readonly #timer: Timer = deferredTimer(this.host, () => this.#handleTimeout())
  #timerAt = NEVER
  #pingAt = NEVER
  /** When the peer counts as gone, unless something arrives. */
  #silentAt = NEVER

  override get handlers(): StreamHandlers {
    return {
      ...super.handlers,
      room: () => this.#zmtp?.room(),
      filled: (count) => {
        this.noteInput()
        if (this.isClosed) return
        this.#zmtp?.filled(count, this.host.clock.now())
        this.#handleInput()
      },
    }
  }

  protected get outputBytes(): number {
    return this.#zmtp?.outputBytes ?? 0
  }

  start(): void {
    this.sendHold.handleEvent(true)
    this.lateMs = Math.max(this.lateMs, this.sendHold.turnMs)
    const { type, settings } = this.owner
    const socketType = type as AnySocketType
    const handshake = this.owner.secure(
      new NullMechanism({ socketType, identity: settings.routingId }),
    )
    if (!(handshake instanceof Promise)) this.#begin(handshake)
    else {
      handshake.then(
        (loaded) => this.#begin(loaded),
        (error: unknown) => {
          this.host.warn(`A socket cannot secure its connection: ${error}`)
          this.outcome = 'refused'
          this.abort()
        },
      )
    }
  }

  subscribe({ type, topic }: Subscription): void {
    if (this.isClosed) return
    this.#zmtp?.[type](topic)
    this.writeSoon()
  }

  protected receive(bytes: Uint8Array): void {
    if (this.#zmtp === undefined) {
      this.#early.push(bytes)
      this.pause()
      return
    }
    this.#zmtp.handleBytes(bytes, this.host.clock.now())
    this.#handleInput()
  }

  protected encode(frames: Frames): void {
    this.hasSent = true
    this.#zmtp?.send(frames)
  }

  protected write(): boolean {
    const zmtp = this.#zmtp
    let part = zmtp?.pollOutput()
    if (zmtp === undefined || part === undefined) return true
    let hasLeft = true
    while (part !== undefined) {
      const parts = [part]
      for (part = zmtp.pollOutput(); part && parts.length < WRITE_PARTS_MAX; ) {
        parts.push(part)
        part = zmtp.pollOutput()
      }
      hasLeft = this.stream.write(...parts)
    }
    zmtp.release(hasLeft)
    return hasLeft
  }

  protected drained(): void {
    this.#zmtp?.drained()
  }

  protected read(isLast: boolean): void {
    const zmtp = this.#zmtp
    if (zmtp === undefined) return

    const { session } = this
    const now = this.host.clock.now()
    const { outputBytes, ready: wasReady } = zmtp

    while (!this.isClosed) {
      if (!isLast && zmtp.ready && session.pipe?.mustPause()) {
        this.pause()
        break
      }
      const event = zmtp.pollEvent(now)
      if (event === undefined) break
      if (event.type === 'message') {
        const first = event.octets.subarray(event.start, event.end)
        session.deliver(event.rest.length === 0 ? [first] : [first].concat(event.rest))
      } else this.#handleEvent(event, now)
    }

    if (this.isClosed || isLast) return
    if (zmtp.outputBytes > outputBytes) {
      if (wasReady && zmtp.hasPinged) this.#pingedPause = this.sendHold.pause
      this.flush()
    }
    this.#askHandler()
    this.#setTimer(zmtp)
  }

  override resume(): void {
    // Restart the silence timeouts: we had paused reading, so the peer was not really silent.
    this.#zmtp?.restartDeadline(this.host.clock.now())
    this.#silentAt = NEVER
    super.resume()
  }

  protected override lossIn(pause: Pause): string | undefined {
    if (pause === this.#pingedPause && pause.turnMs >= BLOCK_MS) return UNANSWERED
    return this.outcome !== 'worked' && pause.turnMs >= LONG_BLOCK_MS
      ? GIVEN_UP
      : super.lossIn(pause)
  }

  protected stop(): void {
    this.#timer.set(NEVER)
    this.#cancelZap?.()
    // Unwatch in the next turn. If a change of the device list closed this connection, the watcher
    // is only notified then, and must still run.
    if (this.#unwatch !== undefined) this.host.clock.defer(this.#unwatch)
    this.#zmtp?.close()
    if (this.outcome === 'worked' || this.#hasFailed || this.session.isEnded) return
    this.owner.report(brokenHandshake(this.address))
  }

  #begin({ mechanism, zap, watch }: Handshake): void {
    if (this.isClosed) return
    const { clock, allocate } = this.host
    const socketType = this.owner.type as AnySocketType
    const options = {
      socketType,
      mechanism,
      limits: limitsOf(this.owner),
      allocate,
      copiesViews: true,
    }
    this.#zmtp = new ZmtpConnection(options, clock.now())
    this.#zap = zap
    this.#unwatch = watch?.(() => mechanism.seal?.hasLapsed && this.#handleRefusal())
    this.flush()
    for (const bytes of this.#early.splice(0)) this.#zmtp.handleBytes(bytes, clock.now())
    this.#setTimer(this.#zmtp)
    this.resume()
  }

  /**
   * Discards unread messages, because those of a revoked device must not reach the program later.
   */
  #handleRefusal(): void {
    if (this.#pipe !== undefined) this.owner.pattern.discard(this.#pipe)
    if (!this.isClosed) this.abort()
  }

  #handleInput(): void {
    this.#silentAt = NEVER
    if (this.outcome !== 'worked') this.lateMs = Math.max(this.lateMs, this.sendHold.turnMs)
    if (!this.isPaused) this.read(false)
  }

  #handleEvent(event: ZmtpEvent, now: number): void {
    if (event.type === 'ready') this.#handleReady(event.identity, now)
    else if (event.type === 'closed') this.#handleFailure(event.error)
    else if (event.type === 'subscribe' || event.type === 'cancel') {
      if (!this.session.subscribe(event)) this.abort()
    }
  }

  #handleReady(identity: Uint8Array, now: number): void {
    const zmtp = this.#zmtp as ZmtpConnection
    const { heartbeatInterval } = this.owner.settings
    this.#zap = undefined
    this.outcome = 'worked'
    this.owner.report({ type: 'handshake', address: this.address })
    if (!this.session.admit(identity)) {
      this.close()
      return
    }
    this.#pipe = this.session.pipe
    if (this.lateMs >= BLOCK_MS) this.owner.handleLatePeer(this.lateMs)
    zmtp.allowMessages(limitsOf(this.owner).messageBytesMax)
    if (heartbeatInterval > 0 && zmtp.heartbeats) this.#pingAt = now + heartbeatInterval
    // The peer checks our heartbeats only after it has seen a PING, so the first one is sent at
    // once.
    if (this.owner.hasDefaultHeartbeats && zmtp.heartbeats) zmtp.ping(NO_BYTES)
    this.session.start()
  }

  #handleFailure(error: WireError): void {
    this.#hasFailed = true
    if (this.outcome === 'worked') {
      this.abort()
      return
    }
    if (error.code === 'old-zmtp') this.owner.warn(OLD_PEER)
    const event = failedHandshake(error, this.address)
    if (event.type !== 'handshake:error:other') this.outcome = 'refused'
    this.owner.report(event)
    this.close()
  }

  #askHandler(): void {
    const zap = this.#zap
    const credentials = zap?.mechanism.pollCredentials()
    if (zap === undefined || credentials === undefined) return
    this.#cancelZap = zap.ask(credentials, this.stream.remoteAddress, (verdict) => {
      zap.mechanism.decide(verdict)
      this.read(false)
    })
  }

  /**
   * Only ever moves the timer earlier. It may then fire too soon, but reads do not have to
   * reschedule it.
   */
  #setTimer(zmtp: ZmtpConnection): void {
    const at = Math.min(zmtp.pollTimeout(), this.#pingAt, this.#silentAt)
    if (at >= this.#timerAt) return
    this.#timerAt = at
    this.#timer.set(at)
  }

  #handleTimeout(): void {
    const zmtp = this.#zmtp
    if (zmtp === undefined || this.isClosed) return
    const now = this.host.clock.now()
    this.#timerAt = NEVER
    if (this.isPaused) zmtp.restartDeadline(now)
    if (this.isPaused || this.#mayBeFull(zmtp)) this.#silentAt = NEVER
    if (now >= this.#silentAt) {
      this.abort()
      return
    }
    if (now >= this.#pingAt) this.#ping(zmtp, now)
    zmtp.handleTimeout(now)
    if (this.isPaused) this.#setTimer(zmtp)
    else this.read(false)
  }

  /**
   * Whether silence may only mean that the peer's receive queue is full. Such a peer reads no
   * PINGs, so unless it sends its own, it stays silent while its program is busy.
   */
  #mayBeFull(zmtp: ZmtpConnection): boolean {
    return this.owner.hasDefaultHeartbeats === true && this.hasSent && !zmtp.hasPinged
  }

  #ping(zmtp: ZmtpConnection, now: number): void {
    const { heartbeatInterval, heartbeatTimeout, heartbeatTimeToLive } = this.owner.settings
    const timeoutMs = heartbeatTimeout < 0 ? heartbeatInterval : heartbeatTimeout
    this.#pingAt = now + heartbeatInterval
    if (timeoutMs > 0) this.#silentAt = Math.min(this.#silentAt, now + timeoutMs)
    if (this.isBlocked && zmtp.outputBytes > 0) return
    zmtp.ping(NO_BYTES, heartbeatTimeToLive)
    this.flush()
  }
}

function limitsOf({ settings, context }: EndpointOwner): ZmtpLimits {
  const { maxMessageSize, handshakeInterval } = settings
  const messageBytesMax = maxMessageSize < 0 ? context.settings.maxMessageSize : maxMessageSize
  const frameCount = Math.floor(messageBytesMax / FRAME_COST_BYTES)
  return {
    handshakeTimeoutMs: handshakeInterval > 0 ? handshakeInterval : NEVER,
    messageBytesMax,
    messageFramesMax: Math.min(Math.max(frameCount, MESSAGE_FRAMES.min), MESSAGE_FRAMES.max),
    topicBytesMax: SOCKET_TOPIC_BYTES_MAX,
  }
}
