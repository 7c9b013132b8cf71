// Shared by the subcommands of `lyre map`: their flags, their node, and the search for holders, the
// nodes that store a map.

import type { Command } from 'commander'
import { listNames, sanitize } from '../../../src/base/wording.ts'
import { type Synced, TimeoutError } from '../../../src/index.ts'
import { type ViewedMap, viewMap } from '../../../src/json-lines/maps.ts'
import { listMaps, MapError } from '../../../src/libraries/maps/index.ts'
import { describeMissing } from '../../../src/visitors/incomplete-results.ts'
import {
  type NodeSettings,
  type WaitSettings,
  withJson,
  withName,
  withNetwork,
  withWait,
} from '../../shared/flags.ts'
import { hintsOfSearch } from '../../shared/peer-flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { type Visit, visit } from '../../shared/subcommand-runner.ts'

/** The flags of withSearch(). */
export type SearchSettings = NodeSettings & WaitSettings

/** The variables of all subcommands begin with LYRE_MAP. */
export const PREFIX: readonly string[] = ['map']

const SEARCH_MS = 5_000

/**
 * Adds the flags shared by the subcommands that look for holders.
 * @param name the help text of --name.
 */
export function withSearch(command: Command, name?: string): Command {
  withWait(command, 'how long to look for holders', { ms: SEARCH_MS, prefix: PREFIX })
  return withNetwork(withJson(withName(command, name)))
}

/**
 * Runs a subcommand with a node that can open maps. It prints their warnings, and returns 1 on a
 * MapError or a timeout.
 */
export function visitMaps(
  settings: NodeSettings,
  io: ProcessIo,
  act: (visit: Visit) => Promise<number>,
): Promise<number> {
  return visit(settings, io, async (context) => {
    const { lyre, signal, warn, printError } = context
    lyre.on('warning', ({ code, text }) => code.startsWith('map-') && warn(sanitize(text)))
    try {
      await lyre.start({ signal })
      return await act(context)
    } catch (error) {
      signal.throwIfAborted()
      if (!(error instanceof MapError || error instanceof TimeoutError)) throw error
      const reason = error instanceof MapError ? error.reason : undefined
      // Do not print it twice: the warning `forbidden` has the same text.
      if (reason === 'forbidden' && !settings.json) return 1
      printError(sanitize(error.message), reason === 'no-holder' ? hintsOfSearch(lyre) : [])
      return 1
    }
  })
}

/** The nodes that have a map open are in the group of its channel (maps.md). */
const MAP_GROUP_PREFIX = '~lyre/lyre/maps/'

/**
 * Removes --state and --remember from the settings, because a running program may be using that
 * folder.
 */
export function withoutState<Settings extends NodeSettings>(settings: Settings): Settings {
  return { ...settings, state: undefined, remember: undefined }
}

/**
 * Waits for all nodes, warns about those that do not answer, and opens the map in memory.
 * @throws MapError if no holder sends it.
 */
export async function reachMap(
  context: Visit,
  name: string,
  waitMs: number,
): Promise<ViewedMap & Synced> {
  const { lyre, signal } = context
  const names = (): string[] => listMaps(lyre).map((map) => map.name)
  const poll = (): true | undefined => names().includes(name) || undefined
  const group = MAP_GROUP_PREFIX + name
  const { isComplete, missing } = await context.search({
    timeoutMs: waitMs,
    poll,
    group,
    isPatient: true,
  })
  if (!isComplete) context.warn(describeMissing({ isComplete, missing }))

  const viewed = await viewMap(lyre, name, {
    findMs: poll() ? Math.max(waitMs, SEARCH_MS) : 0,
    signal,
  })
  const { holders, isCaughtUp } = viewed.map.status()
  if (isCaughtUp) return { ...viewed, isComplete, missing }

  const others = names().filter((other) => other !== name)
  const advice =
    others.length > 0
      ? `. The maps here are: ${listNames(others)}`
      : ': start a program that opens it, or lyre map keep'
  const text =
    holders.length > 0
      ? `${listNames(holders)} did not send the map ${name}: try again with a longer --wait`
      : `no present node keeps the map ${name}${advice}`
  throw new MapError('no-holder', text, [])
}
