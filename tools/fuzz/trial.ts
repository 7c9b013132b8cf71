/** The type of a target, and helpers that several targets need. */

import { WireError } from '../../protocol/base/errors.ts'
import type { PeerEvent } from '../../protocol/peers/effects.ts'
import type { Random } from './random.ts'

/** Counts of inputs. An input is a message, a sequence of bytes, or an event. */
export type Tally = {
  inputs: number
  /** Inputs over a connection whose handshake was complete. */
  ready: number
  /** Inputs of peers that had entered. */
  entered: number
  /** Called with each input when a case is examined; undefined in normal runs. */
  note: ((line: string) => unknown) | undefined
}

export function newTally(): Tally {
  return { inputs: 0, ready: 0, entered: 0, note: undefined }
}

/** One case: a machine from beginning to end. Throws if a rule is broken. */
export interface Trial {
  /** Whether more steps would find nothing new. */
  readonly over: boolean
  /** Does one step, mostly an input. */
  step(random: Random): void
  /** Ends the case, and checks what is left. */
  end(random: Random): void | Promise<void>
}

export interface Target {
  readonly name: string
  /** Its share of all inputs. */
  readonly share: number
  readonly stepsMax: number
  begin(random: Random, tally: Tally): Trial | Promise<Trial>
  /**
   * Gives a new machine an input that once failed: a datagram, a stream, or the frames of a
   * message.
   */
  replay?(octets: Uint8Array): void | Promise<void>
}

/** Throws if a condition is false. */
export function expect(holds: boolean, what: string): void {
  if (!holds) throw new Error(`does not hold: ${what}`)
}

/** The rule that `read` found broken. Any other error is a failure. */
export function ruleOf(read: () => void): string | undefined {
  try {
    read()
    return undefined
  } catch (error) {
    if (error instanceof WireError) return error.rule
    throw error
  }
}

export function same(left: Uint8Array, right: Uint8Array): boolean {
  if (left.length !== right.length) return false
  for (let index = 0; index < left.length; index++) if (left[index] !== right[index]) return false
  return true
}

export function hex(octets: Uint8Array): string {
  const text = Buffer.from(octets).toString('hex')
  return octets.length > 0 ? text : '-'
}

/** A short hash of a long list of events: FNV-1a over all added values, and their number. */
export class Digest {
  #hash = 0x811c9dc5
  #count = 0

  equals(other: Digest): boolean {
    return this.#hash === other.#hash && this.#count === other.#count
  }

  number(value: number): void {
    this.#hash = Math.imul(this.#hash ^ value, 0x01000193)
    this.#count++
  }

  word(text: string): void {
    for (let index = 0; index < text.length; index++) this.number(text.charCodeAt(index))
  }

  octets(octets: Uint8Array): void {
    let hash = Math.imul(this.#hash ^ octets.length, 0x01000193)
    for (let index = 0; index < octets.length; index++) {
      hash = Math.imul(hash ^ (octets[index] as number), 0x01000193)
    }
    this.#hash = hash
    this.#count++
  }
}

/** `enter *event exit` of each peer, each join and leave once (harmony.md 3.4). */
export class Grammar {
  /** Peers that have entered, with their groups. */
  readonly present = new Map<string, Set<string>>()

  hear(event: PeerEvent): void {
    const { peer, type } = event
    const groups = this.present.get(peer.uuid)
    if ((groups === undefined) !== (type === 'enter')) {
      throw new Error(`does not hold: ${type} of ${peer.uuid} between its enter and its exit`)
    }
    if (type === 'enter') this.present.set(peer.uuid, new Set())
    else if (type === 'exit') this.present.delete(peer.uuid)
    else if (type === 'join') {
      expect(groups?.has(event.group) === false, 'a group is joined once')
      groups?.add(event.group)
    } else if (type === 'leave') {
      expect(groups?.delete(event.group) === true, 'who leaves a group was in it')
    }
  }
}
