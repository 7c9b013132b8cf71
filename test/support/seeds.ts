/**
 * The seeds of random scenarios. Each scenario plays a fixed sample, so that no commit depends on
 * chance. `LYRE_SEEDS=1..2000` plays these seeds in its place, and `LYRE_SEEDS=7` plays one.
 */

import { relative } from 'node:path'
import { inspect } from 'node:util'
import type { Test } from 'tap'

/** @param sampleSize without `LYRE_SEEDS`, the seeds go from 1 to this number. */
export function chooseSeeds(sampleSize: number, given = process.env['LYRE_SEEDS']): number[] {
  const [, from, to = from] = /^(\d+)(?:\.\.(\d+))?$/.exec(given || `1..${sampleSize}`) ?? []
  const first = Number(from)
  const last = Number(to)
  if (!Number.isSafeInteger(last) || first > last) {
    throw new Error(`LYRE_SEEDS has to be a number or a range such as 1..200, not '${given}'`)
  }
  return Array.from({ length: last - first + 1 }, (_, index) => first + index)
}

/**
 * Makes one assertion for each seed, and goes on after a failure.
 * @param play fails by throwing, or by returning what is wrong. Undefined and an empty list mean
 *   that nothing is.
 */
export async function playSeeds(
  t: Pick<Test, 'pass' | 'fail'>,
  seeds: readonly number[],
  play: (seed: number) => Promise<unknown>,
): Promise<void> {
  for (const seed of seeds) {
    const wrong = [(await play(seed).catch((error) => error ?? 'it threw')) ?? []].flat()
    if (wrong.length === 0) t.pass(`seed ${seed}`)
    else {
      const command = `LYRE_SEEDS=${seed} node --import tsx ${relative('.', process.argv[1] ?? '')}`
      t.fail(`seed ${seed} fails. Repeat it with: ${command}`, {
        wrong: wrong.map((what) => (typeof what === 'string' ? what : inspect(what, { depth: 4 }))),
      })
    }
  }
}
