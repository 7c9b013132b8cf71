/** The pieces of a shout: unchanged ones give the shout, and no others exceed a limit. */

import { ShoutAssembler } from '../../protocol/links/shout-assembler.ts'
import { ShoutCutter } from '../../protocol/links/shout-cutter.ts'
import { attempt, inputOf, statelessTarget } from './decoders.ts'
import { expect, hex, type Target } from './trial.ts'

const LIMITS = { bytesMax: 8_000, framesMax: 4 }

export const piecesTarget: Target = statelessTarget('pieces', (random, tally) => {
  const content = Array.from({ length: random.below(6) }, (_, index) =>
    new Uint8Array(random.below(3_000)).fill(index),
  )
  const bytes = content.reduce((sum, { length }) => sum + length, 0)
  const isChanged = random.once(2)
  const cutter = new ShoutCutter({ group: 'CAMERA', content })
  const assembler = new ShoutAssembler()

  const shout = attempt(() => {
    for (;;) {
      const { group, content: frames } = cutter.cut(1_400 + random.below(1_000))
      const given = isChanged ? frames.map((frame) => inputOf(random, tally, frame)) : frames
      const whole = assembler.add({ group, content: given }, LIMITS)
      expect(assembler.bytes <= LIMITS.bytesMax, 'unfinished pieces are bounded')
      if (frames.length > 1) return whole
    }
  })

  expect((shout?.content.length ?? 0) <= LIMITS.framesMax, 'frames are bounded')
  if (isChanged) return
  const fits = bytes <= LIMITS.bytesMax && content.length <= LIMITS.framesMax
  const wanted = fits ? content.map((frame) => hex(frame)).join() : undefined
  expect(shout?.content.map((frame) => hex(frame)).join() === wanted, 'a shout is whole or refused')
})
