// Indirect heartbeats: chooses the monitors ("watchers") of this node, and asks them which peers
// they recently heard (their heartbeat lists).
// Spec: harmony.md 10.

import type { HeartbeatList, HeartbeatListRequest } from '../../zmtp/indirect-heartbeat-commands.ts'
import { FEW_PEERS } from '../liveness/congestion-control.ts'
import { idOf } from '../liveness/indirect-heartbeat-lists.ts'
import type { ConnectionId } from '../peer/connection-states.ts'
import { quietMs, sweepIntervalMs } from '../peer/liveness.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { sendZmtpPing } from '../sending/outgoing-messages.ts'

/** Two, so that heartbeats continue if one watcher fails. */
const WATCHER_COUNT = 2
/**
 * The polling interval, as a fraction of the time for which a watcher lists a caller. Also the
 * assumed age of a heartbeat list's entries.
 */
const INTERVAL_SHARE = 2 / 3

/** Polls the watchers that are due, if the beacons of many peers do not arrive. */
export function requestHeartbeatLists(state: PeerMachineState): void {
  const { now, options, heartbeatLists, quietPeers } = state
  heartbeatLists.sweep(now - options.expiredTimeoutMs)
  if (state.presentCount <= FEW_PEERS || quietPeers.isCutOff) return
  const freshMs = quietMs(options)
  let unheardCount = 0
  for (const peer of state.peers.values()) {
    if (now - peer.liveness.beaconAt >= freshMs && hasHeartbeatList(peer)) unheardCount++
  }
  if (unheardCount <= FEW_PEERS) return
  const peers = [...state.peers.values()].filter(hasHeartbeatList)
  const intervalMs = freshMs * INTERVAL_SHARE
  const stepMs = sweepIntervalMs(options)
  const due = watchersAmong(state, peers)
    .filter((peer) => now - heartbeatLists.askedAt(peer) + 0.9 * stepMs > intervalMs)
    .sort((one, other) => (heartbeatLists.askedAt(one) <= heartbeatLists.askedAt(other) ? -1 : 1))
  // If the interval allows it, stagger the requests to the watchers, so that one late answer leaves
  // no gap.
  for (const peer of due.slice(0, Math.ceil((WATCHER_COUNT * stepMs) / intervalMs))) {
    const connection = peer.outboundId as ConnectionId
    state.effects.push({
      type: 'heartbeat-list',
      connection,
      command: heartbeatLists.call(peer, now),
    })
    sendZmtpPing(state, peer)
  }
}

function hasHeartbeatList({ present, resumable }: PeerRecord): boolean {
  return present && resumable
}

/**
 * The responsive peers with the lowest uuids, so that all nodes choose the same. New peers come
 * last: they may be short-lived.
 */
function watchersAmong(state: PeerMachineState, peers: readonly PeerRecord[]): PeerRecord[] {
  const { now, options, confirmations, roundTrips } = state
  const isLate = (peer: PeerRecord) =>
    now - (confirmations.requestTo(peer)?.progressAt ?? now) >=
    sweepIntervalMs(options) + roundTrips.longestMs
  const firstAt = Math.min(...peers.map(({ sinceAt }) => sinceAt))
  const isNew = ({ sinceAt }: PeerRecord) =>
    Number(
      sinceAt - firstAt >= options.evasiveTimeoutMs && now - sinceAt < options.evasiveTimeoutMs,
    )
  const watchers: PeerRecord[] = []
  for (const peer of peers) {
    if (!peer.detectsDeadConnections || isLate(peer)) continue
    watchers.push(peer)
    watchers.sort((one, other) => isNew(one) - isNew(other) || (one.uuid < other.uuid ? -1 : 1))
    if (watchers.length > WATCHER_COUNT) watchers.pop()
  }
  return watchers
}

/** A peer asks for our heartbeat list, or has sent its own. */
export function handleHeartbeatCommand(
  state: PeerMachineState,
  peer: PeerRecord,
  connection: ConnectionId,
  command: HeartbeatListRequest | HeartbeatList,
): void {
  if (!peer.present) return
  if (command.type === 'heartbeat-list') {
    handleHeartbeatList(state, peer, command)
    return
  }
  const list = state.heartbeatLists.handleCall(
    peer.uuid,
    command,
    Math.ceil(quietMs(state.options)),
    state.now,
  )
  state.effects.push({ type: 'heartbeat-list', connection, command: list })
}

function handleHeartbeatList(
  state: PeerMachineState,
  watcher: PeerRecord,
  list: HeartbeatList,
): void {
  const { options, heartbeatLists, now } = state
  // A watcher with longer timeouts lists dead nodes for too long.
  if (list.freshMs > Math.ceil(quietMs(options))) return
  const { ids, before } = heartbeatLists.handleHeartbeatList(watcher, list) ?? {}
  if (ids === undefined) return
  const heardAt = heartbeatLists.askedAt(watcher) - list.freshMs * INTERVAL_SHARE
  for (const peer of state.peers.values()) {
    if (!peer.present) continue
    const id = idOf(peer.uuid)
    if (ids.has(id)) peer.liveness.handleReport(heardAt, options, now)
    // The peer has dropped off the heartbeat list. Ping it at once, so that it can answer before it
    // becomes evasive.
    else if (before?.has(id)) state.quietPeers.add(peer)
  }
}

/** Whether a recent heartbeat list still lists a peer, so that it needs no PING. */
export function isListed(
  { heartbeatLists, roundTrips, options, now }: PeerMachineState,
  peer: PeerRecord,
): boolean {
  return heartbeatLists.lists(peer, now - quietMs(options) - roundTrips.longestMs)
}
