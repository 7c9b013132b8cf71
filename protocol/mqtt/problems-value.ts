// The problems of a node as a value, and how Home Assistant shows it.
// Spec: home-assistant.md 2.4.

import { cut } from '../base/bytes.ts'
import { withMore } from '../base/short-lists.ts'
import { type Problem, wholeTextOf } from '../status/status.ts'

/** The key of the value. */
export const PROBLEMS_KEY = 'lyre/problems'

/** The Home Assistant hints for the value's fields, each with its key below `homeassistant/`. */
export const PROBLEM_HINTS: readonly (readonly [string, object])[] = [
  [
    `${PROBLEMS_KEY}/isFailing`,
    { name: 'Problem', device_class: 'problem', entity_category: 'diagnostic' },
  ],
  [`${PROBLEMS_KEY}/text`, { name: 'Problems', entity_category: 'diagnostic' }],
]

/** The published value. It has no ages, so that it changes only when the problems do. */
export interface ProblemsValue {
  readonly isFailing: boolean
  readonly text: string
  readonly list: readonly Omit<Problem, 'ageMs'>[]
}

/** @param problems the worst first. */
export function valueOfProblems(problems: readonly Problem[], omittedCount = 0): ProblemsValue {
  return {
    isFailing: problems.some(({ severity }) => severity === 'problem'),
    text: withMore(problems.map(wholeTextOf), omittedCount).join(' | ') || 'ok',
    list: problems.map(({ ageMs: _, ...problem }) => problem),
  }
}

/** The value for a broker that takes only small messages. */
export function shortProblems(value: unknown): ProblemsValue {
  const { isFailing, text } = value as ProblemsValue
  return { isFailing, text: cut(String(text), 255), list: [] }
}
