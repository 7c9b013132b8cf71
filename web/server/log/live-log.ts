// Watches the logs of all nodes while a tab shows them, and answers its queries.

import { randomUUID } from 'node:crypto'
import { type LogLine, type LogWatch, type Lyre, watchLogs } from '../../../src/index.ts'
import {
  COUNT,
  type Field,
  field,
  objectOf,
  TEXT,
} from '../../../src/json-lines/command-schemas.ts'
import { LEVELS, type LogPage, type LogQuery, SEARCH_LENGTH_MAX } from '../../shared/log.ts'
import { SyncMonitor } from '../sync-monitor.ts'
import { LogHistory } from './log-history.ts'
import { rowOf } from './log-rows.ts'

/**
 * A watch outlasts the last query by this time, so that a brief switch to another view loses
 * nothing.
 */
const LINGER_MS = 60_000
/**
 * If the wall clock deviates from its expected value by more than this, it is assumed to have been
 * set.
 */
const JUMP_MS = 2_000

const LEVEL = field(`one of ${LEVELS.join(', ')}`, (value) => LEVELS.some((each) => each === value))
const SEARCH = field(
  `a string of up to ${SEARCH_LENGTH_MAX} characters`,
  (value) => typeof value === 'string' && value.length <= SEARCH_LENGTH_MAX,
)
const PLACE = objectOf({ needed: { at: field('a number', Number.isFinite), id: COUNT } })

/** Checks a `LogQuery`. */
export const LOG_QUERY: Field = objectOf({
  needed: { level: LEVEL, search: SEARCH },
  optional: { node: TEXT, afterId: COUNT, before: PLACE },
})

/**
 * Debug records cost the most traffic, so they have a watch of their own, which is open only while
 * a tab asks for them.
 */
type Depth = 'info' | 'debug'

interface Watching {
  readonly watch: LogWatch
  readonly syncMonitor: SyncMonitor
  cancelEnd(): void
}

/** The log that all tabs of a server share. */
export class LiveLog {
  readonly #lyre: Lyre
  readonly #watching = new Map<Depth, Watching>()
  readonly #history = new LogHistory()
  #historyId = randomUUID()
  #lastId = 0
  /** The wall clock minus the uptime. */
  #bootAt: number
  /** The wall clock minus the monotonic one. */
  #skewMs: number = Number.NEGATIVE_INFINITY
  /** The sum of all jumps of the wall clock. It is subtracted, so that rows stay in order. */
  #jumpedMs = 0

  constructor(lyre: Lyre) {
    this.#lyre = lyre
    this.#bootAt = lyre.clock.wall() - lyre.clock.uptime()
  }

  /** @throws UsageError if the node is in too many groups. */
  read(query: LogQuery): LogPage {
    const { clock } = this.#lyre
    const info = this.#watch('info')
    const { syncMonitor } = query.level === 'debug' ? this.#watch('debug') : info
    return {
      ...this.#history.find(query),
      history: this.#historyId,
      lastId: this.#lastId,
      now: this.#steady(clock.wall()),
      nodeCount: info.watch.nodeCount,
      isEarly: syncMonitor.isEarly,
    }
  }

  close(): void {
    for (const depth of this.#watching.keys()) this.#end(depth)
  }

  #watch(depth: Depth): Watching {
    const { clock } = this.#lyre
    const watching = this.#watching.get(depth) ?? {
      watch: watchLogs(this.#lyre, { level: depth }).on('line', (line) => this.#take(line, depth)),
      syncMonitor: new SyncMonitor(this.#lyre),
      cancelEnd: (): void => {},
    }
    this.#watching.set(depth, watching)
    watching.cancelEnd()
    watching.cancelEnd = clock.schedule(LINGER_MS, () => this.#end(depth))
    return watching
  }

  /** Closes a watch and drops its rows, because the next watch receives them again. */
  #end(depth: Depth): void {
    const watching = this.#watching.get(depth)
    watching?.cancelEnd()
    watching?.syncMonitor.close()
    watching?.watch.close()
    this.#watching.delete(depth)
    for (const level of ['restart', ...LEVELS] as const)
      if (depthOf(level) === depth) this.#history.forget(level)
    this.#historyId = randomUUID()
  }

  #take(line: LogLine, depth: Depth): void {
    const place = { at: Math.round(this.#steady(line.time)), id: ++this.#lastId }
    const row = rowOf(line, place, (uuid) => this.#nameOf(uuid))
    if (depthOf(row.level) === depth) this.#history.add(row)
  }

  #nameOf(uuid: string): string | undefined {
    return uuid === this.#lyre.uuid ? this.#lyre.name : this.#lyre.peer(uuid)?.name
  }

  /** Converts a wall-clock time to one without the jumps of the clock. */
  #steady(time: number): number {
    const { clock } = this.#lyre
    const skewMs = clock.wall() - clock.now()
    if (Math.abs(skewMs - this.#skewMs) > JUMP_MS) {
      // Only the uptime distinguishes a jump from a sleep, and it is too costly to read for each
      // record.
      const bootAt = clock.wall() - clock.uptime()
      this.#jumpedMs += bootAt - this.#bootAt
      this.#bootAt = bootAt
      this.#skewMs = skewMs
    }
    return time - this.#jumpedMs
  }
}

function depthOf(level: string): Depth {
  return level === 'debug' ? 'debug' : 'info'
}
