// The third vote, with which a controller can take over when the other one fails.
import type { Lyre } from 'lyre'
import { vote } from 'lyre/leaders'
import { voters } from './shared.ts'

export default function voter(lyre: Lyre) {
  return vote(lyre, 'gardener', { voters })
}
