// The `lyre pipe` commands that query other nodes: peers, values and services. The format is
// documented in docs/reference/pipe.md.

import { createWarning } from '../base/warn.ts'
import type { FindOptions, Lyre } from '../index.ts'
import { serverToJson } from '../json-lines/calls.ts'
import {
  BOOLEAN,
  type Command,
  DURATION,
  NAME,
  type Shape,
  TRUE,
} from '../json-lines/command-schemas.ts'
import { type CommandReply, NODE_COMMANDS, runCommand } from '../json-lines/commands.ts'
import { type JsonLine, peerValueToJson } from '../json-lines/event-lines.ts'
import { findServers, servers } from '../libraries/services/index.ts'
import { completenessOf } from '../visitors/incomplete-results.ts'

/**
 * warnOfSnapshots() ignores queries older than this, because a program that kept running has seen
 * the rest of the answer as events.
 */
const POLL_MS = 5_000
const { values, peers } = NODE_COMMANDS
const optional = { complete: BOOLEAN, timeoutMs: DURATION }

/** The commands of Queries. */
export const QUERY_COMMANDS: Readonly<Record<string, Shape>> = {
  values: { ...values, optional },
  peers: { ...peers, optional },
  services: { needed: { services: TRUE }, optional },
  synced: { needed: { synced: TRUE }, optional: { group: NAME, timeoutMs: DURATION } },
}

/** The fields that all queries may have. */
interface QueryFields {
  readonly complete?: boolean
  readonly group?: string
  readonly timeoutMs?: number
}

/** Answers the queries of one program. */
export class Queries {
  readonly #lyre: Lyre
  readonly #signal: AbortSignal
  /** Whether the program has waited for all nodes, and so knows how to get a complete answer. */
  #hasWaited = false
  /** When each kind of query was made too early. Undefined if it was in time, or was repeated. */
  readonly #askedAt = new Map<string, number | undefined>()

  /** @param signal ends a wait. */
  constructor(lyre: Lyre, signal: AbortSignal) {
    this.#lyre = lyre
    this.#signal = signal
  }

  /** Executes one of QUERY_COMMANDS. */
  run(command: Command): CommandReply | Promise<CommandReply> {
    const signal = this.#signal
    const { type } = command
    const { complete = type === 'synced', timeoutMs } = command.fields as QueryFields
    this.#hasWaited ||= complete
    if (!complete) {
      const reply = this.#snapshot(command)
      // The query comes first, because it may open the channel over which its items arrive.
      const isDoubtful = !this.#askedAt.has(type) && this.#lyre.isSearching()
      this.#askedAt.set(type, isDoubtful ? this.#lyre.clock.now() : undefined)
      return reply
    }
    return this.#find(command, { timeoutMs, signal }).then(
      (fields) => ({ reply: type, ...fields }),
      (error: unknown) => {
        if (signal.aborted) return 'stop'
        throw error
      },
    )
  }

  /**
   * Call it at exit. Warns if the program has just made a single query without waiting, and may
   * have taken a partial answer as complete.
   */
  warnOfSnapshots(): void {
    if (this.#hasWaited) return
    for (const [type, at] of this.#askedAt) {
      if (at === undefined || this.#lyre.clock.now() - at > POLL_MS) continue
      const text = `the reply to "${type}" has only the nodes that had answered by then: add "complete":true to wait for all`
      this.#lyre.emit('warning', createWarning('list-incomplete', text))
    }
  }

  #snapshot(command: Command): CommandReply | Promise<CommandReply> {
    if (command.type !== 'services') return runCommand(this.#lyre, command, this.#signal)
    return { reply: command.type, servers: servers(this.#lyre).map(serverToJson) }
  }

  async #find({ type, fields }: Command, options: FindOptions): Promise<JsonLine> {
    const lyre = this.#lyre
    if (type === 'values') {
      const found = await lyre.findValues((fields[type] as string) || undefined, options)
      return { values: found.items.map(peerValueToJson), ...completenessOf(found) }
    }
    if (type === 'services') {
      const found = await findServers(lyre, options)
      return { servers: found.items.map(serverToJson), ...completenessOf(found) }
    }
    const synced = await lyre.synced({ ...options, group: (fields as QueryFields).group })
    return { ...(type === 'peers' && { peers: lyre.peers() }), ...completenessOf(synced) }
  }
}
