// Shouts and log records that a situation sends, and the count of those that arrive.

import type { Lyre } from 'lyre'
import type { Collector } from 'lyre/sim'
import type { Field } from './field.ts'

/** How long a delivery may take after the last one was sent. */
const GRACE_MS = 30_000

export interface Pace {
  readonly count: number
  readonly intervalMs: number
}

/**
 * Each speaker shouts `count` times.
 * @returns how many shouts the listeners have missed, and the mean delay of the others.
 */
export async function talk(
  field: Field,
  { speakers, listeners }: Record<'speakers' | 'listeners', readonly Lyre[]>,
  { count, intervalMs }: Pace,
): Promise<{ lostMessages: number; delayMs: number }> {
  const { simulation } = field
  let sentCount = 0
  let arrivedCount = 0
  let sumMs = 0
  for (const listener of listeners) {
    listener.on('shout', ({ content }) => {
      arrivedCount++
      sumMs += simulation.now - Number(new TextDecoder().decode(content[0]))
    })
  }
  for (let round = 0; round < count; round++) {
    for (const speaker of speakers) {
      speaker.shout('all', String(simulation.now).padEnd(100))
      sentCount += listeners.filter((listener) => listener !== speaker).length
      await simulation.run(intervalMs / speakers.length)
    }
  }
  await simulation.run(GRACE_MS)
  return { lostMessages: sentCount - arrivedCount, delayMs: sumMs / Math.max(1, arrivedCount) }
}

/** Numbered log records, and the collectors that receive them. */
export class Logbook {
  readonly #field: Field
  readonly #missing = new Set<string>()
  #count = 0

  constructor(field: Field) {
    this.#field = field
  }

  async startCollector(): Promise<Collector> {
    const collector = this.#field.simulation.createCollector(
      { level: 'info', keeps: true },
      { machine: 'desk' },
    )
    collector.on('starting', (node) => node.on('warning', () => {}))
    collector.on('record', ({ record }) => this.#missing.delete(record.text ?? ''))
    await collector.start()
    return collector
  }

  /** Each node logs `count` records of about 300 bytes. */
  async write(nodes: readonly Lyre[], { count, intervalMs }: Pace): Promise<void> {
    for (let round = 0; round < count; round++) {
      for (const node of nodes) {
        const text = `reading ${this.#count++}`
        this.#missing.add(text)
        node.log('info', text, { samples: '21.5 '.repeat(40) })
      }
      await this.#field.simulation.run(intervalMs)
    }
  }

  async countLost(): Promise<number> {
    await this.#field.simulation.run(GRACE_MS)
    return this.#missing.size
  }
}
