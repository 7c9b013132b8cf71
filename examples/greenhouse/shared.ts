// The types and names that the programs share.
import { defineService } from 'lyre/services'
import * as z from 'zod'

const percentage = z.number().min(0).max(100)

/** The live values. */
export const valueKeys = {
  moisture: percentage,
  watering: z.literal([0, 1]),
  'homeassistant/moisture': z.object({ unit_of_measurement: z.string() }),
}

/** The settings in the map `limits`. */
export const limitKeys = { dry: percentage, wet: percentage }

/** An entry of the feed `readings`. */
export type Reading = { moisture: number }

export const pumpService = defineService<{ water(term?: number): void }>('pump')

/** The nodes that elect the leader, from lyre.jsonc. */
const { VOTERS = '' } = process.env
export const voters = VOTERS.split(',')
