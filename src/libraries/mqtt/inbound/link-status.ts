// Tracks whether a linked site is online, and reports problems of the link to it.
// Spec: sites.md.

import type { Digest } from '../../../../protocol/mqtt/digest.ts'
import { ONLINE_MS, ONLINE_REPEAT_MS } from '../../../../protocol/mqtt/payloads.ts'
import { decodeSiteStatus, type SiteStatus } from '../../../../protocol/mqtt/sites.ts'
import { topicOf } from '../../../../protocol/mqtt/topics.ts'
import type { ResettableTimer } from '../../kit.ts'
import type { Message, Session } from '../session.ts'

/**
 * While `online` is overdue, the status is read this often: the broker may have dropped an
 * `offline`.
 */
const OVERDUE_MS = 3_000
/**
 * How long a site may be missing before that is reported. Its bridge may be starting at the same
 * time.
 */
const MISSING_MS = { neverSeen: 10_000, offline: 60_000 }

/** The callbacks from a LinkStatus to its LinkedSite. */
export interface StatusHandlers {
  /** The site has gone online or offline. */
  handleChange(): void
  /** The site has published `online`. */
  handleDigest(digest: Digest | undefined, isStored: boolean): void
}

/** The status of one linked site, for one session. */
export class LinkStatus {
  isOnline = false
  /**
   * False if MQTT 5 properties are lost on the way from the site, as between brokers joined by MQTT
   * 3.1.1.
   */
  hasProperties = true
  readonly #session: Session
  readonly #site: string
  readonly #handlers: StatusHandlers
  readonly #expiry: ResettableTimer
  readonly #overdue: ResettableTimer
  readonly #missing: ResettableTimer
  #wasSeen = false
  /** The uptime of the other bridge minus ours. */
  #clockOffsetMs: number | undefined

  constructor(session: Session, site: string, handlers: StatusHandlers) {
    const { scope } = session
    const topic = topicOf({ kind: 'site-status', site })
    const following = session.follow(topic, (message) => this.#read(message))
    following.isCompared = true
    this.#session = session
    this.#site = site
    this.#handlers = handlers
    // `online` expires, because a broker that has crashed sends no last will (sites.md 1.1).
    this.#expiry = scope.timer(() => this.#setOnline(false))
    this.#overdue = scope.timer(() => {
      this.#overdue.within(OVERDUE_MS)
      void following.repair()
    })
    this.#missing = scope.timer(() => this.#reportMissing(topic))
    void following.ready.then(() => this.#wasSeen || this.#missing.within(MISSING_MS.neverSeen))
    scope.own(() => this.#setOnline(false))
  }

  /** The time on the clock of the site's bridge, if that is known. */
  time(): number | undefined {
    const offsetMs = this.#clockOffsetMs
    return offsetMs === undefined ? undefined : this.#session.lyre.clock.uptime() + offsetMs
  }

  #read(message: Message): void {
    const status = decodeSiteStatus(message)
    if (!this.#wasSeen) this.#missing.clear()
    this.#wasSeen = true
    if (status !== undefined) this.#handleOnline(status)
    this.#setOnline(status !== undefined)
    if (status !== undefined) this.#handlers.handleDigest(status.digest, message.isStored)
  }

  #handleOnline({ leftMs, time, hasProperties }: SiteStatus): void {
    const { lyre, scope } = this.#session
    const now = lyre.clock.now()
    const site = this.#site
    this.#expiry.set(now + leftMs)
    this.#overdue.set(now + Math.max(0, leftMs - ONLINE_MS + ONLINE_REPEAT_MS) + OVERDUE_MS)
    this.#clockOffsetMs = time === undefined ? undefined : time - lyre.clock.uptime()
    this.#missing.clear()
    scope.clear('mqtt-unlinked', site)
    if (hasProperties === this.hasProperties) return
    this.hasProperties = hasProperties
    const text = `the way to the site ${site} loses the properties of MQTT 5, so calls to it fail, and its values lack their age, group and type: join the brokers with MQTT 5 (bridge_protocol_version mqttv50 of mosquitto)`
    if (hasProperties) scope.clear('mqtt-broker', site)
    else scope.raise('mqtt-broker', text, { subject: site, topic: site })
  }

  #setOnline(isOnline: boolean): void {
    if (!isOnline) {
      this.#expiry.clear()
      this.#overdue.clear()
      this.#missing.within(MISSING_MS.offline)
    }
    if (isOnline === this.isOnline) return
    this.isOnline = isOnline
    this.#handlers.handleChange()
  }

  #reportMissing(topic: string): void {
    const site = this.#site
    const text = this.#wasSeen
      ? `the linked site ${site} is offline: check its bridge`
      : `the broker has nothing of the linked site ${site}: check the name in sites (--link), that its bridge runs, and that this user may read ${topic}`
    this.#session.scope.raise('mqtt-unlinked', text, { subject: site, topic: site })
  }
}
