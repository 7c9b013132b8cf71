// TCP between machines, as programs see it. Data arrives in order, and the window is limited. The
// OS keeps working while its process is paused. A side may learn late or never that the other one
// is gone. Connections carry bytes or, for simulated-mesh-connection.ts, whole messages.

import { CLOSED_BY_PEER } from '../../src/host/close-reasons.ts'
import type { Address, Stream } from '../../src/host/host.ts'
import { Bottleneck } from './bottleneck.ts'
import type { ClockEntry } from './clock.ts'
import type { SimulatedNode } from './history.ts'
import type { Path } from './links.ts'
import type { NetworkCard, Process, SimulatedMachine } from './network.ts'
import {
  DATA_RETRY_TIMES,
  DIAL_RETRY_TIMES,
  deliverPacket,
  nextAttemptUs,
  triggersFastRetransmit,
} from './retransmission.ts'
import { type Route, routeTo, stationAt } from './routes.ts'
import { type Chunk, type EndHandlers, type Payload, waitingChunk } from './tcp-chunks.ts'
import { isBacklogFull, serverAt } from './tcp-servers.ts'
import { SEGMENT_BYTES, TcpFlow } from './wifi/tcp.ts'

/**
 * Sentinel for a missing time or number. Infinity would be boxed, which costs memory in each
 * object.
 */
const NONE = -1

/**
 * One side of a TCP connection. It holds its sent data until delivery, and is the clock entry for
 * the next arrival.
 */
export class TcpSocket implements ClockEntry, Stream {
  at = Number.POSITIVE_INFINITY
  queuedAt = Number.POSITIVE_INFINITY
  readonly process: Process
  readonly connection: number
  /** Empty until the address is known, like `remoteAddress`. */
  localAddress = ''
  remoteAddress = ''
  /** Bytes that are queued and not sent yet. */
  backlogBytes = 0
  readonly #path: Path
  readonly #to: Address
  readonly #near: Route['near']
  readonly #far: Route['far']
  /**
   * Simulates the WiFi transmission, which comes before the delays and faults of the link.
   * Undefined without WiFi.
   */
  readonly #flow: TcpFlow | undefined
  #handlers: EndHandlers | undefined
  #other: TcpSocket | undefined
  /** `ending`: this side sends no more data. `over`: it is closed. */
  #state: 'opening' | 'open' | 'ending' | 'over' = 'opening'
  /** Whether the other side sends no more data, although this side may. */
  #isHalfClosed = false
  #isPaused = false
  /** A linked list of data that was not sent yet. */
  #backlog: Chunk | undefined
  #backlogLast: Chunk | undefined
  /** How many bytes of the backlog's first chunk have been sent. */
  #sentBytes = 0
  /** A linked list of data on its way to the other side. */
  #inFlight: Chunk | undefined
  #inFlightLast: Chunk | undefined
  /** A linked list of data that arrived and was not read. */
  #unread: Chunk | undefined
  #unreadLast: Chunk | undefined
  /** Bytes that the other side has not acknowledged. */
  #unackedBytes = 0
  /** When the link finishes sending the data queued so far, given its limited bandwidth. */
  #freeUs = 0
  /**
   * Whether a write was queued in the backlog, so that drain() has to be called once the backlog is
   * empty.
   */
  #hasGrown = false
  /** Bytes that were read but not acknowledged. */
  #readBytes = 0
  /** When the current series of failed attempts to send began. */
  #failedUs = NONE
  /** Whether data is lost forever, because an address has changed or leads nowhere. */
  #isBlackholed: boolean
  /** How many more bytes may pass before a reset. */
  #resetBytes = NONE
  /** Whether the other side got a reset, because it sent data to this closed side. */
  #isDenied = false
  /** Why the connection was reset, until the owner is informed. */
  #resetReason = ''

  private constructor(
    process: Process,
    about: { readonly connection: number; readonly to: Address },
    route: Route,
  ) {
    this.process = process
    this.connection = about.connection
    this.#to = about.to
    this.#path = route.path
    this.#near = route.near
    this.#far = route.far
    this.#flow = process.network.wifi && this.#createFlow(route)
    this.#isBlackholed = route.isDead || this.#flow?.isIsolated === true
    const { connectionBytesMax } = route.path.link
    if (connectionBytesMax !== Number.POSITIVE_INFINITY) this.#resetBytes = connectionBytesMax
    process.ends.add(this)
  }

  /** Connects to an address. */
  static dial(process: Process, to: Address): TcpSocket {
    const { network, machine } = process
    const connection = ++network.connectionCount
    // Reuse the card's address string to save memory, because each dial passes a new copy.
    const address = network.cardAt(to.address)?.address ?? to.address
    const route = routeTo(network, machine, to.address)
    const end = new TcpSocket(process, { connection, to: { address, port: to.port } }, route)
    end.localAddress = route.near.address || address
    const dial = { connection, node: process.node, other: undefined }
    network.history.connection('dialled', dial, `${to.address}:${to.port}`)
    if (process.isFull(1)) {
      process.ends.delete(end)
      end.#abort(`connect EMFILE ${to.address}:${to.port}`)
    } else if (process.state !== 'crashed') end.#launch('dial', undefined, 0)
    return end
  }

  // The fields that records of the history need.
  get sender(): SimulatedNode {
    return this.process.node
  }

  get receiver(): SimulatedNode | undefined {
    return this.#other?.process.node
  }

  get node(): SimulatedNode {
    return this.process.node
  }

  get other(): SimulatedNode | undefined {
    return this.#other?.process.node
  }

  /** The indexes of the two machines. */
  get path(): { readonly from: number; readonly to: number } {
    return this.#path
  }

  get isUnlimited(): boolean {
    const hasBandwidth = this.#path.link.bandwidthBytes !== Number.POSITIVE_INFINITY
    return !hasBandwidth && !this.#isNarrow() && this.#flow === undefined
  }

  /** The opposite side, whose data arrives here. Falls back to this side if there is none. */
  get incoming(): TcpSocket {
    return this.#other ?? this
  }

  // Called by the owner.

  /** Sets the callbacks. */
  setHandlers(handlers: EndHandlers): this {
    this.#handlers = handlers
    return this
  }

  /** Sends bytes. They are copied only when they leave the backlog. */
  write(...parts: readonly Uint8Array[]): boolean {
    for (const part of parts) if (part.length > 0) this.send(part, part.length)
    return this.#backlog === undefined
  }

  /** Sends a message that counts as `bytes` bytes. */
  send(load: Payload, bytes: number): void {
    if (this.#state !== 'opening' && this.#state !== 'open') return
    const chunk = waitingChunk(load, bytes)
    if (this.#backlogLast === undefined) this.#backlog = chunk
    else this.#backlogLast.next = chunk
    this.#backlogLast = chunk
    this.backlogBytes += bytes
    this.#send()
    if (this.#backlog !== undefined) this.#hasGrown = true
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    if (!this.#isPaused) return
    this.#isPaused = false
    if (this.#unread === undefined && this.#resetReason === '') return
    this.#soon(() => this.#read())
  }

  /** Closes this side after everything that waits has been sent. */
  end(): void {
    if (this.#state !== 'opening' && this.#state !== 'open') return
    if (this.#state === 'opening') {
      this.destroy()
      return
    }
    this.#state = 'ending'
    if (this.#backlog === undefined) this.#sendEnd()
  }

  /** Whether data has arrived that the owner has not read. */
  get hasUnread(): boolean {
    return this.#unread?.type === 'load'
  }

  /** What a probe of keep-alive gets now. TCP sends none while data is on its way. */
  probe(): 'alive' | 'reset' | 'lost' {
    if (this.#inFlight !== undefined || this.#state === 'over') return 'alive'
    const { network } = this.process
    const isStalled = network.clock.nowUs < this.#path.stalledUntilUs
    if (isStalled || this.#isBlocked() || network.isBlocked(this.#path.to, this.#path.from))
      return 'lost'
    return this.incoming.#state === 'over' ? 'reset' : 'alive'
  }

  /** Closes at once, and drops unsent data. */
  destroy(): void {
    if (this.#state === 'over') return
    const hasSentEnd = this.#state === 'ending' && this.#backlog === undefined
    this.#dropBacklog()
    if (this.#other === undefined) this.#dropInFlight()
    else if (!hasSentEnd) this.#launch('end', undefined, 0)
    this.#close('closed by us')
  }

  /** Refuses the connection: the other side gets a reset. */
  deny(): void {
    if (this.#state === 'over') return
    this.#launch('reset', undefined, 0)
    this.#close('closed by us')
  }

  // Called by the network.

  /**
   * Resets the connection after `afterBytes` more bytes. Both sides get an error, and data on its
   * way is lost.
   */
  reset(afterBytes = 0): void {
    if (afterBytes > 0) {
      this.#resetBytes = afterBytes
      return
    }
    const other = this.#other
    this.#abort('reset on the way')
    if (other !== undefined) other.#abort('reset on the way')
  }

  /** Whether the connection uses this network card on this side. */
  usesCard(card: NetworkCard): boolean {
    return this.#near === card
  }

  /** From now on, all data of the connection is lost, without an error on either side. */
  blackhole(): void {
    this.#isBlackholed = true
    if (this.#other !== undefined) this.#other.#isBlackholed = true
  }

  /** Ends this side without a signal to the other one, because the process has ended. */
  vanish(): void {
    this.#state = 'over'
    this.#handlers = undefined
    this.#dropBacklog()
    this.#dropInFlight()
    this.#unread = undefined
    this.#unreadLast = undefined
  }

  /** Reads what has arrived, because the paused process continues. */
  wake(): void {
    if (this.#unread !== undefined || this.#resetReason !== '') this.#read()
  }

  /** Tries to acknowledge what was read. */
  retry(): void {
    if (this.#isBlocked()) return
    this.process.network.unblock(this)
    this.#acknowledge()
  }

  /** Delivers what arrives now. */
  run(): void {
    const { network } = this.process
    const nowUs = network.clock.nowUs
    if (nowUs < this.#path.stalledUntilUs) {
      network.clock.set(this, this.#path.stalledUntilUs)
      return
    }
    if (this.#inFlight === undefined && this.#failedUs !== NONE) this.#awaitAnswer()
    for (let chunk = this.#inFlight; chunk !== undefined; chunk = this.#inFlight) {
      if (chunk.arrivesUs > nowUs) break
      if (!this.#getsThrough(chunk)) return
      this.#inFlight = chunk.next
      if (chunk.next === undefined) this.#inFlightLast = undefined
      chunk.next = undefined
      if (chunk.type === 'dial') this.#arrive()
      else if (this.#other !== undefined) this.#other.#take(chunk)
    }
    if (this.#inFlight === undefined || this.at !== Number.POSITIVE_INFINITY) return
    network.clock.set(this, this.#inFlight.arrivesUs)
  }

  /** Whether a chunk has arrived completely. Lost packets are sent again later. */
  #getsThrough(chunk: Chunk): boolean {
    const { type } = chunk
    const { lossy, packetBytesMax } = this.#path.link
    if (chunk.bytes > packetBytesMax) return this.#lose(type)
    if (this.#isBlocked() || (type === 'dial' && this.#isDialIgnored())) return this.#fail(type)
    if (type === 'dial' && this.#isAnswerLost()) return this.#lose(type)
    if (!lossy) this.#failedUs = NONE
    while (lossy && chunk.missingBytes > 0) {
      // Wait for the retransmission that is already scheduled, because the last attempt was not
      // acknowledged.
      if (this.at !== Number.POSITIVE_INFINITY) return false
      const { nowUs } = this.process.network.clock
      if (this.#path.faults.losesPacket(nowUs))
        return this.#lose(type, triggersFastRetransmit(chunk))
      const isAgain = this.#failedUs !== NONE
      deliverPacket(chunk, isAgain ? nowUs : undefined)
      if (isAgain) this.#awaitAnswer()
    }
    return true
  }

  /**
   * Simulates the ACK of a retransmitted packet, which TCP awaits before it sends more. The ACK may
   * be lost too.
   */
  #awaitAnswer(): void {
    if (this.#isAnswerLost()) this.#lose('load')
    else this.#failedUs = NONE
  }

  /**
   * A packet was lost.
   * @param isFastRetransmit whether the receiver reports the gap.
   */
  #lose(type: Chunk['type'], isFastRetransmit = false): false {
    this.#fail(type, isFastRetransmit)
    if (this.at !== Number.POSITIVE_INFINITY) this.process.network.history.delay(this, this.at)
    return false
  }

  /** An attempt failed. TCP tries again after growing intervals, and gives up in the end. */
  #fail(type: Chunk['type'], isFastRetransmit = false): false {
    const { clock } = this.process.network
    const { nowUs } = clock
    const { latencyUs, jitterUs } = this.#path.link
    const retryTimes = type === 'dial' ? DIAL_RETRY_TIMES : DATA_RETRY_TIMES
    const roundTripUs = 2 * (latencyUs + jitterUs)
    const isFirst = this.#failedUs === NONE
    if (isFirst) this.#failedUs = nowUs
    const sinceUs = this.#failedUs
    if (nowUs >= sinceUs + retryTimes.wholeUs) {
      this.#dropInFlight()
      this.#abort('ETIMEDOUT')
    } else if (isFirst && isFastRetransmit) clock.set(this, nowUs + roundTripUs)
    else clock.set(this, nextAttemptUs(retryTimes, { sinceUs, nowUs, roundTripUs }))
    return false
  }

  #createFlow({ near, far, path, isDead }: Route): TcpFlow | undefined {
    const { machine, network, node } = this.process
    const from = stationAt(near, machine)
    if (from === undefined) return undefined
    const { clock, machines } = network
    const land = (chunk: Chunk) => (this.#isNarrow() ? this.#squeeze(chunk) : this.#land(chunk))
    const to = isDead ? undefined : stationAt(far, machines[path.to] as SimulatedMachine)
    return new TcpFlow({ clock, node, land, isBlocked: () => this.#isBlocked() }, from, to)
  }

  /** Whether new data has to pass the bottleneck of the path. */
  #isNarrow(): boolean {
    const { link, bottleneck } = this.#path
    return (
      link.sharedBandwidthBytes !== Number.POSITIVE_INFINITY || bottleneck?.holds(this) === true
    )
  }

  /** Lets a chunk wait for its share of the bandwidth. */
  #squeeze(chunk: Chunk): void {
    const path = this.#path
    path.bottleneck ??= new Bottleneck(this.process.network.clock, path)
    path.bottleneck.send(this, chunk.bytes, () => this.#land(chunk))
  }

  /** Sets the arrival of a chunk that has waited for the WiFi or the bottleneck. */
  #land(chunk: Chunk): void {
    chunk.arrivesUs = this.#travel(chunk.bytes)
    const isNext = chunk === this.#inFlight && this.at === Number.POSITIVE_INFINITY
    if (isNext) this.process.network.clock.set(this, chunk.arrivesUs)
  }

  /**
   * Puts data on the link.
   * @returns when it arrives without loss.
   */
  #travel(bytes: number): number {
    const { clock } = this.process.network
    const { bandwidthBytes } = this.#path.link
    let leavesUs = clock.nowUs
    if (bandwidthBytes !== Number.POSITIVE_INFINITY) {
      leavesUs = Math.max(leavesUs, this.#freeUs) + Math.ceil((bytes * 1_000_000) / bandwidthBytes)
      this.#freeUs = leavesUs
    }
    return leavesUs + this.#path.delayUs()
  }

  #launch(type: Chunk['type'], load: Payload | undefined, bytes: number): void {
    const { clock } = this.process.network
    const last = this.#inFlightLast
    const arrivesUs =
      this.#flow === undefined && !this.#isNarrow()
        ? Math.max(last?.arrivesUs ?? 0, this.#travel(bytes))
        : Number.POSITIVE_INFINITY
    const sentUs = this.#path.link.lossy ? clock.nowUs : 0
    // The loss of the SYN-ACK was already simulated with the dial, so `accept` cannot get lost.
    const missingBytes = type === 'accept' ? 0 : Math.max(1, bytes)
    const chunk: Chunk = { type, load, bytes, arrivesUs, sentUs, missingBytes, next: undefined }
    this.#inFlightLast = chunk
    if (this.#flow !== undefined) this.#flow.send(chunk)
    else if (this.#isNarrow()) this.#squeeze(chunk)
    if (last !== undefined) {
      last.next = chunk
      return
    }
    this.#inFlight = chunk
    if (this.#failedUs === NONE) clock.set(this, arrivesUs)
  }

  /** Sends as much as the window allows. */
  #send(): void {
    if (this.#state === 'opening' || this.#state === 'over') return
    const { windowBytes, chunkBytes } = this.#path.link
    for (let chunk = this.#backlog; chunk !== undefined; chunk = this.#backlog) {
      const freeBytes = windowBytes - this.#unackedBytes
      if (freeBytes <= 0) return

      let { load, bytes } = chunk
      let isWhole = true
      if (load instanceof Uint8Array) {
        const start = this.#sentBytes
        bytes = Math.min(load.length - start, freeBytes, chunkBytes)
        if (this.#flow !== undefined || this.#isNarrow()) bytes = Math.min(bytes, SEGMENT_BYTES)
        isWhole = start + bytes === load.length
        this.#sentBytes = isWhole ? 0 : start + bytes
        load = this.process.network.slab.copy(load, start, start + bytes)
        this.process.network.history.octets('written', this, load as Uint8Array)
      }

      if (isWhole) this.#backlog = chunk.next
      if (this.#backlog === undefined) this.#backlogLast = undefined
      this.backlogBytes -= bytes
      this.#unackedBytes += bytes
      this.#launch('load', load, bytes)
    }

    if (this.#state === 'ending') this.#sendEnd()
    if (!this.#hasGrown) return
    this.#hasGrown = false
    this.#soon(() => this.#handlers?.drain())
  }

  #sendEnd(): void {
    this.#launch('end', undefined, 0)
    if (this.#isHalfClosed) this.#close(CLOSED_BY_PEER)
  }

  /** Handles the SYN of this connection at the target machine. */
  #arrive(): void {
    const { network, machine } = this.process
    const target = network.machines[this.#path.to] as SimulatedMachine
    const server = serverAt(target, this.#to)
    if (server === undefined) {
      network.history.connection('refused', this)
      this.#abort(`ECONNREFUSED: nobody listens at ${this.#to.address}:${this.#to.port}`)
      return
    }

    const path = network.path(target, machine)
    const back = { path, near: this.#far, far: this.#near, isDead: false }
    const end = new TcpSocket(server.process, { connection: this.connection, to: this.#to }, back)
    end.#other = this
    end.#state = 'open'
    end.localAddress = this.#to.address
    end.remoteAddress = this.#to.address.startsWith('127.') ? '127.0.0.1' : this.localAddress
    this.#other = end
    if (end.#flow !== undefined) this.#flow?.pair(end.#flow)

    network.history.connection('accepted', end)
    end.#launch('accept', undefined, 0)

    if (server.process.state === 'asleep') server.waiting.add(end)
    server.process.run(() => {
      server.waiting.delete(end)
      if (end.#state === 'over') return
      if (server.process.isFull(1)) end.#closeUnaccepted()
      else end.#handlers = server.accept(end)
      end.wake()
    })
  }

  /**
   * The system has accepted the connection, but the process has no socket left for it. The system
   * closes it, and the process does not notice.
   */
  #closeUnaccepted(): void {
    this.#launch(this.#unread === undefined ? 'end' : 'reset', undefined, 0)
    this.#close('accept EMFILE')
  }

  /** Whether the target drops a SYN without an answer. */
  #isDialIgnored(): boolean {
    const target = this.process.network.machines[this.#path.to] as SimulatedMachine
    if (target.settings.firewall && target !== this.process.machine) return true
    return isBacklogFull(target, this.#to.port)
  }

  /** Takes a chunk that has arrived from the other side. */
  #take(chunk: Chunk): void {
    const { type } = chunk
    if (this.#resetReason !== '') return
    if (this.#state === 'over') {
      // The other side still sends to a closed connection, so it gets a reset.
      if (type === 'load' && !this.#isDenied) this.#launch('reset', undefined, 0)
      if (type === 'load') this.#isDenied = true
      return
    }
    if (type === 'reset') {
      this.#abort('ECONNRESET')
      return
    }
    const resetBytes = (this.#other as TcpSocket).#resetBytes
    if (type === 'load' && resetBytes !== NONE && chunk.bytes > resetBytes) {
      this.#takePart(chunk)
      return
    }
    if (this.#unreadLast === undefined) this.#unread = chunk
    else this.#unreadLast.next = chunk
    this.#unreadLast = chunk
    if (!this.#isPaused && this.process.state === 'running') this.#read()
  }

  /** Delivers the part of a chunk that precedes a planned reset, and then resets the connection. */
  #takePart(chunk: Chunk): void {
    const other = this.#other as TcpSocket
    const bytes = other.#resetBytes
    other.#resetBytes = NONE
    if (chunk.load instanceof Uint8Array && bytes > 0) {
      this.#take({ ...chunk, load: chunk.load.slice(0, bytes), bytes, next: undefined })
    }
    other.reset()
  }

  /** Passes on what has arrived, until the owner pauses. */
  #read(): void {
    const { process } = this
    while (!this.#isPaused && process.state === 'running' && this.#state !== 'over') {
      const chunk = this.#unread
      if (chunk === undefined) break
      if (this.#handlers === undefined) return
      this.#unread = chunk.next
      if (chunk.next === undefined) this.#unreadLast = undefined
      this.#deliver(chunk)
      process.touch()
    }
    if (this.#resetReason !== '' && !this.#isPaused && process.state === 'running') {
      this.#close(this.#resetReason)
    }
  }

  /** Passes a chunk to the owner. */
  #deliver(chunk: Chunk): void {
    const { network } = this.process
    const other = this.#other as TcpSocket
    switch (chunk.type) {
      case 'accept':
        if (this.#state === 'opening') this.#state = 'open'
        this.remoteAddress = this.#to.address
        network.history.connection('opened', this)
        this.#handlers?.open()
        if (this.#backlog !== undefined) this.#send()
        break

      case 'load': {
        const load = chunk.load as Payload
        if (load instanceof Uint8Array) network.history.octets('delivered', other, load)
        if (other.#resetBytes !== NONE) other.#resetBytes -= chunk.bytes
        this.#readBytes += chunk.bytes
        this.#acknowledge()
        this.#handlers?.receive(load, chunk.bytes)
        break
      }

      case 'end':
        this.#finish()
        break
      case 'dial':
      case 'reset':
        break
    }
  }

  /** Acknowledges the bytes that were read, which opens the send window of the other side. */
  #acknowledge(): void {
    const other = this.#other
    if (other === undefined || this.#readBytes === 0) return
    if (this.#isBlocked()) {
      this.process.network.block(this)
      return
    }
    other.#unackedBytes -= this.#readBytes
    this.#readBytes = 0
    if (other.#backlog !== undefined) other.#send()
  }

  /**
   * Handles the other side's FIN. This side closes once its backlog has been sent, unless its owner
   * can use a half-closed connection.
   */
  #finish(): void {
    if (this.#handlers?.end !== undefined && (this.#state === 'open' || this.#backlog)) {
      this.#isHalfClosed = true
      this.#handlers.end()
      return
    }
    if (this.#state === 'open') {
      this.#state = 'ending'
      if (this.#backlog !== undefined) return
      this.#launch('end', undefined, 0)
    } else if (this.#backlog !== undefined) {
      return
    }
    this.#close(CLOSED_BY_PEER)
  }

  /** Ends the connection with an error. The owner gets it when its process runs. */
  #abort(reason: string): void {
    // Data that a closed side has sent is still on its way, and is lost too.
    if (this.#state === 'over') this.#dropInFlight()
    if (this.#state === 'over') return
    this.#dropBacklog()
    this.#dropInFlight()
    this.#unread = undefined
    this.#unreadLast = undefined
    this.#resetReason = reason
    this.#soon(() => this.#read())
  }

  #dropBacklog(): void {
    this.#sentBytes = 0
    this.#backlog = undefined
    this.#backlogLast = undefined
    this.#hasGrown = false
    this.backlogBytes = 0
  }

  #dropInFlight(): void {
    this.#inFlight = undefined
    this.#inFlightLast = undefined
    this.#flow?.clear()
    this.#path.bottleneck?.drop(this)
    this.#failedUs = NONE
    this.process.network.unblock(this)
  }

  /** Closes this side. The owner is informed later, because it may be calling a method now. */
  #close(reason: string): void {
    if (this.#state === 'over') return
    this.#state = 'over'
    const { network, ends } = this.process
    this.#unread = undefined
    this.#unreadLast = undefined
    ends.delete(this)
    network.clock.after(0, () =>
      this.process.run(() => {
        network.history.connection('closed', this, reason)
        this.#handlers?.close(reason, reason.startsWith('ECONNREFUSED'))
      }),
    )
  }

  /** Calls a function after the current step, when the process runs. */
  #soon(act: () => void): void {
    this.process.network.clock.after(0, () => this.process.run(act))
  }

  /** Whether no data can get through at present. */
  #isBlocked(): boolean {
    if (this.#isBlackholed || !this.#near.connected || !this.#far.connected) return true
    const { from, to, link } = this.#path
    return link.packetLoss === 1 || this.process.network.isBlocked(from, to)
  }

  /** Whether the SYN-ACK of a dial, or the ACK of a packet, gets lost. */
  #isAnswerLost(): boolean {
    const { network } = this.process
    const { from, to } = this.#path
    if (network.isBlocked(to, from)) return true
    if (network.harmless) return false
    const here = network.machines[from] as SimulatedMachine
    const there = network.machines[to] as SimulatedMachine
    return network.path(there, here).faults.losesPacket(network.clock.nowUs)
  }
}
