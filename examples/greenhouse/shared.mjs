// What the programs agree on.
import { defineService } from 'lyre/services'

/** @type {import('lyre/services').ServiceDefinition<{ water(term?: number): void }>} */
export const pumpService = defineService('pump')
export const voters = ['controller-1', 'controller-2', 'voter']
