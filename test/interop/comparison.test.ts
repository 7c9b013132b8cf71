/**
 * The same random scripts on `lyre/zeromq` and on libzmq. Wherever libzmq delivers in every run,
 * Lyre delivers or warns.
 */

import { fileURLToPath } from 'node:url'
import t from 'tap'
import { chooseSeeds, playSeeds } from '../support/seeds.ts'
import { drawScript, Players } from './sockets/scripts.ts'

const LYRE = fileURLToPath(new URL('../../dist/src/libraries/zeromq/index.js', import.meta.url))
/** The scripts mostly wait, so several run side by side. */
const LANE_COUNT = 6
/** A busy machine can shift a step, but not in the same way so often. */
const RUN_COUNT = 3

t.test('Lyre loses no message without a word that libzmq delivers', async (t) => {
  const seeds = chooseSeeds(12)
  const counts = { delivered: 0, warned: 0 }

  const playLane = (lane: number): Promise<void> => {
    const libzmq = new Players(t, 'zeromq')
    const lyre = new Players(t, LYRE)
    const own = seeds.filter((_, index) => index % LANE_COUNT === lane)
    return playSeeds(t, own, async (seed) => {
      const script = drawScript(seed)
      let lost: string[] | undefined
      for (let run = 0; run < RUN_COUNT && lost?.length !== 0; run++) {
        const [theirs, ours] = await Promise.all([libzmq.play(script), lyre.play(script)])
        const missing = [...theirs.got].filter((text) => !ours.got.has(text))
        if (run === 0) counts.delivered += theirs.got.size - missing.length
        if (missing.length > 0 && ours.warnings.length > 0) {
          counts.warned += missing.length
          t.comment(`seed ${seed} warns of ${missing}: ${ours.warnings[0]?.slice(0, 60)}`)
          return []
        }
        lost = missing.filter((text) => lost?.includes(text) ?? true)
      }
      return lost?.length ? [`Lyre has lost ${lost}`, JSON.stringify(script)] : []
    })
  }

  await Promise.all(Array.from({ length: LANE_COUNT }, (_, lane) => playLane(lane)))
  t.comment(JSON.stringify(counts))
  t.ok(counts.delivered > 0, 'the scripts have carried messages')
})
