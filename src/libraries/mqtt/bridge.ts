// Starts and stops a bridge, and joins its parts.

import { cut } from '../../../protocol/base/bytes.ts'
import { HINT_PREFIX } from '../../../protocol/mqtt/mqtt.ts'
import { BRIDGED_HEADER } from '../../../protocol/zre/zre.ts'
import {
  captureSite,
  checkNode,
  copyOptions,
  type Lyre,
  NetworkError,
  refuseUnknownOptions,
  Scope,
  UsageError,
  withSite,
} from '../kit.ts'
import { type ActiveBridgeHandlers, checkSiteStatus, runAsActive } from './active-bridge.ts'
import { answerCalls } from './answer-calls.ts'
import { type Failure, loadConnect } from './client.ts'
import type { Context } from './connection.ts'
import { exportShouts } from './export-shouts.ts'
import { PublishedState, StateExport } from './export-state.ts'
import { startHomeAssistant } from './home-assistant.ts'
import { startInbound } from './inbound/inbound.ts'
import {
  BRIDGE_OPTIONS,
  type BridgeSettings,
  type Broker,
  checkBridgeSettings,
  checkBroker,
  checkSeal,
} from './options.ts'
import { BridgeReports } from './problem-reports.ts'
import { maintainStoredState } from './retained-state-repair.ts'
import type { Connection, Part, Session } from './session.ts'
import { catchBriefVisits } from './short-lived-sensors.ts'
import { SiteNodes } from './site-nodes.ts'
import { contend, hasStandby } from './standby.ts'
import type { MqttBridge, MqttBridgeOptions, MqttBridgeState } from './types.ts'

/**
 * Connects the network of a started node to an MQTT 5 broker. Of several bridges for one site, one
 * is connected and the others stand by. Resolves when the site is online, when this bridge stands
 * by, or after the warning that the broker is unreachable: the bridge then keeps trying. Later
 * problems are warnings of the node, whose codes begin with `mqtt-`.
 * @throws UsageError if an option is wrong or the package `mqtt` is missing; NetworkError if the
 *   broker refuses the password, has a wrong certificate or does not speak MQTT 5; the signal's
 *   reason if it is aborted.
 */
export async function bridgeMqtt(lyre: Lyre, options: MqttBridgeOptions): Promise<MqttBridge> {
  checkNode(lyre, 'bridgeMqtt()')
  const callSite = captureSite()
  refuseUnknownOptions('bridgeMqtt()', options, BRIDGE_OPTIONS)
  const broker = checkBroker(options)
  const settings = checkBridgeSettings(options)
  if (lyre.state === 'starting') await lyre.start()
  else if (lyre.state !== 'started') throw new UsageError('call start() before bridgeMqtt()')
  checkSeal(lyre, broker, options.inTheClear)
  const copy = copyOptions(options, BRIDGE_OPTIONS)
  const connect = copy.connect ?? (await loadConnect())
  options.signal?.throwIfAborted()
  const bridge = new Scope(lyre, options.signal).setUp(
    (scope) => new Bridge(scope, { ...broker, connect }, settings, copy),
  )
  try {
    await bridge.started
    options.signal?.throwIfAborted()
    return bridge
  } catch (error) {
    await bridge.stop()
    throw error instanceof NetworkError ? withSite(error, callSite) : error
  }
}

class Bridge implements MqttBridge {
  readonly site: string
  readonly started: Promise<void>
  readonly #scope: Scope
  readonly #context: Context
  readonly #settings: BridgeSettings
  /**
   * The node that listens to the site. It is separate from the program's node, so that the
   * program's values, shouts and services are exported like those of any peer.
   */
  readonly #listener: Lyre
  readonly #nodes: SiteNodes
  readonly #published = new PublishedState()
  readonly #onState: MqttBridgeOptions['onState']
  readonly #ended: Promise<void>
  #state: MqttBridgeState = 'connecting'
  #connection: Connection | undefined
  /** Undefined once `started` is settled. */
  #start: { resolve(): void; reject(error: unknown): void } | undefined

  constructor(
    scope: Scope,
    broker: Broker,
    settings: BridgeSettings,
    { onState }: MqttBridgeOptions,
  ) {
    const { lyre } = scope
    const { site, values, homeAssistant } = settings
    const reports = new BridgeReports(scope, site)

    const want = [...values, ...(homeAssistant ? [`${HINT_PREFIX}*`] : [])]
    const listener = lyre.createSibling({
      name: `${cut(lyre.name, 200)}/bridge`,
      headers: { [BRIDGED_HEADER]: site },
      want,
      lightweight: true,
      // The listener makes calls on behalf of the broker's clients.
      via: 'bridge',
    })

    const nodes = new SiteNodes(scope, listener, settings, reports)
    catchBriefVisits(scope, want, nodes)
    const outlet = () => this.#connection ?? (this.#state === 'standby' ? 'standby' : undefined)
    exportShouts({ listener, settings, nodes, reports, outlet })

    this.site = site
    this.#scope = scope
    this.#context = { lyre, broker, reports }
    this.#settings = settings
    this.#listener = listener
    this.#nodes = nodes
    this.#onState = onState

    this.started = new Promise<void>((resolve, reject) => {
      this.#start = { resolve, reject }
    }).then(() => reports.delivered())
    scope.addMetrics(() => reports.samples(site, this.#state === 'connected'))
    this.#ended = scope.run(() => this.#run())
  }

  get state(): MqttBridgeState {
    return this.#state
  }

  stop(): Promise<void> {
    return this.close()
  }

  async close(): Promise<void> {
    this.#scope.end()
    await this.#ended
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop()
  }

  async #run(): Promise<void> {
    const { signal } = this.#scope
    const context = this.#context
    const { lyre } = context
    const handlers: ActiveBridgeHandlers = {
      begin: (scope, connection, publishDigestSoon) =>
        this.#begin(scope, connection, publishDigestSoon),
      handleOnline: () => this.#enter('connected'),
      handleFailure: (failure) => this.#handleFailure(failure),
      hasKeptValues: () => this.#nodes.hasKeptValues,
      hasStandby: () => hasStandby(lyre, this.site),
    }

    try {
      await this.#listener.start()
      // Even a standby connects once, so that a wrong password shows now and not at failover.
      const seen = await checkSiteStatus(context, signal)
      if (typeof seen === 'object' && !signal.aborted) this.#handleFailure(seen)

      const candidate = {
        isSiteOffline: seen === 'free',
        runAsActive: async (activeSignal: AbortSignal) => {
          this.#enter('connecting')
          await runAsActive(context, handlers, activeSignal)
          if (!signal.aborted) this.#enter('connecting')
        },
        handleStandby: () => this.#enter('standby'),
      }
      if (!signal.aborted) await contend(lyre, this.site, candidate, signal)
    } catch (error) {
      if (this.#start === undefined) throw error
      this.#start.reject(error)
    } finally {
      this.#scope.end()
      await this.#listener.stop()
      this.#enter('stopped')
      await context.reports.delivered()
    }
  }

  async #begin(scope: Scope, connection: Connection, publishDigestSoon: () => void): Promise<void> {
    const { lyre, reports } = this.#context
    const session: Session = {
      ...connection,
      scope,
      lyre,
      settings: this.#settings,
      nodes: this.#nodes,
      publishDigestSoon,
      repeat: (node) => state.repeat(node),
      warn: (code, text, subject) => reports.warn(code, text, subject),
    }
    reports.handleConnection()
    this.#connection = connection
    scope.own(() => {
      this.#connection = undefined
    })
    const state = new StateExport(session, this.#published)
    const parts: Part[] = [
      () => maintainStoredState(session, state, this.#nodes),
      () => answerCalls(session, this.#listener),
      startHomeAssistant,
      startInbound,
    ]

    await Promise.all(parts.map((part) => part(session)))
  }

  #handleFailure({ kind, text }: Failure): void {
    const { reports } = this.#context
    if (kind === 'refused' && this.#start !== undefined) {
      this.#start.reject(new NetworkError(text))
      this.#scope.end()
    } else if (kind === 'evicted') {
      reports.warn('mqtt-evicted', text)
      this.#enter('standby')
    } else {
      reports.warn('mqtt-disconnected', `${text}; the bridge keeps trying`)
      this.#enter('connecting')
      this.#settleStart()
    }
  }

  #enter(state: MqttBridgeState): void {
    if (state === this.#state) return
    this.#state = state
    if (state === 'standby') this.#context.reports.handleStandby()
    // If the start fails, the caller gets its error and no bridge.
    const isUnstarted = state === 'stopped' && this.#start !== undefined
    // scope.defer() would drop the `stopped` callback if the node has stopped without waiting for
    // the bridge.
    if (!isUnstarted) this.#scope.lyre.clock.defer(() => this.#onState?.(state))
    if (state !== 'connecting') this.#settleStart()
  }

  #settleStart(): void {
    this.#start?.resolve()
    this.#start = undefined
  }

  /** Keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  protected get [Symbol.toStringTag](): string {
    return 'Bridge'
  }
}
