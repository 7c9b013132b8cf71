// A neighbour that speaks plain ZRE, as C Zyre does: two connections for each peer, and none of
// Lyre's extensions. It needs the fidelity `wire`. It is a model; test/interop/ has the real
// foreign nodes.

import type { Address, CompleteHost, Stream, StreamHandlers } from 'lyre/sim'
import { createUuid } from '../../../protocol/base/bytes.ts'
import { parseEndpoint } from '../../../protocol/base/endpoints.ts'
import { BEACON_PORT, decodeBeacon, encodeBeacon } from '../../../protocol/discovery/beacon.ts'
import { NullMechanism, ZMTP_LIMITS, ZmtpConnection } from '../../../protocol/zmtp/zmtp.ts'
import {
  decodeIdentity,
  decodeZre,
  encodeIdentity,
  encodeZre,
  type Frames,
  type ZreCommand,
} from '../../../protocol/zre/zre.ts'
import type { Field } from './field.ts'

const BEACON_INTERVAL_MS = 1_000
const CLOSED_PORT = 50_000

type Send = (command: ZreCommand) => void

export class Zyre {
  readonly uuid: string
  readonly machine: string
  /** The uuids of the nodes whose HELLO has arrived. */
  readonly entered = new Set<string>()
  shoutCount = 0
  readonly #host: CompleteHost
  readonly #mailboxes = new Map<string, Send>()
  #endpoint = ''

  constructor(field: Field) {
    const { simulation, random } = field
    this.uuid = createUuid(random.bytes(16))
    this.machine = `zyre-${this.uuid}`
    this.#host = simulation.createHost({ machine: this.machine })
  }

  /**
   * Starts the node in the group `all`.
   * @param options `isDialable`: false closes its port.
   */
  async start({ isDialable = true } = {}): Promise<this> {
    const { streams, datagrams, clock } = this.#host
    const server = await streams.listen({ address: '0.0.0.0', port: 0 }, (stream) =>
      this.#accept(stream),
    )
    const port = isDialable ? server.port : CLOSED_PORT
    const socket = await datagrams.open(
      { address: '0.0.0.0', port: BEACON_PORT, shared: true, broadcast: true },
      { receive: (bytes, { address }) => this.#handleBeacon(bytes, address), fail: () => {} },
    )
    const { address } = this.#host.interfaces().find(({ address }) => address.startsWith('10.'))!
    this.#endpoint = `tcp://${address}:${port}`
    const beacon = encodeBeacon({ uuid: this.uuid, port })
    const timer = clock.timer(() => {
      socket.send(beacon, { address: '255.255.255.255', port: BEACON_PORT })
      timer.set(clock.now() + BEACON_INTERVAL_MS)
    })
    timer.set(clock.now())
    return this
  }

  #handleBeacon(bytes: Uint8Array, address: string): void {
    const { uuid, port } = decodeBeacon(bytes)
    if (uuid !== this.uuid && port !== 0) this.#requirePeer(uuid, { address, port })
  }

  #requirePeer(uuid: string, to: Address): void {
    if (this.#mailboxes.has(uuid)) return
    const link = this.#createLink('DEALER', () => {})
    link.attach(
      this.#host.streams.connect(to, {
        ...link.handlers,
        close: () => this.#mailboxes.delete(uuid),
      }),
    )
    let sequence = 0
    const send: Send = (command) => {
      // The encoder reuses its memory.
      link.send(encodeZre(command, ++sequence).map((frame) => frame.slice()))
    }
    this.#mailboxes.set(uuid, send)
    const endpoint = this.#endpoint
    send({ type: 'hello', endpoint, groups: ['all'], status: 1, name: 'zyre', headers: {} })
  }

  #accept(stream: Stream): StreamHandlers {
    const link = this.#createLink('ROUTER', (identity, frames) => {
      const uuid = decodeIdentity(identity)!
      const message = decodeZre(frames)
      if (message.type === 'hello') {
        const { host, port } = parseEndpoint(message.endpoint)!
        this.#requirePeer(uuid, { address: host, port })
        this.entered.add(uuid)
      }
      if (message.type === 'ping') this.#mailboxes.get(uuid)?.({ type: 'ping-ok' })
      if (message.type === 'shout') this.shoutCount++
    })
    link.attach(stream)
    return link.handlers
  }

  /** ZMTP on one stream. Messages wait for the end of the handshake. */
  #createLink(socketType: 'DEALER' | 'ROUTER', take: (from: Uint8Array, frames: Frames) => void) {
    const now = () => this.#host.clock.now()
    const own = socketType === 'DEALER' ? encodeIdentity(this.uuid) : new Uint8Array(0)
    const mechanism = new NullMechanism({ socketType, identity: own })
    const zmtp = new ZmtpConnection({ socketType, mechanism, limits: ZMTP_LIMITS }, now())

    const waiting: Frames[] = []
    let stream: Stream
    let identity: Uint8Array

    const flush = () => {
      if (zmtp.ready) for (const frames of waiting.splice(0)) zmtp.send(frames)
      for (let bytes = zmtp.pollOutput(); bytes; bytes = zmtp.pollOutput()) stream.write(bytes)
    }

    const receive = (bytes: Uint8Array) => {
      zmtp.handleBytes(bytes, now())
      for (let event = zmtp.pollEvent(now()); event; event = zmtp.pollEvent(now())) {
        if (event.type === 'ready') identity = event.identity.slice()
        if (event.type === 'message') take(identity, event.frames)
      }
      flush()
    }

    return {
      handlers: { open: flush, receive, drain: () => {}, close: () => {} },
      attach(to: Stream) {
        stream = to
      },
      send(frames: Frames) {
        waiting.push(frames)
        if (zmtp.ready) flush()
      },
    }
  }
}
