/** The three runs of `program.mjs`, and what they have sent and received. */

import t, { type Test } from 'tap'
import type { Child, Line } from '../support/child.ts'
import { stations, WAIT_MS } from './machine.ts'

const COLLECTOR = 'pi-3'

class Program {
  readonly name: string
  readonly child: Child
  #periodStart = 0

  constructor(name: string, child: Child) {
    this.name = name
    this.child = child
  }

  beginPeriod(): void {
    this.#periodStart = this.child.heard.items.length
  }

  /** Its lines of one event in this period. */
  recent(event: string, from?: string): Line[] {
    return select(this.child.heard.items.slice(this.#periodStart), event, from)
  }

  /** The numbers in its lines of one event, since its start. */
  numbers(event: string, from?: string): number[] {
    return select(this.child.heard.items, event, from).map(({ number }) => number)
  }

  async until(what: string, isDone: () => boolean): Promise<void> {
    await this.child.heard.until(`${what} on ${this.name}`, isDone, WAIT_MS).catch((error) => {
      throw new Error(`${error.message}\n${this.child.errors}`)
    })
  }
}

export class Traffic {
  readonly programs = stations.map((pi) => new Program(pi.name, pi.start(t, 'node program.mjs')))
  readonly pairs = this.programs.flatMap((sender) =>
    this.programs.filter((other) => other !== sender).map((receiver) => ({ sender, receiver })),
  )

  /** Later checks of exits and shouts leave out what has happened until now. */
  beginPeriod(): void {
    for (const program of this.programs) program.beginPeriod()
  }

  /** Waits until each program has sent that many more numbers. */
  async sent(count: number): Promise<void> {
    const waits = this.programs.map((program) => {
      const wanted = program.numbers('sent').length + count
      return program.until(`number ${wanted}`, () => program.numbers('sent').length >= wanted)
    })
    await Promise.all(waits)
  }

  /**
   * Waits until new numbers arrive everywhere in each way, and checks that feeds and logs have all
   * numbers since the start.
   */
  async flows(t: Test): Promise<void> {
    for (const { sender, receiver } of this.pairs) {
      const next = sender.numbers('sent').length + 1
      const lasting = receiver.name === COLLECTOR ? ['entry', 'record'] : ['entry']
      for (const way of ['shout', 'value', ...lasting]) {
        const hasCome = () => receiver.numbers(way, sender.name).some((number) => number >= next)
        await receiver.until(`${way} ${next} of ${sender.name}`, hasCome)
      }

      for (const way of lasting) {
        const numbers = receiver.numbers(way, sender.name)
        const all = numbers.map((_, index) => index + 1)
        t.strictSame(numbers, all, `${receiver.name} has each ${way} of ${sender.name}, in order`)
      }
    }
  }

  /** Checks that no peer has exited in this period, and that each shout has come once. */
  async isUnbroken(t: Test): Promise<void> {
    await this.flows(t)
    for (const program of this.programs) {
      t.strictSame(program.recent('exit'), [], `${program.name} sees no exit`)
    }
    for (const { sender, receiver } of this.pairs) {
      t.strictSame(missedShouts(t, sender, receiver), [], 'none is missing')
    }
  }

  async stop(t: Test): Promise<void> {
    for (const { child } of this.programs) child.end()
    for (const { name, child } of this.programs) t.equal(await child.exited, 0, `${name} stops`)
  }
}

/**
 * Checks the order of the shouts that have arrived.
 * @returns the numbers of this period that were sent to the receiver, and that it has skipped.
 */
export function missedShouts(t: Test, sender: Program, receiver: Program): number[] {
  const numbers = receiver.numbers('shout', sender.name)
  const ordered = [...new Set(numbers)].sort((a, b) => a - b)
  t.strictSame(numbers, ordered, `shouts of ${sender.name} reach ${receiver.name} once, in order`)

  return sender
    .recent('sent')
    .filter(({ to }) => to.includes(receiver.name))
    .map(({ number }) => number)
    .filter((number) => number < Math.max(...numbers) && !numbers.includes(number))
}

function select(lines: Line[], event: string, from: string | undefined): Line[] {
  return lines.filter((line) => line.event === event && (from === undefined || line.from === from))
}
