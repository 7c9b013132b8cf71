// `lyre revoke`: locks a device out.

import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { type ListSettings, withList } from '../device-list/flags.ts'
import { report, visitDevices } from '../device-list/list-change.ts'
import {
  type DecisionSettings,
  reviewAfterChange,
  withDecision,
} from '../map/unauthorized-entries.ts'

/** Declares the flags and the action of `lyre revoke`. */
export function declare(subcommand: Subcommand): void {
  subcommand.argument('<device>', 'its name, or eight digits of its id')
  withList(withDecision(subcommand)).addHelpText(
    'after',
    `
Only an owner can do this, and it cannot be undone: the machine needs a new
pairing. It succeeds once another device has saved the change, which then
spreads without this machine. If the device has written to maps, it shows these
entries, and asks which to write again, as lyre map review does.

Example:
  lyre revoke bed-7`,
  )
  subcommand.setAction(revoke)
}

function revoke(
  settings: ListSettings & DecisionSettings,
  io: ProcessIo,
  device: string,
): Promise<number> {
  return visitDevices(settings, io, async (context) => {
    const { list, waiting, warn } = context
    const code = await report(context, list.revoke(device, waiting), {
      done: `${device} is revoked.`,
      reply: 'revoke',
    })
    const { isEnforced, roles } = list.list()
    const mayJoin = roles.some(
      ({ name, rules }) => name === 'key-only' && rules.some(({ right }) => right === 'join'),
    )
    const back = `${device} still has the network key, and can return without its device key`
    if (!isEnforced) warn(`${back}, with all rights: run lyre devices enforce`)
    else if (mayJoin)
      warn(`${back}, because key-only may join: remove that rule, or run lyre secure rotate --now`)
    return Math.max(code, await reviewAfterChange(context, settings, io))
  })
}
