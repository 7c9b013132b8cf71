/**
 * Signed offers. The rules that need a list of devices are also tested with nodes, in
 * test/src/libraries/files/rights.heavy.test.ts.
 */

import t from 'tap'
import { readOffer } from '../../../protocol/files/files.ts'
import { readMachine } from '../../../protocol/files/machine-status.ts'
import {
  contentOf,
  floorOf,
  isWithinReach,
  laterSigned,
  readProofs,
  readSigned,
  statementOf,
  termsOf,
  withProof,
} from '../../../protocol/files/signatures.ts'
import { VersionCatalog } from '../../../protocol/files/version-catalog.ts'

const SIZE = { id: 'a'.repeat(64), files: 1, bytes: 2, pieces: 1 }
const RELEASE = { mark: 'f'.repeat(16), data: ['app/db'], probationMs: 5, stage: 'open' } as const
const proofOf = (digit, at) => ({
  ...{ signer: digit.repeat(64), signature: 'c'.repeat(128), id: SIZE.id, at },
  ...{ content: 'd'.repeat(32), terms: 'e'.repeat(32) },
})
const signedOf = (more = {}) => ({ ...proofOf('1', 7), from: 'ada', replaces: {}, ...more })
const textOf = (bytes) => new TextDecoder().decode(bytes)

t.test('a malformed signature is ignored, and the offer stays (signatures.md 2.1)', async (t) => {
  const offer = { ...SIZE, held: 1, at: 7, name: 'app', from: 'ada' }
  const stopped = signedOf({ stage: 'stopped', reason: 'why' })
  t.same(readOffer({ ...offer, signed: stopped })?.signed, stopped)
  for (const wrong of [{ at: -1 }, { at: 0.5 }, { signer: 'A' }, { from: 1 }, { replaces: [] }]) {
    t.equal(readSigned(signedOf(wrong)), undefined, JSON.stringify(wrong))
  }
  t.same(readOffer({ ...offer, signed: 1 }), readOffer(offer))
  const proof = proofOf('1', 7)
  t.same([readProofs([proof, null]), readProofs('a')], [[proof], []])
  const machine = { series: '0'.repeat(32), name: 'app', floor: proof }
  t.match(readMachine({ ...machine, current: { ...SIZE, at: 7, proof } }), {
    floor: proof,
    current: { proof },
  })
})

t.test('the signed bytes have name, files, group and release (signatures.md 2.2)', async (t) => {
  const { id, content, terms } = proofOf('1', 7)
  t.equal(textOf(statementOf('a/b', proofOf('1', 7))), `["a/b","${id}",7,"${content}","${terms}"]`)
  t.equal(textOf(contentOf(SIZE)), `[["${id}",1,2,1],null]`)
  t.equal(textOf(contentOf({ ...SIZE, plain: SIZE })), `[["${id}",1,2,1],["${id}",1,2,1]]`)
  t.equal(textOf(termsOf('G', signedOf(), undefined)), '["G","ada",[],null,"",""]')
  const facts = signedOf({ replaces: { bbbbbbbb: 3, aaaaaaaa: 2, '': 1 }, stage: 'open' })
  t.equal(
    textOf(termsOf('G', facts, RELEASE)),
    '["G","ada",[["",1],["aaaaaaaa",2],["bbbbbbbb",3]],["ffffffffffffffff",["app/db"],[],5],"open",""]',
  )
})

t.test('the later signature of a device counts, and no holder (signatures.md 2.3)', async (t) => {
  const order = [
    signedOf({ stage: 'staged' }),
    signedOf({ stage: 'staged', replaces: { aaaaaaaa: 1 } }),
    signedOf({ stage: 'staged', at: 8 }),
    signedOf({ stage: 'stopped', reason: 'why' }),
  ]
  for (const [index, later] of order.slice(1).entries()) {
    t.same([laterSigned(order[index], later), laterSigned(later, order[index])], [later, later])
  }
  const catalog = new VersionCatalog(() => true)
  const said = (signed) => ({ ...SIZE, at: 99, replaces: { '': 98 }, release: RELEASE, signed })
  catalog.learn('key', said(signedOf({ ...proofOf('2', 1e15), stage: 'open' })))
  t.match(catalog.complete('key', said(order[0])), { at: 7, release: { stage: 'staged' } })
  catalog.learn('key', said(order[3]))
  t.match(catalog.complete('key', said(order[0])).release, { stage: 'stopped', reason: 'why' })
})

t.test('a revocation frees only the numbers of the thief (signatures.md 3.1)', async (t) => {
  const honest = proofOf('1', 7)
  const thief = proofOf('2', Number.MAX_SAFE_INTEGER)
  const proofs = [proofOf('1', 5), honest, thief, proofOf('1', 6), undefined].reduce(withProof, [])
  t.same(proofs, [honest, thief])
  t.same(floorOf(proofs, Boolean), thief)
  t.same(
    floorOf(proofs, ({ signer }) => signer !== thief.signer),
    honest,
  )
})

t.test('no thief leads a publisher to the last number (signatures.md 3.2)', async (t) => {
  t.ok(isWithinReach(2 ** 52, -5), 'whatever its clock says')
  t.notOk(isWithinReach(Number.MAX_SAFE_INTEGER - 1, 4e12))
  t.ok(isWithinReach(2 ** 52 + 1_001, 2_000), 'another publisher can follow')
})
