// Calls that need most of their time, because their link is slow.

import type * as Services from 'lyre/services'
import type { Figures } from '../../sheet.ts'
import type { Field, Situations } from '../field.ts'

interface Store {
  put(bytes: Uint8Array): number
}

/** The calls of one situation. None waits for an earlier one. */
interface Series {
  readonly count: number
  readonly intervalMs: number
  readonly bytes: number
  readonly timeoutMs?: number
}

export const CALLS: Situations = {
  /** A round trip takes 1.2 s. */
  'calls-on-a-slow-link': {
    seedCount: 2,
    world: { links: { latencyMs: 600 } },
    play: (field) => playSeries(field, { count: 40, intervalMs: 200, bytes: 1, timeoutMs: 2_000 }),
  },

  /** Uploads come faster than the link takes them, so the last waits 25 s of its 30. */
  'uploads-on-a-narrow-link': {
    seedCount: 1,
    world: { fidelity: 'wire', links: { latencyMs: 20, bandwidthBytes: 25_000 } },
    play: (field) => playSeries(field, { count: 48, intervalMs: 1_500, bytes: 50_000 }),
  },
}

async function playSeries(
  field: Field,
  { count, intervalMs, bytes, timeoutMs }: Series,
): Promise<Figures> {
  const { simulation } = field
  const { defineService, serve, use } = field.load<typeof Services>('lyre/services')
  const store = defineService<Store>('store')
  serve(await field.start(), store, { put: ({ length }) => length })
  const remote = use(await field.start(), store, { timeoutMs })
  await field.settle(15_000)

  let wrongAnswers = 0
  let totalMs = 0
  const call = async (): Promise<void> => {
    const beganAt = simulation.now
    await remote.put(new Uint8Array(bytes)).catch(() => wrongAnswers++)
    totalMs += simulation.now - beganAt
  }

  const calls: Promise<void>[] = []
  while (calls.length < count) {
    calls.push(call())
    await simulation.run(intervalMs)
  }
  await simulation.runUntil(Promise.all(calls))
  return { answerMs: totalMs / count, wrongAnswers }
}
