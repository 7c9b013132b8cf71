// What the programs agree on.
import { defineService } from 'lyre/services'

/** @typedef {ReturnType<typeof import('./hardware.mjs').connectHardware>} Hardware */
/** @typedef {(lyre: import('lyre').Lyre, hardware: Hardware) => void} Program */

/** @type {import('lyre/services').ServiceDefinition<{ water(term?: number): void }>} */
export const pumpService = defineService('pump')
export const voters = ['controller-1', 'controller-2', 'voter']
