// Compares measured figures with their budgets, and a sheet with an earlier version of itself.

import { type Figures, limitOf, marginOf, type Sheet } from './sheet.ts'

/**
 * `kept`: within its margin. `better`: good enough to lower the budget. `known`: it misses its
 * budget, as listed. `worse`: beyond its margin. `mended`: listed as known, but it meets its
 * budget. `new`: it has no budget. `gone`: a budget without a figure.
 */
export type Verdict = 'kept' | 'better' | 'known' | 'worse' | 'mended' | 'new' | 'gone'

/** `mended` fails too, because otherwise the figure could go back to its known value unnoticed. */
export const isFailure = (verdict: Verdict): boolean =>
  verdict !== 'kept' && verdict !== 'better' && verdict !== 'known'

export function compareWithBudget(sheet: Sheet, name: string, value: number | undefined): Verdict {
  const entry = sheet.figures[name]
  if (entry === undefined) return 'new'
  if (value === undefined) return 'gone'
  const { budget, known } = entry
  const allowed = known ?? budget
  if (!(value <= limitOf(sheet, name, allowed))) return 'worse'
  if (known !== undefined && value <= limitOf(sheet, name, budget)) return 'mended'
  // A smaller gain may be luck, and saving it would use up the margin.
  if (value < allowed - marginOf(sheet, name, allowed) / 2) return 'better'
  return known === undefined ? 'kept' : 'known'
}

/** @param isComplete whether all figures were measured, so that a missing one is gone. */
export function compareWithBudgets(
  sheet: Sheet,
  figures: Figures,
  isComplete: boolean,
): Map<string, Verdict> {
  const names = Object.keys(isComplete ? { ...figures, ...sheet.figures } : figures)
  return new Map(names.map((name) => [name, compareWithBudget(sheet, name, figures[name])]))
}

/** Describes each way in which `after` allows more than `before`. */
export function findLoosenings(before: Sheet, after: Sheet | undefined): string[] {
  if (after === undefined) return ['the file was removed']
  const found = Object.entries(before.figures).flatMap(([name, old]) => {
    const entry = after.figures[name]
    if (entry === undefined) return [`${name} was removed`]
    if (entry.budget > old.budget) return [`${name} rose from ${old.budget} to ${entry.budget}`]
    const allowed = entry.known ?? entry.budget
    if (allowed > (old.known ?? old.budget)) return [`${name} is known to be ${allowed}`]
    const isWider = marginOf(after, name, allowed) > marginOf(before, name, allowed)
    return isWider ? [`${name} has a wider margin`] : []
  })
  const hasMoved = after.holdsFor !== undefined && after.holdsFor !== before.holdsFor
  return hasMoved ? [`the figures now hold for ${after.holdsFor}`, ...found] : found
}
