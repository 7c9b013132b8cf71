// The main loop of a site's active bridge: it connects, runs a session, and reconnects.
// Spec: mqtt.md.

import { encodeDigest } from '../../../protocol/mqtt/digest.ts'
import {
  bridgeOf,
  encodeSiteOnline,
  encodeStatus,
  isOnline,
  ONLINE_REPEAT_MS,
} from '../../../protocol/mqtt/payloads.ts'
import { encodeClock } from '../../../protocol/mqtt/sleeping-nodes.ts'
import { topicOf } from '../../../protocol/mqtt/topics.ts'
import { onAbort, pause, Scope } from '../kit.ts'
import { evictionOf, type Failure, lossInTrial } from './client.ts'
import { type Context, type OpenConnection, openConnection, readStored } from './connection.ts'
import { checkStored } from './retained-delivery-check.ts'
import type { Connection } from './session.ts'
import type { SizeLimit } from './size-limit.ts'

const RETRY_MS = { first: 250, max: 4_000 }
/**
 * After this long without a connection, a standby gets to try. A connection that lasts this long
 * counts as stable.
 */
const PATIENCE_MS = 10_000
/** How long a bridge that has taken over our client id may need to publish `online`. */
const TAKEOVER_MS = 1_000
const EVICTED_MS = 30_000
/** How often an evicted bridge checks whether the other one is still connected. */
const POLL_MS = 3_000
/**
 * How long publishDigestSoon() delays the digest, so that linked sites can first read the values of
 * a node that has just entered.
 */
const EARLY_DIGEST_MS = 2_000

/** The callbacks from the connection loop to its bridge. */
export interface ActiveBridgeHandlers {
  /**
   * Starts the parts of a session. Resolves when they have published the current state.
   * @param publishDigestSoon see `Session`.
   */
  begin(scope: Scope, connection: Connection, publishDigestSoon: () => void): Promise<void>
  handleOnline(): void
  handleFailure(failure: Failure): void
  hasKeptValues(): boolean
  hasStandby(): boolean
}

/** Keeps the site connected. Resolves when `signal` is aborted, or when a standby should try. */
export async function runAsActive(
  context: Context,
  handlers: ActiveBridgeHandlers,
  signal: AbortSignal,
): Promise<void> {
  const { lyre } = context
  const { clock } = lyre
  let workedAt = clock.now()
  let retryMs = RETRY_MS.first
  let size: SizeLimit | undefined

  while (!signal.aborted) {
    const opened = await openConnection(context, 'bridge', signal, size)
    const openedAt = clock.now()
    const ending = 'kind' in opened ? opened : await runSession(context, handlers, opened, signal)
    if (signal.aborted) return

    // If the broker allows one connection per user, a size probe can end our connection. In that
    // case, finish probing before reconnecting.
    size = 'kind' in opened || !opened.size.isMeasuring ? undefined : opened.size
    const failure = size === undefined ? ending : lossInTrial(context.broker)
    const hasLasted = clock.now() - openedAt >= PATIENCE_MS && !('kind' in opened)
    handlers.handleFailure(failure)
    await size?.measureAll()

    const isEvicted =
      failure.kind === 'evicted' || (!('kind' in opened) && (await isTakenOver(context, signal)))
    if (isEvicted) {
      if (failure.kind !== 'evicted') handlers.handleFailure(evictionOf(context.broker))
      await backOff(context, signal)
    }

    if (isEvicted || hasLasted) {
      workedAt = clock.now()
      retryMs = RETRY_MS.first
    }
    if (clock.now() - workedAt >= PATIENCE_MS && handlers.hasStandby()) return

    // Add jitter, because many sites lose their broker at the same moment.
    await pause(clock, retryMs * (1 - lyre.random() / 2), signal)
    retryMs = Math.min(2 * retryMs, RETRY_MS.max)
  }
}

function runSession(
  { lyre, broker }: Context,
  handlers: ActiveBridgeHandlers,
  open: OpenConnection,
  activeSignal: AbortSignal,
): Promise<Failure> {
  const status = topicOf({ kind: 'site-status', site: broker.site })
  const scope = Scope.overRestarts(lyre, open.signal)
  const { signal } = scope

  const tick = () => {
    if (!handlers.hasKeptValues()) return
    const topic = topicOf({ kind: 'clock', site: broker.site })
    open.retain(topic, encodeClock(lyre.uuid, lyre.clock.uptime()))
  }

  const leave = () => {
    if (repetition.isSet) tick()
    scope.close()
    open.retain(status, encodeStatus(false))
    void open.close()
  }

  const publishOnline = () => {
    const digest = encodeDigest(open.retainedHashes.digest())
    open.retainNow(status, encodeSiteOnline(lyre.uuid, lyre.clock.uptime(), digest))
    tick()
    repetition.within(ONLINE_REPEAT_MS)
  }
  const repetition = scope.timer(publishOnline)

  const begin = async () => {
    const publishDigestSoon = () => repetition.isSet && repetition.within(EARLY_DIGEST_MS)
    await handlers.begin(scope, until(signal, open), publishDigestSoon)
    await open.settled()
    if (signal.aborted) return
    publishOnline()
    await open.settled()
    if (signal.aborted) return
    handlers.handleOnline()
    await checkStored(scope, open, broker)
  }

  scope.own(onAbort(activeSignal, leave))
  if (activeSignal.aborted) leave()
  else if (!scope.isClosed) void begin()
  return open.ended
}

/**
 * A connection that sends nothing after `signal` is aborted, so that `offline` is the last message
 * of a session.
 */
function until(signal: AbortSignal, open: OpenConnection): Connection {
  const late = () => Promise.reject(new Error('the bridge has lost its connection to the broker'))
  return {
    signal,
    retainedHashes: open.retainedHashes,
    publish: (topic, body) => !signal.aborted && open.publish(topic, body),
    deliver: (...args) => (signal.aborted ? late() : open.deliver(...args)),
    retain: (topic, ...bodies) => signal.aborted || open.retain(topic, ...bodies),
    payloadBytesMax: (topic, body) => open.payloadBytesMax(topic, body),
    measure: (topic, body) => open.measure(topic, body),
    subscribe: (filter, options, handler) => open.subscribe(filter, options, handler),
    follow: (filter, handler) => open.follow(filter, handler),
    watch: (filter, handler) => open.watch(filter, handler),
    settled: () => open.settled(),
  }
}

/**
 * Whether another bridge has evicted us. Needed because some brokers, such as mosquitto 2.0.11,
 * disconnect without a reason code.
 */
async function isTakenOver(context: Context, signal: AbortSignal): Promise<boolean> {
  await pause(context.lyre.clock, TAKEOVER_MS, signal)
  return !signal.aborted && (await checkSiteStatus(context, signal)) === 'taken'
}

/**
 * Backs off after an eviction, so that two bridges that cannot see each other do not evict each
 * other in a tight loop.
 */
async function backOff(context: Context, signal: AbortSignal): Promise<void> {
  const { clock } = context.lyre
  const endsAt = clock.now() + EVICTED_MS
  do await pause(clock, Math.min(POLL_MS, endsAt - clock.now()), signal)
  while (
    !signal.aborted &&
    clock.now() < endsAt &&
    (await checkSiteStatus(context, signal)) !== 'free'
  )
}

/**
 * Asks the broker whether another bridge of the site is connected. It uses its own client id, so it
 * evicts no bridge.
 */
export async function checkSiteStatus(
  context: Context,
  signal: AbortSignal,
): Promise<'taken' | 'free' | Failure> {
  const status = topicOf({ kind: 'site-status', site: context.broker.site })
  const opened = await openConnection(context, 'visitor', signal)
  if ('kind' in opened) return opened
  const unlisten = onAbort(signal, () => void opened.close())
  const stored = (await readStored(opened, [status])).get(status)
  unlisten()
  if (opened.signal.aborted) return opened.ended
  await opened.close()
  return stored && isOnline(stored) && bridgeOf(stored) !== context.lyre.uuid ? 'taken' : 'free'
}
