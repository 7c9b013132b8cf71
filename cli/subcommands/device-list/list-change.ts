// Changes the device list through a short-lived node, and reports which devices have saved the
// change.

import { ownCommand } from '../../../src/fleet/common/typed-commands.ts'
import { TimeoutError, UsageError } from '../../../src/index.ts'
import {
  type Devices,
  devices,
  type Spread,
  type SpreadOptions,
} from '../../../src/libraries/devices/index.ts'
import { describeMissing } from '../../../src/visitors/incomplete-results.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { type Visit, type VisitHooks, visit } from '../../shared/subcommand-runner.ts'
import type { ListSettings } from './flags.ts'

/** The context of a subcommand, with the device list. */
export interface ListVisit extends Visit {
  readonly list: Devices
  /** The timeout and signal to pass to each operation on the list. */
  readonly waiting: SpreadOptions
}

/**
 * Starts a node, and first syncs with the devices that are online, so that our change does not
 * conflict with theirs.
 */
export function visitDevices(
  settings: ListSettings,
  io: ProcessIo,
  act: (visit: ListVisit) => Promise<number>,
): Promise<number> {
  if (settings.key === undefined) {
    throw new UsageError(
      `this machine has no keys: begin with ${ownCommand()} devices init, or let an owner run ${ownCommand()} pair --as NAME`,
    )
  }
  return visit(settings, io, async (context) => {
    const { lyre, signal } = context
    const list = devices(lyre)
    await lyre.start({ signal })
    const waiting = { timeoutMs: settings.wait, signal }
    const { devices: listed, revoked } = list.list()
    if (listed.length + revoked.length !== 1) {
      const synced = await lyre.synced(waiting)
      if (synced.missing.length > 0) context.warn(describeMissing(synced))
    }
    return act({ ...context, list, waiting })
  })
}

/**
 * Waits for a change of the device list to propagate, and prints the result.
 * @param done the success message.
 * @param reply the value of `reply` in the JSON line.
 * @returns the exit code: 0 if another device has saved the change and all online devices have
 *   confirmed it, otherwise 1.
 */
export async function report(
  context: VisitHooks,
  changing: Promise<Spread>,
  { done, reply }: { readonly done: string; readonly reply: string },
): Promise<number> {
  try {
    const spread = await changing
    context.printJson({ reply, ...spread })
    context.print(done)
    printSpread(context, spread)
    return spread.behind.length === 0 ? 0 : 1
  } catch (error) {
    if (!(error instanceof TimeoutError)) throw error
    context.printError(error.message, [])
    return 1
  }
}

function printSpread({ print }: VisitHooks, { saved, unsaved, behind, absent }: Spread): void {
  if (saved.length > 0)
    print(`Saved on ${saved.length > 5 ? `${saved.length} devices` : saved.join(', ')}.`)
  if (unsaved.length > 0)
    print(`Cannot save it, and forget it at a restart: ${unsaved.join(', ')}.`)
  if (behind.length > 0) print(`Here, but did not confirm it: ${behind.join(', ')}.`)
  if (absent.length > 0)
    print(`Not here, and get it from the first device that they meet: ${absent.join(', ')}.`)
}
