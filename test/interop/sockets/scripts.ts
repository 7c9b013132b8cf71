/**
 * Random scripts for two sockets, and two processes that play them. Either side binds, starts late,
 * restarts, blocks or closes. No event says that a message will never come, so each step is
 * followed by a pause.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import type { Test } from 'tap'
import { Random } from '../../../sim/world/random.ts'
import { type Child, startProgram } from '../../support/child.ts'
import { freePort } from '../../support/nodes.ts'

interface Side {
  readonly type: string
  readonly options?: Readonly<Record<string, unknown>>
  /** The frames before the text of each message. Undefined: it sends nothing by itself. */
  readonly envelope?: readonly string[]
  readonly isServer?: boolean
}

type Verb = 'open' | 'close' | 'send'

interface Step {
  readonly at: 0 | 1
  readonly verb: Verb
  readonly texts?: readonly string[]
  /** What the other side does while this one blocks before it sends. */
  readonly meanwhile?: readonly Step[]
}

export interface Script {
  readonly sides: readonly [Side, Side]
  readonly binder: number
  readonly steps: readonly Step[]
}

/** What the two sides have received, and their warnings. */
export interface Outcome {
  readonly got: ReadonlySet<string>
  readonly warnings: readonly string[]
}

/** Longer than the time after which both libraries dial again. */
const STEP_MS = 350
/** Three steps of the other side fit into it. */
const BLOCK_MS = 4 * STEP_MS
const sender = (type: string, more: Partial<Side> = {}): Side => ({ type, envelope: [], ...more })
const named = (type: string, routingId: string, to?: string): Side =>
  sender(type, { options: { routingId }, envelope: to === undefined ? [] : [to] })
const REQUEST = sender('Request', { options: { relaxed: true, correlate: true } })
const PAIRS: readonly (readonly [Side, Side])[] = [
  [sender('Push'), { type: 'Pull' }],
  [sender('Publisher'), { type: 'Subscriber' }],
  [sender('Publisher'), { type: 'XSubscriber' }],
  [sender('XPublisher'), { type: 'Subscriber' }],
  [sender('XPublisher'), { type: 'XSubscriber' }],
  [sender('Pair'), sender('Pair')],
  [sender('Dealer'), sender('Dealer')],
  [named('Dealer', 'a'), named('Router', 'b', 'a')],
  [named('Router', 'a', 'b'), named('Router', 'b', 'a')],
  [REQUEST, { type: 'Reply', isServer: true }],
  [REQUEST, { type: 'Router', isServer: true }],
  [sender('Dealer', { envelope: [''] }), { type: 'Reply', isServer: true }],
]

export function drawScript(seed: number): Script {
  const random = new Random(seed)
  const sides = PAIRS[seed % PAIRS.length] as Script['sides']
  const isOpen = [false, false]
  const binder = random.below(2)

  let count = 0
  const textsOf = (at: 0 | 1): string[] => {
    const length = sides[at].envelope === undefined ? 0 : sides[at] === REQUEST ? 1 : 2
    return Array.from({ length }, () => `m${++count}`)
  }

  const draw = (at: 0 | 1): Step => {
    if (isOpen[at] && sides[at].envelope && random.chance(0.55)) {
      return { at, verb: 'send', texts: textsOf(at) }
    }
    isOpen[at] = !isOpen[at]
    return { at, verb: isOpen[at] ? 'open' : 'close' }
  }

  const steps: Step[] = []
  while (steps.length < 7) {
    const at = random.pick([0, 1] as const)
    if (isOpen[at] && random.chance(0.35)) {
      const other = at === 0 ? 1 : 0
      const meanwhile = Array.from({ length: 1 + random.below(3) }, () => draw(other))

      // No program can know of a peer that has bound and closed while it could not dial, as the
      // reference says.
      const opened = meanwhile.findIndex(({ verb }) => verb === 'open')
      const closed = meanwhile.findLastIndex(({ verb }) => verb === 'close')
      if (other === binder && opened >= 0 && closed > opened) {
        meanwhile.length = closed
        isOpen[other] = true
      }
      steps.push({ at, verb: 'send', texts: textsOf(at), meanwhile })
    } else steps.push(draw(at))
  }

  for (const at of [0, 1] as const) if (!isOpen[at]) steps.push(draw(at))
  return { sides, binder, steps }
}

/** Two processes with the same library. */
export class Players {
  readonly #children: readonly Child[]
  #id = 0

  constructor(t: Test, library: string) {
    const player = fileURLToPath(new URL('./player.mjs', import.meta.url))
    this.#children = [0, 1].map(() => startProgram(t, process.execPath, [player, library]))
  }

  async play({ sides, binder, steps }: Script): Promise<Outcome> {
    const address = `tcp://127.0.0.1:${await freePort()}`
    const take = async ({ at, meanwhile = [], ...step }: Step): Promise<void> => {
      const blockMs = meanwhile.length && BLOCK_MS
      const done = this.#ask(at, {
        ...step,
        side: sides[at],
        address,
        binds: at === binder,
        blockMs,
      })
      if (blockMs > 0) await sleep(STEP_MS / 4)
      for (const other of meanwhile) await take(other)
      await done
      await sleep(STEP_MS)
    }
    for (const step of steps) await take(step)
    const events = (await Promise.all([0, 1].map((at) => this.#ask(at, { verb: 'end' })))).flat()
    return {
      got: new Set(events.flatMap(({ got }) => got ?? [])),
      warnings: events.flatMap(({ warning }) => warning ?? []),
    }
  }

  async #ask(at: number, command: object): Promise<{ got?: string; warning?: string }[]> {
    const child = this.#children[at] as Child
    const id = ++this.#id
    child.send({ ...command, id })
    return (await child.heard.next('an answer of the player', (line) => line.id === id)).result
  }
}
