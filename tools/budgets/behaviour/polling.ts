// A program that runs for long and asks the same question again and again, as a control panel does.

import type { Lyre } from 'lyre'
import type { Figures } from '../sheet.ts'
import type { Field } from './field.ts'

const INTERVAL_MS = 1_000
const DURATION_MS = 600_000

/**
 * Lets `node` ask each second for ten minutes. A late answer delays the next question.
 * @param ask resolves to whether the answer was right.
 */
export async function pollEachSecond(
  { simulation }: Field,
  node: Lyre,
  ask: () => Promise<boolean>,
): Promise<Figures> {
  let warnings = 0
  node.on('warning', () => warnings++)

  const endAt = simulation.now + DURATION_MS
  let answerCount = 0
  let wrongAnswers = 0
  let totalMs = 0
  while (simulation.now < endAt) {
    const askedAt = simulation.now
    const isRight = await simulation.runUntil(ask(), { timeoutMs: DURATION_MS })
    const tookMs = simulation.now - askedAt
    answerCount++
    totalMs += tookMs
    if (!isRight) wrongAnswers++
    await simulation.run(Math.max(0, INTERVAL_MS - tookMs))
  }

  return { answerMs: totalMs / answerCount, wrongAnswers, warnings }
}
