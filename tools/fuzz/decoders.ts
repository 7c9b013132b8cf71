/** Helpers for targets whose inputs are valid encodings, some of them with changes. */

import { Draft } from './draft.ts'
import type { Random } from './random.ts'
import { hex, ruleOf, type Tally, type Target } from './trial.ts'

const draft = new Draft()

/**
 * A target whose steps do not depend on each other.
 * @param step throws if a rule is broken.
 */
export function statelessTarget(
  name: string,
  step: (random: Random, tally: Tally) => void,
): Target {
  return {
    name,
    share: 2,
    stepsMax: 100,
    begin: (_random, tally) => ({ over: false, step: (random) => step(random, tally), end() {} }),
  }
}

/** These bytes as an input: one of `oneIn` is changed. */
export function inputOf(random: Random, tally: Tally, bytes: Uint8Array, oneIn = 2): Uint8Array {
  const input = random.once(oneIn) ? draft.clear().copy(bytes).mutate(random).take() : bytes
  tally.inputs++
  tally.note?.(hex(input))
  return input
}

/** What `decode` returns, or undefined if it finds a rule broken. Any other error is a failure. */
export function attempt<Result>(decode: () => Result): Result | undefined {
  let result: Result | undefined
  ruleOf(() => {
    result = decode()
  })
  return result
}
