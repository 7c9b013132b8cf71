import { type Uuid, utf8 } from '../../protocol/base/bytes.ts'
import { hasOwnedFrames, holdFrames, shareFrame } from '../../protocol/base/frame-ownership.ts'
import type { Harmony } from '../../protocol/peers/harmony.ts'
import type { MessageCounts } from '../../protocol/peers/peer/queued-message.ts'
import { COPY_BYTES_MAX } from '../../protocol/zmtp/frame-writer.ts'
import { type Frames, fits, HELLO_BYTES_MAX, TEXT_BYTES_MAX } from '../../protocol/zre/zre.ts'
import type { CalledMethod } from '../base/call-site.ts'
import { UsageError } from '../errors.ts'
import type { Withdrawal } from './channels/channel.ts'
import type { Driver } from './driver.ts'
import type { UnconfirmedSends } from './ending/unconfirmed-sends.ts'
import type { Settings } from './options/settings.ts'
import type { SimulationHooks } from './transport/simulation-hooks.ts'
import type { ChangedBuffers } from './usage-warnings/changed-buffers.ts'

/** What the commands need of their node. */
interface CommandsNode {
  readonly harmony: Harmony
  readonly driver: Driver
  readonly settings: Settings
  readonly hooks: SimulationHooks | undefined
  readonly changedBuffers: ChangedBuffers
  readonly unconfirmedSends: UnconfirmedSends
}

/**
 * The commands of a node, such as join. Unlike the methods of `Lyre`, they also accept channel
 * groups, and check no rights.
 */
export class Commands {
  readonly #harmony: Harmony
  readonly #driver: Driver
  readonly #settings: Settings
  readonly #hooks: SimulationHooks | undefined
  readonly #changedBuffers: ChangedBuffers
  readonly #sends: UnconfirmedSends
  readonly #messages: Readonly<MessageCounts>
  /** How many bytes our group names take up in a HELLO. */
  #groupBytes = 0

  constructor({
    harmony,
    driver,
    settings,
    hooks,
    changedBuffers,
    unconfirmedSends,
  }: CommandsNode) {
    this.#sends = unconfirmedSends
    this.#harmony = harmony
    this.#driver = driver
    this.#settings = settings
    this.#hooks = hooks
    this.#changedBuffers = changedBuffers
    this.#messages = harmony.liveMessages
  }

  join(group: string): boolean {
    if (this.#harmony.isIn(group)) return false
    const { ownGroupCount } = this.#harmony
    const isFull = ownGroupCount >= this.#settings.limits.peerGroupsMax
    if (isFull || this.#groupBytes > HELLO_BYTES_MAX / 2) {
      throw new UsageError(
        `this node is in ${ownGroupCount} groups and cannot join another: leave() one first`,
      )
    }
    this.#harmony.join(group, this.#driver.now())
    this.#groupBytes += groupBytes(group)
    this.#hooks?.handleAction({ type: 'join', group })
    this.#driver.handleGroup('join', group)
    this.#driver.run()
    return true
  }

  leave(group: string): boolean {
    const changed = this.#harmony.leave(group, this.#driver.now())
    if (!changed) return false
    this.#groupBytes -= groupBytes(group)
    this.#hooks?.handleAction({ type: 'leave', group })
    this.#driver.handleGroup('leave', group)
    this.#driver.run()
    return true
  }

  /**
   * @param method the function that a program has called, if the content is its own.
   * @param sender the channel, if it belongs to a library.
   */
  whisper(
    uuid: Uuid,
    content: Frames,
    signal?: Withdrawal,
    method?: CalledMethod,
    sender?: string,
  ): number {
    const now = this.#driver.commandTime()
    const tag = method === undefined ? undefined : this.#sends.tagOf(method)
    const count = this.#harmony.whisper(uuid, content, now, signal, tag, sender)
    // A small frame is copied at once, unless it has to wait. The test is inlined for speed.
    const isSmall = content.length === 1 && (content[0] as Uint8Array).length <= COPY_BYTES_MAX
    if (method !== undefined && count > 0 && (!isSmall || this.#messages.waiting > 0))
      this.#watch(content, method, now, { uuid })
    if (hasOwnedFrames) this.#hold(content, count)
    this.#hooks?.handleAction({ type: 'whisper', uuid, content, count })
    if (!this.#harmony.idle) this.#driver.run()
    return count
  }

  /** `method` and `sender` are those of whisper(). */
  shout(group: string, content: Frames, method?: CalledMethod, sender?: string): number {
    const now = this.#driver.commandTime()
    const tag = method === undefined ? undefined : this.#sends.tagOf(method)
    const count = this.#harmony.shout(group, content, now, tag, sender)
    const isSmall = content.length === 1 && (content[0] as Uint8Array).length <= COPY_BYTES_MAX
    if (method !== undefined && count > 0 && (!isSmall || this.#messages.waiting > 0))
      this.#watch(content, method, now, { group })
    if (hasOwnedFrames) this.#hold(content, count)
    this.#hooks?.handleAction({ type: 'shout', group, content, count })
    if (!this.#harmony.idle) this.#driver.run()
    return count
  }

  #watch(
    content: Frames,
    method: CalledMethod,
    now: number,
    to: { uuid?: Uuid; group?: string },
  ): void {
    if (now < this.#changedBuffers.pausedUntil) return
    this.#changedBuffers.watch(content, this.#harmony.watchQueues(to.uuid, to.group), method, now)
  }

  /** Protects sent content from freeContent(). A simulation or a capture may keep it for ever. */
  #hold(content: Frames, count: number): void {
    if (this.#hooks === undefined && this.#settings.wire === undefined) holdFrames(content, count)
    else content.forEach(shareFrame)
  }

  dial(uuid: Uuid, endpoint: string): void {
    this.#harmony.handleDiscovered({ uuid, endpoint, source: 'manual' }, this.#driver.now())
    this.#driver.run()
  }
}

function groupBytes(group: string): number {
  return 4 + utf8(group).length
}

export function checkGroup(group: string): void {
  if (typeof group === 'string' && group !== '' && fits(group, TEXT_BYTES_MAX)) return
  throw new UsageError(`a group is a string of 1 to ${TEXT_BYTES_MAX} bytes of UTF-8`)
}
