// The questions of a program about other nodes: its peers, their values and their services.
// The format is documented in docs/reference/pipe.md.

import { serverToJson } from '../../../json/calls.ts'
import { type CommandReply, NODE_COMMANDS, runCommand } from '../../../json/commands.ts'
import { type JsonLine, peerValueToJson } from '../../../json/json.ts'
import { BOOLEAN, type Command, DURATION, NAME, type Shape, TRUE } from '../../../json/shapes.ts'
import type { FindOptions, Lyre } from '../../../src/index.ts'
import { findServers, servers } from '../../../src/libraries/services/index.ts'
import { completenessOf } from '../../shared/missing.ts'

/** A program that runs on for this time after its question sees the rest of the answer in events. */
const POLL_MS = 5_000
const { values, peers } = NODE_COMMANDS
const optional = { complete: BOOLEAN, timeoutMs: DURATION }

/** The commands of Questions. */
export const QUESTION_COMMANDS: Readonly<Record<string, Shape>> = {
  values: { ...values, optional },
  peers: { ...peers, optional },
  services: { needed: { services: TRUE }, optional },
  synced: { needed: { synced: TRUE }, optional: { group: NAME, timeoutMs: DURATION } },
}

/** The fields that all questions may have. */
interface QuestionFields {
  readonly complete?: boolean
  readonly group?: string
  readonly timeoutMs?: number
}

/** Answers the questions of one program. */
export class Questions {
  readonly #lyre: Lyre
  readonly #signal: AbortSignal
  /** Whether the program has waited for all nodes, and so knows how to get a complete answer. */
  #hasWaited = false
  /** The questions that were asked, each with its time if it was asked only once. */
  readonly #askedAt = new Map<string, number | undefined>()

  /** @param signal ends a wait. */
  constructor(lyre: Lyre, signal: AbortSignal) {
    this.#lyre = lyre
    this.#signal = signal
  }

  /** Executes one of QUESTION_COMMANDS. */
  run(command: Command): CommandReply | Promise<CommandReply> {
    const signal = this.#signal
    const { verb } = command
    const { complete = verb === 'synced', timeoutMs } = command.fields as QuestionFields
    this.#hasWaited ||= complete
    this.#askedAt.set(verb, this.#askedAt.has(verb) ? undefined : this.#lyre.clock.now())
    if (!complete) return this.#snapshot(command)
    return this.#find(command, { timeoutMs, signal }).then(
      (fields) => ({ reply: verb, ...fields }),
      (error: unknown) => {
        if (signal.aborted) return 'stop'
        throw error
      },
    )
  }

  /** The program ends. If it has just asked once without waiting, it has taken a snapshot for the whole answer. */
  warnOfSnapshots(): void {
    if (this.#hasWaited) return
    for (const [verb, at] of this.#askedAt) {
      if (at === undefined || this.#lyre.clock.now() - at > POLL_MS) continue
      const text = `the reply to "${verb}" has only the nodes that had answered by then: add "complete":true to wait for all`
      this.#lyre.emit('warning', { type: 'warning', code: 'list-incomplete', text, causes: [] })
    }
  }

  #snapshot(command: Command): CommandReply | Promise<CommandReply> {
    if (command.verb !== 'services') return runCommand(this.#lyre, command, this.#signal)
    return { reply: command.verb, servers: servers(this.#lyre).map(serverToJson) }
  }

  async #find({ verb, fields }: Command, options: FindOptions): Promise<JsonLine> {
    const lyre = this.#lyre
    if (verb === 'values') {
      const found = await lyre.findValues((fields[verb] as string) || undefined, options)
      return { values: found.items.map(peerValueToJson), ...completenessOf(found) }
    }
    if (verb === 'services') {
      const found = await findServers(lyre, options)
      return { servers: found.items.map(serverToJson), ...completenessOf(found) }
    }
    const synced = await lyre.synced({ ...options, group: (fields as QuestionFields).group })
    return { ...(verb === 'peers' && { peers: lyre.peers() }), ...completenessOf(synced) }
  }
}
