import t from 'tap'
import { LAST_PIECE_GROUP, PIECE_GROUP } from '../../../protocol/links/pieces.ts'
import { ShoutAssembler } from '../../../protocol/links/shout-assembler.ts'
import { ShoutCutter } from '../../../protocol/links/shout-cutter.ts'

const LIMITS = { bytesMax: 10_000, framesMax: 3 }

const filled = (length, value) => new Uint8Array(length).fill(value)

function piecesOf(content, bytes = 1_400) {
  const cutter = new ShoutCutter({ group: 'CAMERA', content })
  const pieces = [cutter.cut(bytes)]
  while (pieces.at(-1).group === PIECE_GROUP) pieces.push(cutter.cut(bytes))
  return pieces
}

function assemble(pieces, assembler = new ShoutAssembler()) {
  return pieces.map((piece) => assembler.add(piece, LIMITS))
}

t.test('the last piece gives the shout with its frames (links.md 9.1)', async (t) => {
  for (const content of [[filled(3_000, 1)], [filled(2, 1), filled(0, 0), filled(3_000, 2)]])
    t.strictSame(assemble(piecesOf(content)), [undefined, undefined, { group: 'CAMERA', content }])
})

t.test('a shout without its beginning is ignored (links.md 9.1)', async (t) => {
  const assembler = new ShoutAssembler()
  const pieces = piecesOf([filled(3_000, 1)])
  t.strictSame(assemble(pieces.slice(1), assembler), [undefined, undefined])
  t.ok(assemble(pieces, assembler).at(-1), 'and the next one arrives')
})

t.test('a piece that is too short is refused (links.md 9.1)', async (t) => {
  for (const piece of [
    { group: PIECE_GROUP, content: [] },
    { group: PIECE_GROUP, content: [filled(1_279, 1)] },
    { group: LAST_PIECE_GROUP, content: [filled(1, 1)] },
    { group: LAST_PIECE_GROUP, content: [filled(1, 1), Uint8Array.of(9)] },
  ])
    t.throws(() => assemble([piece]), { rule: 'links.md 9.1' })
})

t.test('the limits of a message hold for the whole shout (links.md 9.2)', async (t) => {
  const frames = (count) => Array.from({ length: count }, () => filled(1, 1))
  for (const content of [[filled(10_001, 1)], frames(4), frames(100)])
    t.throws(() => assemble(piecesOf(content)), { rule: 'links.md 9.2' })
})
