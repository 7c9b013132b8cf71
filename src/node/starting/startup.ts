// Starts a run: it opens the sockets, starts the parts and searches for the running nodes.

import { onAbort } from '../../base/abort-signals.ts'
import { UsageError } from '../../errors.ts'
import { AddressWatcher } from '../discovery/address-watcher.ts'
import type { NodeCore } from '../node-core.ts'
import type { Run } from '../run/run.ts'
import type { MeshApi } from '../transport/simulation-hooks.ts'
import { startHarmony } from './address-changes.ts'

/** A wait of the start. It ends when its signal is aborted, and never rejects. */
type Wait = (signal: AbortSignal) => Promise<void>

/** One call of start(). */
interface StartCall {
  readonly signal: AbortSignal | undefined
  /** Lets collectors get the log records of the last process. */
  readonly deliverEarlierRun: Wait | undefined
  readonly search: Wait
}

/** @throws UsageError or NetworkError if an address or port is unavailable. */
export async function startRun(node: NodeCore, run: Run, call: StartCall): Promise<void> {
  const { host, hooks, settings, parts, driver, events } = node
  let mesh: MeshApi | undefined
  run.change('open')

  try {
    // The previous run ended before its log records had reached a collector. They are delivered
    // before the start, because this run may end just as quickly.
    if (parts.log.takeEarlyEnd() && call.deliverEarlierRun !== undefined) {
      await waitInStart(run, call.signal, call.deliverEarlierRun)
      call.signal?.throwIfAborted()
    }
    for (const part of parts.list) await part.prepare?.()

    mesh = driver.createMesh()
    const watcher = new AddressWatcher(host, settings, mesh)
    const abandon = (): void => watcher.abandon(new UsageError(STOPPED))
    const unlisten = onAbort(run.stopCalled, abandon)
    if (run.stopCalled.aborted) abandon()
    const addresses = await watcher
      .open(call.signal, (warning) => driver.warn(warning))
      .finally(unlisten)

    startHarmony(node, addresses)
    run.network = { mesh, watcher }
    driver.attach(run.network)
    for (const part of parts.list) await part.start?.(addresses)
  } catch (error) {
    await undoStart(node, run, mesh)
    for (const part of parts.list) part.handleFailure?.(error)
    throw error
  }

  const searches = settings.searchMs > 0 && !run.stopCalled.aborted
  run.change(searches ? 'search' : 'start')
  hooks?.handleAction({ type: 'start' })
  driver.armParts()
  driver.run()

  if (searches) await waitInStart(run, call.signal, call.search)
  run.change('start')
  events.emit({ type: 'start' })
}

const STOPPED = 'the node was stopped while it waited for an interface'

async function undoStart(node: NodeCore, run: Run, mesh: MeshApi | undefined): Promise<void> {
  const { harmony, parts, driver } = node
  run.network = undefined
  driver.attach(undefined)
  harmony.stop()
  driver.run()
  run.change(run.waitingCallCount > 0 ? 'requeue' : 'fail')

  await Promise.all([mesh?.stop(0), ...parts.list.map((part) => part.leave?.())])
  harmony.finish()
  await parts.stop(0)
}

/** Runs a wait that stop(), or the signal of start(), cancels. */
async function waitInStart(run: Run, signal: AbortSignal | undefined, wait: Wait): Promise<void> {
  const waiting = new AbortController()
  const unlistens = [run.stopCalled, signal].map((one) => onAbort(one, () => waiting.abort()))
  if (signal?.aborted) waiting.abort()
  await wait(waiting.signal)
  for (const unlisten of unlistens) unlisten()
}
