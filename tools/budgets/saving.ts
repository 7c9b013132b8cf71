// Takes measured figures into a sheet.

import type { Verdict } from './comparing.ts'
import type { Entry, Figures, Sheet } from './sheet.ts'

/**
 * What becomes of a figure that got worse. `refuse`: nothing. `accept`: it is the new budget.
 * `known`: it is listed as a known miss.
 */
export type Worse = 'refuse' | 'accept' | 'known'

export function updateSheet(
  sheet: Sheet,
  figures: Figures,
  verdicts: ReadonlyMap<string, Verdict>,
  worse: Worse,
): Sheet {
  const entries = new Map(Object.entries(sheet.figures))
  for (const [name, verdict] of verdicts) {
    const entry = entries.get(name)
    const value = figures[name]
    if (value === undefined) entries.delete(name)
    else entries.set(name, entry ? updateEntry(entry, value, verdict, worse) : { budget: value })
  }
  return { ...sheet, figures: Object.fromEntries(entries) }
}

/**
 * Lowers budgets to the figures of another build. Known misses stay, because they describe this
 * checkout.
 */
export function adoptBetter(sheet: Sheet, figures: Figures): Sheet {
  const entries = Object.entries(sheet.figures).map(([name, entry]) => {
    return [name, { ...entry, budget: Math.min(entry.budget, figures[name] ?? entry.budget) }]
  })
  return { ...sheet, figures: Object.fromEntries(entries) }
}

function updateEntry(entry: Entry, value: number, verdict: Verdict, worse: Worse): Entry {
  const { known, ...unlisted } = entry
  if (verdict === 'mended') return { ...unlisted, budget: Math.min(entry.budget, value) }
  if (verdict === 'better' || (verdict === 'worse' && worse !== 'refuse')) {
    const isKnown = known !== undefined || (verdict === 'worse' && worse === 'known')
    return isKnown ? { ...entry, known: value } : { ...entry, budget: value }
  }
  return entry
}
