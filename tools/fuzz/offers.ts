/**
 * Signed offers and the values of machines: whatever is accepted can be passed on without a change
 * of what was signed.
 */

import { toHex, utf8 } from '../../protocol/base/bytes.ts'
import { type OfferValue, readOffer, writeOffer } from '../../protocol/files/files.ts'
import { readMachine } from '../../protocol/files/machine-status.ts'
import { PieceSet } from '../../protocol/files/piece-set.ts'
import { contentOf, readProofs, statementOf, termsOf } from '../../protocol/files/signatures.ts'
import { VersionCatalog } from '../../protocol/files/version-catalog.ts'
import { statelessTarget } from './decoders.ts'
import type { Random } from './random.ts'
import { expect, type Target } from './trial.ts'

const SIZE = { id: 'a'.repeat(64), files: 1, bytes: 2, pieces: 1, held: 1 }
const PROOF = {
  ...{ signer: 'b'.repeat(64), signature: 'c'.repeat(128), id: SIZE.id, at: 7 },
  ...{ content: 'd'.repeat(32), terms: 'e'.repeat(32) },
}
const FACTS = { from: 'ada', replaces: { '12345678': 3, '': 1 } }
const STAGE = { stage: 'stopped', reason: 'ä' }
const OFFER = {
  ...{ ...SIZE, ...FACTS, whole: SIZE, at: 7, name: 'shop/app', source: true, turn: ['1'] },
  release: { mark: 'f'.repeat(16), data: ['app/db'], probationMs: 5, ...STAGE },
  signed: { ...PROOF, ...FACTS, ...STAGE },
}
const KEPT = { ...SIZE, at: 7, proof: PROOF }
const MACHINE = { series: '0'.repeat(32), name: 'app', current: KEPT, previous: KEPT, floor: PROOF }
const ODD = [null, true, -1, 0.5, 2 ** 53, 8, '', 'open', 'A'.repeat(64), 'x'.repeat(400), [], {}]

/** A copy in which some fields are missing, or have odd values. */
function changed(random: Random, value: unknown): unknown {
  if (random.once(40)) return ODD[random.below(ODD.length + 1)]
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map((one) => changed(random, one))
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, changed(random, one)]))
}

function signedBytesOf(offer: OfferValue | undefined): string {
  if (offer?.signed === undefined) return ''
  const { name, signed, release } = offer
  const parts = [statementOf(name, signed), contentOf(offer), termsOf('G', signed, release)]
  return [...parts, utf8(signed.signature)].map((part) => toHex(part)).join()
}

export const offersTarget: Target = statelessTarget('offers', (random, tally) => {
  const text = JSON.stringify(changed(random, [OFFER, MACHINE, [PROOF]]) ?? null)
  tally.inputs++
  tally.note?.(text)
  const { 0: said, 1: machine, 2: proofs } = Object(JSON.parse(text))
  const { floor, current } = readMachine(machine) ?? {}
  const all = [floor ?? [], current?.proof ?? [], readProofs(proofs)].flat()
  expect(readProofs(all).length === all.length, 'a proof can be read again')
  const offer = readOffer(said)
  if (offer === undefined) return
  const catalog = new VersionCatalog(() => true)
  catalog.learn('key', offer)
  const passed = writeOffer(catalog.complete('key', offer), PieceSet.full(offer.pieces))
  const again = readOffer(JSON.parse(JSON.stringify(passed)))
  expect(signedBytesOf(again) === signedBytesOf(offer), 'a holder keeps the signature valid')
})
