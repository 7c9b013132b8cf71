// The maps that the page and tabs use. One diskless node opens each map once for all tabs. That
// node has only the rights of a tab.

import { BROWSER_HEADER, VISITOR_HEADER } from '../../../protocol/zre/zre.ts'
import { type Lyre, UsageError } from '../../../src/index.ts'
import {
  ANY,
  BOOLEAN,
  COUNT,
  type Command,
  DURATION,
  type Field,
  field,
  NAME,
  objectOf,
  type Shape,
  TEXT,
} from '../../../src/json-lines/command-schemas.ts'
import { checkWrites } from '../../../src/json-lines/map-checks.ts'
import {
  changeMap,
  failureToJson,
  fetchUnruled,
  MAP_CHANGES,
  strandedOf,
  valueOfEntry,
  viewMap,
} from '../../../src/json-lines/maps.ts'
import {
  type MapCheck,
  type MapConflict,
  type MapEntry,
  MapError,
  MapTimeoutError,
} from '../../../src/libraries/maps/index.ts'
import type {
  ChangedEntry,
  Conflicts,
  MapChanges,
  MapCursor,
  MapRefusal,
} from '../../shared/maps.ts'
import { ChangeLog, firstToJson } from './change-log.ts'

/** The command with which a tab reads a map. */
export const MAP_QUERY: Shape = {
  needed: { mapChanges: NAME },
  optional: { after: objectOf({ needed: { opening: NAME, count: COUNT } }), waits: BOOLEAN },
}

/** The command with which the page reads the stranded entries of a map. */
export const STRANDED_QUERY: Shape = { needed: { mapStranded: NAME } }

/** The command with which the page reads the values that have lost a conflict. */
export const CONFLICTS_QUERY: Shape = { needed: { mapConflicts: NAME } }

const ENTRY = objectOf({ needed: { key: TEXT, value: ANY }, optional: { isBytes: BOOLEAN } })
const ENTRIES: Field = (list, name) => {
  if (!Array.isArray(list)) throw new UsageError(`the value of "${name}" has to be an array`)
  return list.map((given) => {
    const entry = ENTRY(given, name) as ChangedEntry
    return { key: entry.key, value: valueOfEntry(entry) }
  })
}

/** The command that asks the holders about values. `withKeys` also finds unused keys. */
export const MAP_CHECK: Shape = {
  needed: { mapCheck: NAME, entries: ENTRIES },
  optional: { timeoutMs: DURATION, withKeys: BOOLEAN },
}

/** `replaces` is the `writtenAt` of the entry that the user saw, or 0 if there was none. */
function withReplaces(shape: Shape, more: Shape['optional'] = {}): Shape {
  const replaces = field('a number', Number.isFinite)
  return { ...shape, optional: { ...shape.optional, ...more, replaces } }
}

const { mapSet, mapDelete } = MAP_CHANGES

/** The commands with which a tab changes a map. */
export const TAB_MAP_CHANGES: Readonly<Record<string, Shape>> = {
  ...MAP_CHANGES,
  mapSet: withReplaces(mapSet!, { keepsExpiry: BOOLEAN }),
  mapDelete: withReplaces(mapDelete!),
}

/** A map closes when no tab has used it for this long. */
const IDLE_MS = 10_000
const MAPS_MAX = 32
/** No further map opens above these totals, which equal two full maps. */
const TOTAL_MAX = { keys: 100_000, bytes: 16_777_216 }

interface Use {
  readonly node: Lyre
  readonly opened: Promise<ChangeLog>
  log?: ChangeLog
  /** How many commands for this map are in progress. */
  count: number
  cancelIdle?: () => void
}

export class TabMaps {
  readonly #parent: Lyre
  readonly #uses = new Map<string, Use>()
  /** The node for the maps. It runs only while a map is open. */
  #node: Lyre | undefined

  constructor(parent: Lyre) {
    this.#parent = parent
  }

  /**
   * Runs any command of a map.
   * @throws UsageError if it is wrong, or exceeds a limit.
   */
  async run(
    command: Command,
  ): Promise<MapChanges | ChangedEntry[] | Conflicts | MapCheck | MapRefusal | undefined> {
    const { [command.type]: given, after, waits, entries, timeoutMs, withKeys } = command.fields
    const name = given as string
    const use = this.#uses.get(name) ?? this.#open(name)
    use.count++
    use.cancelIdle?.()

    try {
      const log = await use.opened
      if (command.type === 'mapStranded') {
        const stranded = strandedOf(await fetchUnruled(this.#parent, log.map), '*')
        return firstToJson(stranded.filter(({ value }) => value !== undefined))
      }
      if (command.type === 'mapConflicts') return toJson(await log.map.conflicts())
      if (command.type === 'mapCheck') {
        if (withKeys) return await checkWrites(use.node, log.map, entries as MapEntry[])
        return await log.map.check(entries as MapEntry[], { timeoutMs: timeoutMs as number })
      }

      checkUnchanged(log, command)
      if (command.type !== 'mapChanges')
        return void (await changeMap(log.map, withKeptExpiry(log, command)))
      return await log.read(after as MapCursor | undefined, waits === true)
    } catch (error) {
      if (!(error instanceof MapError || error instanceof MapTimeoutError)) throw error
      return { failure: failureToJson(error) }
    } finally {
      if (--use.count === 0 && this.#uses.get(name) === use) {
        if (use.log === undefined) this.#close(name)
        else use.cancelIdle = this.#parent.clock.schedule(IDLE_MS, () => this.#close(name))
      }
    }
  }

  /** Closes all maps, and stops their node. */
  async close(): Promise<void> {
    const node = this.#node
    this.#node = undefined
    for (const { cancelIdle, log } of this.#uses.values()) {
      cancelIdle?.()
      log?.wake()
    }
    this.#uses.clear()
    await node?.stop()
  }

  #open(name: string): Use {
    this.#checkCapacity(name)
    this.#node ??= this.#createNode()
    const { clock } = this.#node
    const opened = viewMap(this.#node, name).then(({ map }) => {
      use.log = new ChangeLog(map, clock)
      return use.log
    })
    const use: Use = { node: this.#node, opened, count: 0 }
    this.#uses.set(name, use)
    return use
  }

  #checkCapacity(name: string): void {
    if (this.#parent.state !== 'started') {
      throw new UsageError(
        `the map ${name} cannot be opened, because the node of the server does not run`,
      )
    }
    const statuses = [...this.#uses.values()].flatMap(({ log }) => log?.map.status() ?? [])
    const keys = statuses.reduce((sum, { keys, tombstones }) => sum + keys + tombstones, 0)
    const bytes = statuses.reduce((sum, { bytes }) => sum + bytes, 0)
    if (this.#uses.size < MAPS_MAX && keys < TOTAL_MAX.keys && bytes < TOTAL_MAX.bytes) return
    throw new UsageError(
      `the server has no room for the map ${name} beside the ${this.#uses.size} that tabs use: close one of these`,
    )
  }

  #createNode(): Lyre {
    const headers = { [BROWSER_HEADER]: this.#parent.uuid, [VISITOR_HEADER]: 'yes' }
    const node = this.#parent.createSibling({ name: 'page', headers, want: [], via: 'tab' })
    // Close all maps when this node stops, as it does with its parent, so that a new node is
    // created if the parent restarts.
    return node.on('stop', () => this.#node === node && void this.close())
  }

  #close(name: string): void {
    const { log } = this.#uses.get(name) ?? {}
    this.#uses.delete(name)
    void (this.#uses.size === 0 ? this.close() : log?.map.close())
  }
}

function toJson(conflicts: readonly MapConflict[]): Conflicts {
  const losers = firstToJson(conflicts.map(({ lost }) => lost))
  const winners = firstToJson(conflicts.map(({ kept }) => kept))
  const first = losers.flatMap((lost, index) => {
    const kept = winners[index]
    return kept ? { kept, lost } : []
  })
  return { count: conflicts.length, first }
}

/** A change that a slow link has held up must not overwrite a later one. */
function checkUnchanged(log: ChangeLog, { fields: { key, replaces } }: Command): void {
  if (replaces === undefined || replaces === log.versionOf(key as string)) return
  throw new UsageError('this has changed meanwhile. Check it, and try again.')
}

/** Only the server knows the time that is left when a change arrives. */
function withKeptExpiry(log: ChangeLog, command: Command): Command {
  const { key, keepsExpiry } = command.fields
  const leftMs =
    keepsExpiry && log.versionOf(key as string) ? log.expiresInMs(key as string) : undefined
  if (leftMs === undefined) return command
  return { ...command, fields: { ...command.fields, expiresMs: Math.max(1, Math.round(leftMs)) } }
}
