// Chance makes a count too high now and then, while a real loss shows in each attempt.

import { compareWithBudget } from './comparing.ts'
import type { Figures, Sheet } from './sheet.ts'

/**
 * Measures again while a figure is worse than its budget allows.
 * @returns the least value of each figure, with five digits.
 */
export async function measureBest(
  sheet: Sheet,
  attemptCount: number,
  measure: () => Promise<Figures>,
): Promise<Figures> {
  const best: Record<string, number> = {}
  for (let attempt = 0; attempt < attemptCount; attempt++) {
    for (const [name, value] of Object.entries(await measure())) {
      best[name] = Math.min(best[name] ?? Number.POSITIVE_INFINITY, Number(value.toPrecision(5)))
    }
    if (!Object.keys(best).some((name) => compareWithBudget(sheet, name, best[name]) === 'worse'))
      break
  }
  return best
}
