// Matches the sent and received records of a capture, to find out whether and when each message
// arrived. It keeps only one number per line, in a typed array outside the heap, so that long
// captures fit.

import { BoundedCache } from '../../../src/base/bounded-cache.ts'
import type { Captured } from './capture.ts'
import type { Delivery } from './diagram.ts'

/** How many sent messages are tracked until their arrival or confirmation. */
const OPEN_MAX = 65_536
/**
 * How many tracked messages may share a sequence number. Numbers repeat, because they restart with
 * each connection.
 */
const ALIKE_MAX = 16

/**
 * Works in two passes over a capture: learn() for all lines, then of() for each. A line has the
 * same index in both.
 */
export class DeliveryTracker {
  readonly #nodes = new BoundedCache<string, true>(OPEN_MAX)
  /** Sent messages that have not arrived, oldest first. */
  readonly #underway = new BoundedCache<string, { index: number; time: number }[]>(OPEN_MAX)
  /** The line index of the last message sent, by connection and sequence number. */
  readonly #sent = new BoundedCache<string, number>(OPEN_MAX)
  /** The index of the last confirmed message of each connection. */
  readonly #confirmed = new BoundedCache<string, number>(OPEN_MAX)
  /** How long each message took, at the indexes of both of its lines. NaN for all other lines. */
  #tookMs = new Float64Array(0)

  learn(line: Captured, index: number): void {
    const { node, peer, connection, time } = line
    this.#nodes.set(node, true)
    if (line.type === 'link') return
    const mailbox = `${node} ${connection}`
    const { sequence } = line
    if (line.type === 'confirmed') {
      const last = this.#sent.get(`${mailbox} ${sequence}`) ?? -1
      this.#confirmed.set(mailbox, Math.max(last, this.#confirmed.get(mailbox) ?? -1))
    } else if (line.direction === 'out') {
      this.#sent.set(`${mailbox} ${sequence}`, index)
      const key = `${node} ${peer} ${line.command} ${sequence}`
      const alike = this.#underway.get(key) ?? []
      this.#underway.set(key, alike.slice(1 - ALIKE_MAX).concat({ index, time }))
    } else {
      const key = `${peer} ${node} ${line.command} ${sequence}`
      const alike = this.#underway.get(key) ?? []
      const sent = alike.shift()
      if (alike.length === 0) this.#underway.delete(key)
      if (sent !== undefined) this.#arrive(sent.index, index, time - sent.time)
    }
  }

  /**
   * The delivery of a line's message.
   * @returns `told` if the line should be skipped, because another line already shows it.
   */
  of(line: Captured, index: number): Delivery | 'told' {
    if (line.type !== 'message') return line.type === 'confirmed' ? 'told' : {}
    const tookMs = this.#tookMs[index] ?? Number.NaN
    const hasArrived = !Number.isNaN(tookMs)
    if (line.direction === 'in') return hasArrived ? 'told' : {}
    const confirmed = index <= (this.#confirmed.get(`${line.node} ${line.connection}`) ?? -1)
    if (hasArrived) return { confirmed, tookMs }
    const isLost = this.#nodes.get(line.peer ?? '') === true && !this.#underway.hasForgotten
    return isLost ? { confirmed, tookMs: null } : { confirmed }
  }

  #arrive(sentIndex: number, index: number, tookMs: number): void {
    if (index >= this.#tookMs.length) {
      const longer = new Float64Array(2 * index).fill(Number.NaN)
      longer.set(this.#tookMs)
      this.#tookMs = longer
    }
    this.#tookMs[sentIndex] = tookMs
    this.#tookMs[index] = tookMs
  }
}
