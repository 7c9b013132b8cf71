// The calls with which a node takes part in a role. Each lasts from the start of the node until its signal or the node's stop.

import type { Charter } from '../../../protocol/leaders/leaders.ts'
import { captureSite, withSite } from '../../base/call-site.ts'
import { onAbort } from '../../base/signals.ts'
import { UsageError } from '../../errors.ts'
import type { Lyre } from '../../node/lyre.ts'
import { Campaign } from './campaign.ts'
import { charterOf, checkRole } from './options.ts'
import { Role } from './role.ts'
import type { LeaderOptions, Leadership, VoteOptions } from './types.ts'

/** A node has no event for its start, so a call looks this often. */
const START_CHECK_MS = 50
/** As long as waitForPeers() waits for start(). */
const START_WAIT_MS = 10_000

/**
 * Contends for a role, and runs `work` in each term that this node wins, never twice at a time. A node that `voters` names also
 * votes, until `options.signal` is aborted or it stops, and needs the option `state`. You can call this before start().
 *
 * If `work` ends while it leads and its signal is not aborted, the node resigns, and the promise settles as `work` did. If
 * `options.signal` is aborted or the node stops, the node keeps the role until `work` has ended, and the promise resolves to undefined.
 * @throws UsageError if an argument is wrong, or if start() is not called within 10 seconds.
 */
export async function whileLeader<Result>(
  lyre: Lyre,
  role: string,
  work: (leadership: Leadership) => Result | PromiseLike<Result>,
  options: LeaderOptions,
): Promise<Result | undefined> {
  checkRole(role)
  if (typeof work !== 'function') {
    throw new UsageError('whileLeader() takes the node, the role, a function and the options')
  }
  const part = { lyre, name: role, charter: charterOf(lyre, options), signal: options.signal }
  return await takePart(part, async (entered, signal) => {
    try {
      return await new Campaign(entered).run(work, signal)
    } finally {
      if (!signal.aborted) entered.linger(options.signal)
    }
  })
}

/**
 * Votes for the leaders of a role, and never leads. `voters` has to name this node, which needs the option `state`. You can call
 * this before start(). Resolves when `options.signal` is aborted or the node stops.
 * @throws UsageError if an argument is wrong, or if start() is not called within 10 seconds.
 */
export async function vote(lyre: Lyre, role: string, options: VoteOptions): Promise<void> {
  checkRole(role)
  const charter = charterOf(lyre, options)
  if (charter.voters.length === 0) throw new UsageError(`a role with voters 'none' needs no votes`)
  if (!charter.voters.includes(lyre.name)) {
    throw new UsageError(
      `this node has the name ${lyre.name}, but the voters are ${charter.voters.join(', ')}: set the option name (--name)`,
    )
  }
  const part = { lyre, name: role, charter, signal: options.signal }
  await takePart(part, (_, signal) => new Promise<void>((resolve) => onAbort(signal, resolve)))
}

interface Part {
  readonly lyre: Lyre
  readonly name: string
  readonly charter: Charter
  readonly signal: AbortSignal | undefined
}

/** @param act gets a signal that is aborted with that of the caller, or when the node stops. */
async function takePart<Result>(
  { lyre, name, charter, signal }: Part,
  act: (role: Role, signal: AbortSignal) => Promise<Result>,
): Promise<Result | undefined> {
  if (signal?.aborted) return undefined
  const ending = new AbortController()
  const end = () => ending.abort()
  const run = async () => {
    // Only a started node has locked its state folder.
    if (lyre.endpoint === undefined) await started(lyre, ending.signal)
    if (ending.signal.aborted) return undefined
    const role = Role.enter(lyre, name, charter)
    try {
      return await act(role, ending.signal)
    } finally {
      await role.leave()
    }
  }
  const running = run()
  const unlisten = onAbort(signal, () => ending.abort(signal?.reason))
  const unhook = lyre.beforeStop(() => {
    end()
    return running.catch(() => undefined)
  })
  lyre.on('stop', end)
  try {
    return await running
  } finally {
    unlisten()
    unhook()
    lyre.off('stop', end)
  }
}

/** Resolves when the node is started or the signal is aborted. */
async function started(lyre: Lyre, signal: AbortSignal): Promise<void> {
  const site = captureSite()
  let stoppedMs = 0
  while (lyre.endpoint === undefined && !signal.aborted) {
    stoppedMs = lyre.diagnostics().state === 'stopped' ? stoppedMs + START_CHECK_MS : 0
    if (stoppedMs > START_WAIT_MS) {
      throw withSite(new UsageError('this node can have no role: call start() first'), site)
    }
    await new Promise<void>((resolve) => lyre.clock.schedule(START_CHECK_MS, resolve))
  }
}
