// The third vote, with which a controller can take over when the other one fails.
import { vote } from 'lyre/leaders'
import { voters } from './shared.mjs'

/** @param {import('lyre').Lyre} lyre */
export default function voter(lyre) {
  return vote(lyre, 'gardener', { voters })
}
