// The public types of `lyre/mqtt`. They do not need those of mqtt.js.

/** The broker, and how to log in. */
export interface MqttBrokerOptions {
  /** `mqtt://HOST[:PORT]` or `mqtts://HOST[:PORT]`; also `ws://` and `wss://` with a path. */
  readonly url: string
  /** The name of this network on the broker. Its topics begin with `lyre/SITE/`. */
  readonly site: string
  /** Default: the user in `url`. */
  readonly username?: string | undefined
  /** Default: the password in `url`. */
  readonly password?: string | undefined
  /** The certificates of your own authority as PEM, in place of those of the system. */
  readonly ca?: string | Uint8Array | undefined
  /** The certificate of this client as PEM, if the broker asks for one. */
  readonly cert?: string | Uint8Array | undefined
  /** The private key of `cert` as PEM. */
  readonly key?: string | Uint8Array | undefined
  /**
   * The name in the broker's certificate, if it is not the host of `url`. TLS also sends it to the
   * broker.
   */
  readonly serverName?: string | undefined
  /**
   * The first level of the discovery topics, as it is set in Home Assistant. Default:
   * `homeassistant`.
   */
  readonly discoveryPrefix?: string | undefined
  /** Replaces connect() of mqtt.js, for example in a simulation. */
  readonly connect?: MqttConnect | undefined
  /** Ends the call, and stops a bridge. */
  readonly signal?: AbortSignal | undefined
}

/** The options of bridgeMqtt(). Only what they list is bridged. */
export interface MqttBridgeOptions extends MqttBrokerOptions {
  /**
   * The keys of the values that leave the site. A key may end with `*`. `*` alone leaves out Lyre's
   * own keys below `lyre/`.
   */
  readonly values?: readonly string[] | undefined
  /**
   * The groups whose shouts are bridged in both directions. A value that is set for a group is
   * exported only if that group is here.
   */
  readonly groups?: readonly string[] | undefined
  /** The methods that clients of the broker may call: `lamp.set`, or `lamp.*`. */
  readonly calls?: readonly string[] | undefined
  /** Whether Home Assistant gets discovery messages. Default: false. */
  readonly homeAssistant?: boolean | undefined
  /**
   * The topics of devices, which then appear as peers. `{node}` or the first `+` names the device,
   * and `{key}` its value: `{node}/sensor/{key}/state`.
   */
  readonly devices?: readonly string[] | undefined
  /**
   * The topics that tell whether a device is there, with the words that mean offline:
   * `homie/{node}/$state=lost,disconnected`.
   */
  readonly deviceOffline?: readonly string[] | undefined
  /**
   * The topics that become methods of each device: `cmnd/{node}/POWER`, or with a name,
   * `{node}/switch/{key}/command=switch`.
   */
  readonly deviceCommands?: readonly string[] | undefined
  /** The topics that belong to no device, though `devices` matches them: `zigbee2mqtt/bridge/#`. */
  readonly deviceIgnore?: readonly string[] | undefined
  /**
   * A device exits after this long without a message, in milliseconds. It may be Infinity. Default:
   * 3,600,000.
   */
  readonly deviceTimeoutMs?: number | undefined
  /** The other sites whose nodes appear as peers. */
  readonly sites?: readonly string[] | undefined
  /**
   * How many devices and nodes of other sites appear at most. Each takes a TCP port. Default: 128.
   */
  readonly proxiesMax?: number | undefined
  /** Lets a sealed network use a broker on another machine without TLS. Default: false. */
  readonly inTheClear?: boolean | undefined
  /** Called asynchronously with each new state of the bridge. */
  readonly onState?: ((state: MqttBridgeState) => void) | undefined
}

/**
 * `connecting`: the site has no connection yet. `standby`: another bridge of the site is the active
 * one.
 */
export type MqttBridgeState = 'connecting' | 'connected' | 'standby' | 'stopped'

/** A running bridge. It also stops with its node. */
export interface MqttBridge extends AsyncDisposable {
  readonly site: string
  readonly state: MqttBridgeState
  /** Publishes `offline`, disconnects, and lets a standby take over. */
  close(): Promise<void>
  /** The same as close(). */
  stop(): Promise<void>
}

/** The shape of connect() of mqtt.js. It gets the options of that function. */
export type MqttConnect = (url: string, options: object) => MqttClient

/** The members of a client of mqtt.js that a bridge uses. */
export interface MqttClient {
  /** The events are `connect`, `message`, `disconnect`, `error` and `close`. */
  on(event: never, listener: never): unknown
  publish(topic: string, payload: never, options: never, done?: (error?: Error) => void): unknown
  subscribe(filter: string, options: never, done: (error: Error | null) => void): unknown
  unsubscribe(filter: string, options: never, done: (error?: Error) => void): unknown
  end(force: boolean): unknown
  /**
   * The socket, which lets the bridge detect a broker that reads slowly. If it has write(), small
   * shouts are written to it directly.
   */
  readonly stream?: { readonly writableLength: number } | undefined
}
