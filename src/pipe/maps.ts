// The maps that a program behind `lyre pipe` uses. Each opens at its first command.
// The format is documented in docs/reference/pipe.md.

import { type Lyre, UsageError } from '../index.ts'
import { type Command, NAME, TEXT } from '../json-lines/command-schemas.ts'
import type { JsonLine } from '../json-lines/event-lines.ts'
import {
  changeMap,
  conflictToJson,
  entryToJson,
  failureToJson,
  fetchUnruled,
  followMap,
  MAP_CHANGES,
  strandedOf,
} from '../json-lines/maps.ts'
import { MemoryLimit } from '../json-lines/memory-limit.ts'
import { MapError, openMap, type ReviewedEntry, type SharedMap } from '../libraries/maps/index.ts'
import { KEY_SCHEMAS, keyValidatorsOf } from './given-schemas.ts'
import type { ProgramOutput } from './outgoing-calls.ts'

/** The commands about maps. */
export const MAP_COMMANDS = {
  mapGet: { needed: { mapGet: NAME }, optional: { key: TEXT } },
  mapWatch: { needed: { mapWatch: NAME }, optional: { key: TEXT } },
  ...MAP_CHANGES,
  mapClose: { needed: { mapClose: NAME } },
  mapOpen: { needed: { mapOpen: NAME, keys: KEY_SCHEMAS } },
}

/** Memory limit for map events that the program has not read. */
const UNREAD_BYTES_MAX = 1_048_576
/**
 * How long a query waits for holders to send their stranded entries, whose writers lack the right
 * `write`.
 */
const FETCH_MS = 10_000

interface OpenMap {
  readonly map: SharedMap
  /** The function that stops the watch, for each watched pattern. */
  readonly watches: Map<string, () => void>
  /** The holders that were online at the last query. */
  asked: readonly string[]
}

/** Executes one command at a time. */
export class PipeMaps {
  readonly #lyre: Lyre
  readonly #output: ProgramOutput
  readonly #open = new Map<string, OpenMap>()
  readonly #unread = new MemoryLimit(UNREAD_BYTES_MAX)

  constructor(lyre: Lyre, output: ProgramOutput) {
    this.#lyre = lyre
    this.#output = output
  }

  /**
   * Executes one of MAP_COMMANDS.
   * @returns its reply, which has `error` if it has failed.
   */
  async run(command: Command): Promise<JsonLine> {
    const { [command.type]: map, key } = command.fields
    const head = { reply: command.type, map, key }
    try {
      return { ...head, ...(await this.#execute(map as string, command)) }
    } catch (error) {
      return { ...head, error: failureToJson(error) }
    }
  }

  /** Ends all events. The maps close with the node. */
  stop(): void {
    for (const name of this.#open.keys()) this.#forget(name)
  }

  /** Without a state folder, maps are only kept in memory. */
  get #isMemory(): boolean {
    return this.#lyre.stableId === undefined
  }

  async #execute(name: string, command: Command): Promise<object | undefined> {
    const { type, fields } = command
    if (type === 'mapClose') return void (await this.#forget(name)?.close())
    if (type === 'mapOpen') return void (await this.#openMap(name, fields))
    const open = this.#open.get(name) ?? (await this.#openMap(name))
    const { map, watches } = open
    const { key: pattern = '*' } = fields as { readonly key?: string }
    if (type !== 'mapGet' && type !== 'mapWatch') return void (await changeMap(map, command))
    const stranded = strandedOf(await this.#unruledOf(open), pattern).map(entryToJson)
    const status = map.status()
    const { holders } = status
    const isCaughtUp = status.isCaughtUp && (holders.length > 0 || !this.#isMemory)
    if (type === 'mapWatch') {
      watches.get(pattern)?.()
      watches.set(pattern, this.#watch(map, pattern))
      return { stranded, holders, isCaughtUp }
    }
    if (this.#isMemory && !isCaughtUp) {
      const text = `no present node keeps the map ${name}: start one that opens it, or add --state`
      throw new MapError('no-holder', text, [])
    }
    return { entries: map.entries(pattern).map(entryToJson), stranded, holders, isCaughtUp }
  }

  /**
   * Fetches the entries that no access rule allows, but only if there may be some. This also syncs
   * with a new holder.
   */
  async #unruledOf(open: OpenMap): Promise<ReviewedEntry[]> {
    const { holders, stranded } = open.map.status()
    const hasNews = this.#isMemory && holders.some((name) => !open.asked.includes(name))
    const isDue = hasNews || stranded > 0
    const entries = isDue ? await fetchUnruled(this.#lyre, open.map, { timeoutMs: FETCH_MS }) : []
    open.asked = holders
    return entries
  }

  async #openMap(name: string, { keys }: JsonLine = {}): Promise<OpenMap> {
    if (this.#open.has(name)) {
      throw new UsageError(`the map ${name} is open: send mapOpen first, or after mapClose`)
    }
    const validators = keys === undefined ? {} : { keys: keyValidatorsOf(keys as JsonLine) }
    const map = await openMap(this.#lyre, name, { memory: this.#isMemory, ...validators })
    map.on('conflict', (conflict) => {
      // Drop the event if the program reads too slowly. It still gets the warning `map-conflict`.
      if (this.#unread.isFull) return
      this.#output.write(conflictToJson(name, conflict, Date.now()), this.#unread)
    })
    const open = { map, watches: new Map(), asked: [] }
    this.#open.set(name, open)
    return open
  }

  #watch(map: SharedMap, pattern: string): () => void {
    return followMap(map, pattern, (entry) => {
      const line = { event: 'map', time: Date.now(), map: map.name, ...entryToJson(entry) }
      this.#output.write(line, this.#unread)
      return this.#unread.ready()
    })
  }

  #forget(name: string): SharedMap | undefined {
    const { map, watches } = this.#open.get(name) ?? {}
    this.#open.delete(name)
    for (const end of watches?.values() ?? []) end()
    return map?.removeAllListeners()
  }
}
