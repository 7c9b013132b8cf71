/** An MQTT 5 broker in memory. Its `connect` has the shape of that of mqtt.js. */

import { EventEmitter } from 'node:events'
import { matches } from '../../protocol/mqtt/topics.ts'

const failure = (code, message) => Object.assign(new Error(message), { code })

export class Broker {
  /**
   * Everything that was published, with `text`, `retain`, `properties` and the client id as `from`.
   */
  log = []
  /** If it is set, clients need it. */
  password: string | undefined
  /** If it is set, each connection fails with this error. */
  refusal: Error | undefined
  /** Filters of topics that are refused for publishing and subscribing. */
  denied: string[] = []
  /** The properties of its CONNACK. */
  limits = { receiveMaximum: 20 }
  /** A payload above it ends the connection. It does not announce this limit. */
  payloadBytesMax = Infinity
  /** If it is set, it replaces each client id, as mosquitto's `use_username_as_clientid` does. */
  onlyId: string | undefined
  /** By how much its clock has jumped. */
  jumpMs = 0
  /** Whether it sends stored messages for a filter with a wildcard. RabbitMQ does not. */
  sendsForWildcards = true
  /** Whether messages keep their properties. Between two brokers with MQTT 3.1.1, they do not. */
  keepsProperties = true
  /**
   * While so many packets are on their way to a client, further ones are dropped. mosquitto also
   * drops answers then.
   */
  queueMax = Infinity
  /**
   * Decides whether a packet to a client is dropped. `kind` is `message`, `stored`, `puback`,
   * `suback` or `unsuback`.
   */
  drops = (_packet: { to: string; kind: string; topic: string }) => false
  /**
   * What clients have sent, as `ID publish TOPIC`, `ID subscribe FILTER` or
   * `ID unsubscribe FILTER`.
   */
  requests: string[] = []
  /** The most messages of QoS 1 that one client had without a confirmation. */
  unconfirmedMax = 0
  readonly #clock
  readonly #retained = new Map()
  readonly #clients = new Map()
  #isUp = true
  /** What it has not read while it is frozen. */
  #unread: (() => void)[] | undefined

  /** @param simulation packets take a millisecond of its time. */
  constructor(simulation) {
    const { clock } = simulation.createLyre({}, { machine: 'broker' })
    // Packets that are due together keep their order.
    const due = []
    this.#clock = {
      now: () => clock.now() + this.jumpMs,
      soon(act) {
        due.push(act)
        clock.schedule(1, () => due.shift()())
      },
    }
  }

  /** The ids of the connected clients. */
  get clientIds(): string[] {
    return [...this.#clients.keys()]
  }

  /** The filters that any client has subscribed to. */
  get filters(): string[] {
    return [...this.#clients.values()].flatMap(({ subscriptions }) => [...subscriptions.keys()])
  }

  /** The retained payloads as texts, by topic. */
  retained(filter = '#'): Record<string, string> {
    return Object.fromEntries(this.#stored(filter).map(({ topic, text }) => [topic, text]))
  }

  /** The payloads that were published to a filter, as texts. */
  texts(filter: string): string[] {
    return this.log.filter(({ topic }) => matches(filter, topic)).map(({ text }) => text)
  }

  /** Publishes as another client would. */
  publish(topic: string, given: string | Uint8Array, { retain = false, properties, from } = {}) {
    const payload = Buffer.from(given)
    const message = {
      topic,
      payload,
      text: payload.toString(),
      retain,
      properties: this.keepsProperties ? properties : undefined,
      from,
      at: this.#clock.now(),
    }
    this.log.push(message)
    if (retain && payload.length === 0) this.#retained.delete(topic)
    else if (retain) this.#retained.set(topic, message)
    for (const client of this.#clients.values()) {
      for (const [filter, options] of client.subscriptions) {
        if (!matches(filter, topic) || (options.nl && from === client.id)) continue
        if (client.lets('message', topic))
          this.#send(client, message, options, retain && options.rap === true)
      }
    }
  }

  /** Crashes: connections close, and no will is sent. */
  stop({ keepsRetained = true } = {}) {
    this.#isUp = false
    this.#unread = undefined
    if (!keepsRetained) this.#retained.clear()
    for (const client of this.#clients.values()) this.#drop(client, { hasWill: false })
  }

  start() {
    this.#isUp = true
  }

  /** Reads nothing until thaw(). */
  freeze() {
    this.#unread = []
  }

  thaw() {
    const unread = this.#unread ?? []
    this.#unread = undefined
    for (const read of unread) read()
  }

  /**
   * Ends a connection and sends its will, as after a kill or the keepalive. A crash in the
   * simulation does not do that.
   */
  cut(clientId: string, reasonCode?: number) {
    const client = this.#clients.get(clientId)
    if (client !== undefined) this.#drop(client, { hasWill: true, reasonCode })
  }

  /** A `connect` whose clients hear nothing once their node has crashed. */
  connectFor = (lyre) => (url, options) => this.connect(url, options, lyre.clock)

  connect = (_url, options, clock?) => {
    const emitter = new EventEmitter()
    const stream = { writableLength: 0 }
    const inbox = []
    const tell = (act) => {
      inbox.push(act)
      if (clock === undefined) this.#clock.soon(() => inbox.shift()())
      else clock.schedule(1, () => inbox.shift()())
    }
    const emit = (...args) => tell(() => emitter.emit(...args))

    const id = this.onlyId ?? options.clientId
    const lets = (kind, topic) =>
      inbox.length < this.queueMax && !this.drops({ to: id, kind, topic })
    const client = { id, will: options.will, subscriptions: new Map(), emit, lets }

    const write = (bytes, act) => {
      stream.writableLength += bytes
      const read = () => {
        stream.writableLength -= bytes
        if (this.#clients.get(client.id) === client) act()
      }
      this.#clock.soon(() => (this.#unread ? this.#unread.push(read) : read()))
    }

    const isDenied = (topic) => this.denied.some((filter) => matches(filter, topic))
    const answer = (kind, done, topic) =>
      lets(kind, topic) &&
      tell(() => done?.(isDenied(topic) ? failure(135, 'Not authorized') : undefined))
    let unconfirmed = 0

    this.#clock.soon(() => {
      if (this.#unread) return
      const isWrong = this.password !== undefined && options.password !== this.password
      const error = this.#isUp
        ? (this.refusal ??
          (isWrong ? failure(135, 'Connection refused: Not authorized') : undefined))
        : failure('ECONNREFUSED', 'connect ECONNREFUSED')
      if (error !== undefined) return emit('error', error)

      this.cut(client.id, 142)
      this.#clients.set(client.id, client)
      emit('connect', { properties: this.limits })
    })

    return Object.assign(emitter, {
      stream,
      publish: (topic, payload, { qos, retain, properties }, done) => {
        if (qos === 1) this.unconfirmedMax = Math.max(this.unconfirmedMax, ++unconfirmed)
        write(topic.length + payload.length, () => {
          this.requests.push(`${id} publish ${topic}`)
          if (payload.length > this.payloadBytesMax) return this.cut(id)
          if (!isDenied(topic))
            this.publish(topic, payload, { retain, properties, from: client.id })
          if (qos === 1) unconfirmed--
          if (qos === 1) answer('puback', done, topic)
        })
      },
      subscribe: (filter, given, done) =>
        write(0, () => {
          this.requests.push(`${id} subscribe ${filter}`)
          answer('suback', done, filter)
          if (isDenied(filter)) return

          // mosquitto does not change this option of a subscription.
          const { rap } = client.subscriptions.get(filter) ?? given
          client.subscriptions.set(filter, { ...given, rap })
          if (given.rh === 2 || (!this.sendsForWildcards && /[+#]/.test(filter))) return
          for (const message of this.#stored(filter)) {
            if (lets('stored', message.topic)) this.#send(client, message, given, true)
          }
        }),
      unsubscribe: (filter, _, done) =>
        write(0, () => {
          client.subscriptions.delete(filter)
          this.requests.push(`${id} unsubscribe ${filter}`)
          answer('unsuback', done, filter)
        }),
      end: (force) => write(0, () => this.#drop(client, { hasWill: force })),
    })
  }

  #secondsLeft({ properties, at }): number {
    return (
      (properties?.messageExpiryInterval ?? Infinity) - Math.floor((this.#clock.now() - at) / 1_000)
    )
  }

  #stored(filter) {
    return [...this.#retained.values()].filter(
      (message) => matches(filter, message.topic) && this.#secondsLeft(message) > 0,
    )
  }

  #send(client, message, options, retain) {
    const left = this.#secondsLeft(message)
    const properties = {
      ...message.properties,
      ...options.properties,
      ...(left < Infinity && { messageExpiryInterval: left }),
    }
    client.emit('message', message.topic, message.payload, { retain, properties })
  }

  #drop(client, { hasWill, reasonCode }) {
    const { id, will } = client
    this.#clients.delete(id)
    if (reasonCode !== undefined) client.emit('disconnect', { reasonCode })
    client.emit('close')
    if (hasWill && will) this.publish(will.topic, will.payload, { retain: will.retain, from: id })
  }
}
