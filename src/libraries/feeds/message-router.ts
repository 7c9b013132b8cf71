// Passes the messages of peers, and the changes of the store, to the parts of a feed.
// Spec: feeds.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { NO_ORIGIN } from '../../../protocol/feeds/expected-readers.ts'
import type { FeedMessage, HeldLog } from '../../../protocol/feeds/feeds.ts'
import { mayOffer, stillCounts } from '../../../protocol/feeds/message-authorization.ts'
import type { FeedContext } from './context.ts'
import type { FetchDriver } from './fetch-driver.ts'
import { Keeper } from './keeper.ts'
import { FeedLogServer } from './log-server.ts'
import { Links, type Member } from './peer-links.ts'
import { PeerStates, type SavedPeerStates } from './remembered-peers.ts'
import { StatusValue } from './status.ts'

/**
 * How often the node rechecks its own rights. It has to repeat the check, because a reported
 * refusal clears after a minute.
 */
const RIGHTS_MS = 30_000

/** The network side of a feed. */
export class MessageRouter {
  readonly context: FeedContext
  readonly logServer: FeedLogServer
  readonly #keeper: Keeper | undefined
  readonly #status: StatusValue
  readonly #changed: () => void
  #reader: FetchDriver | undefined

  /** @param changed called after each event that may settle a pending wait. */
  constructor(
    base: Pick<FeedContext, 'scope' | 'settings' | 'reports' | 'accessControl' | 'store'>,
    saved: SavedPeerStates,
    changed: () => void,
  ) {
    const { scope } = base
    const { lyre } = scope
    const { clock } = lyre

    const peerStates = new PeerStates(base, saved)
    const links = new Links(base, base.settings.memory, {
      message: (member, message) => this.#handleMessage(member, message),
      exit: (uuid) => this.#handleExit(uuid),
      free: (uuid) => this.logServer.announce([uuid]),
    })
    this.context = { ...base, clock, random: () => lyre.random(), peerStates, links }
    this.#changed = changed

    this.logServer = new FeedLogServer(this.context, changed, (peer, origin) => {
      const [fetchDriver] = this.#fetchDrivers
      if (peer === lyre.uuid || fetchDriver === undefined) return undefined
      // Any peer may become a writer, so all get the acknowledgement by which a reader announces
      // itself.
      return origin === NO_ORIGIN ? 'writer' : fetchDriver.scheduler.roleOf(peer, origin)
    })

    this.#keeper = base.settings.keeper ? new Keeper(this.context) : undefined
    this.#status = new StatusValue(this.context)
    this.#status.publish()
    scope.own(() => {
      for (const fetchDriver of this.#fetchDrivers) fetchDriver.end()
    })

    const { rights } = base.accessControl
    if (!rights.hasDevices) return
    scope.own(rights.watch(() => this.#handleList()))
    const timer = scope.timer(() => check())
    const check = (): void => {
      this.#checkOwnRights()
      timer.within(RIGHTS_MS)
    }
    check()
  }

  /** Sets the active reader when read() begins, and clears it (undefined) when read() ends. */
  setReader(reader: FetchDriver | undefined): void {
    if (this.context.scope.isClosed) return
    if (reader === undefined) this.logServer.announce(undefined, true)
    this.#reader = reader
    this.context.links.setRoles({ isReader: reader !== undefined })
    if (reader !== undefined) this.logServer.handleReader()
    this.#status.publish()
    this.#changed()
  }

  /** A log has changed. */
  handleChange(logId: string): void {
    if (this.context.scope.isClosed) return
    this.#keeper?.handleChange(logId)
    this.logServer.handleChange(logId)
    this.#status.publishSoon()
  }

  /** New acknowledgements were stored. */
  handleAcks(): void {
    if (this.context.scope.isClosed) return
    this.logServer.announce()
    this.#status.publishSoon()
    this.#changed()
  }

  get #fetchDrivers(): FetchDriver[] {
    return [this.#keeper?.fetchDriver, this.#reader].filter(
      (fetchDriver) => fetchDriver !== undefined,
    )
  }

  /** Reports any missing right of this node that would make peers refuse its logs. */
  #checkOwnRights(): void {
    const { scope, settings, accessControl, store } = this.context
    if (settings.keeper) accessControl.tries(scope.lyre, 'keep')
    const self = accessControl.senderOf(scope.lyre)
    for (const log of store.logs()) mayOffer(self, log)
  }

  /** The list of devices has changed (feeds.md 9.7). */
  #handleList(): void {
    const { scope, clock, accessControl, links, peerStates } = this.context
    accessControl.handleChange()
    this.#checkOwnRights()
    for (const member of links.members) {
      const sender = accessControl.senderOf(scope.lyre.peer(member.uuid) ?? {})
      const counts = (log: HeldLog): boolean => stillCounts(sender, log)
      for (const { scheduler } of this.#fetchDrivers)
        scheduler.retain(member.uuid, counts, clock.uptime())
      peerStates.handleHello(member)
    }
    for (const fetchDriver of this.#fetchDrivers) fetchDriver.proceed()
    if (peerStates.retireRevoked()) this.handleAcks()
    this.logServer.handleList()
    links.greetAgain()
    this.#changed()
  }

  #handleMessage(member: Member, message: FeedMessage): void {
    const { peerStates, links } = this.context
    const isSelf = member.uuid === links.self.uuid
    switch (message.type) {
      case 'hello':
        if (!isSelf) peerStates.handleHello(member)
        this.logServer.handleHello(member)
        this.#status.publishSoon()
        this.#changed()
        break

      case 'want':
        this.logServer.handleWant(member, message)
        this.#changed()
        break

      case 'done':
        this.logServer.handleDone(member, message)
        if (peerStates.handleDone(message)) this.handleAcks()
        else if (message.audience !== undefined) this.logServer.announce()
        break

      case 'query':
        this.logServer.handleQuery(member, message)
        break
      case 'handled':
        this.#reader?.onHandled(message, member)
        this.#reader?.proceed()
        break

      default:
        this.#reader?.handleMessage(member, message)
        if (!isSelf) this.#keeper?.fetchDriver.handleMessage(member, message)
        if (message.type === 'batch' || isSelf) break
        this.logServer.handleHave(
          member,
          message,
          this.#keeper !== undefined && peerStates.handleHave(message),
        )
    }
  }

  #handleExit(uuid: Uuid): void {
    this.context.peerStates.lostEntries.handleExit(uuid)
    this.logServer.handleExit(uuid)
    for (const fetchDriver of this.#fetchDrivers) {
      fetchDriver.scheduler.handleExit(uuid, this.context.clock.uptime())
      fetchDriver.proceed()
    }
    this.logServer.announce([])
    this.#status.publishSoon()
    this.#changed()
  }
}
