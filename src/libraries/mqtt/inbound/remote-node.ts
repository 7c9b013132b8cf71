// The proxy of one node of a linked site: its values, its groups and its services.
// Spec: sites.md.

import type { Uuid } from '../../../../protocol/base/bytes.ts'
import type { NodeInfo } from '../../../../protocol/mqtt/payloads.ts'
import { ANY, parseTopic, topicOf } from '../../../../protocol/mqtt/topics.ts'
import { UsageError } from '../../kit.ts'
import { CallError, callContext, defineService, type Serving, serve } from '../../services/index.ts'
import type { Following, Session } from '../session.ts'
import type { ProxyNode } from './proxy-node.ts'
import type { RemoteCalls } from './remote-calls.ts'
import { RemoteValues } from './remote-values.ts'

/** Which node a proxy stands for. */
export interface Origin {
  readonly site: string
  readonly node: string
  readonly uuid: Uuid
  /** The current time on the clock of the remote site's bridge, if known. */
  time(): number | undefined
  /** Whether answers to calls can get back from the remote site. They need MQTT 5 properties. */
  canAnswer(): boolean
}

/** A node of a linked site while it appears here. */
export class RemoteNode {
  readonly origin: Origin
  readonly proxy: ProxyNode
  readonly values: Following
  readonly #session: Session
  readonly #calls: RemoteCalls
  readonly #closeValues: () => void
  /**
   * The services that the proxy serves, by their names at the remote site. `methods` is the list of
   * method names as JSON.
   */
  readonly #services = new Map<string, { readonly methods: string; readonly serving: Serving }>()

  /**
   * Subscribes to the values of this node alone, so that absent nodes cost no memory and no
   * traffic.
   */
  constructor(session: Session, proxy: ProxyNode, calls: RemoteCalls, origin: Origin) {
    this.origin = origin
    this.proxy = proxy
    this.#session = session
    this.#calls = calls
    const values = new RemoteValues(proxy)
    this.#closeValues = session.scope.own(() => values.close())
    const filter = topicOf({ kind: 'value', site: origin.site, node: origin.node, key: ANY })
    this.values = session.follow(filter, (message) => {
      const topic = parseTopic(message.topic)
      if (topic?.kind !== 'value') return
      const time = message.isStored ? origin.time() : undefined
      values.handle(topic.key, message, time)
    })
  }

  /** Follows the groups and the methods of the node. */
  update({ groups, methods }: NodeInfo): void {
    const { lyre } = this.proxy
    for (const group of this.#session.settings.groups) {
      if (groups.includes(group)) lyre.join(group)
      else lyre.leave(group)
    }
    for (const [service, served] of this.#services) {
      if (Object.hasOwn(methods, service) && JSON.stringify(methods[service]) === served.methods) {
        continue
      }
      served.serving.stop()
      this.#services.delete(service)
    }
    for (const [service, names] of Object.entries(methods)) {
      if (!this.#services.has(service)) this.#serve(service, names)
    }
  }

  leave(): void {
    this.values.close()
    this.#closeValues()
    this.proxy.leave()
  }

  /**
   * The service name is prefixed with the site, so that a call of a local service never goes to
   * another site.
   */
  #serve(service: string, names: readonly string[]): void {
    const { site, node } = this.origin
    const { lyre } = this.proxy

    const handlerOf = (method: string) => {
      return (...args: unknown[]) => {
        if (!this.origin.canAnswer()) {
          const reason = `the call has not run, because the way to ${site} loses the properties of MQTT 5, so no answer could come back`
          throw new CallError('unserved', reason)
        }
        const topic = topicOf({ kind: 'call', site, node, service, method })
        return this.#calls.call(topic, args, callContext().signal)
      }
    }

    const handlers = Object.fromEntries(names.map((method) => [method, handlerOf(method)]))
    try {
      const definition = defineService<typeof handlers>(`${site}/${service}`)
      // Do not report errors here: the caller receives each one, and the remote site reports the
      // failures of its own handlers.
      const serving = serve(lyre, definition, handlers, { onError() {} })
      this.#services.set(service, { methods: JSON.stringify(names), serving })
    } catch (error) {
      if (!(error instanceof UsageError)) throw error
      const text = `${lyre.name} lacks the service ${service.slice(0, 255)}: ${error.message}`
      this.#session.warn('mqtt-skipped', text, `services of ${lyre.name}`)
    }
  }
}
