// The types and names that the programs share.
import { inferService } from 'lyre/services'
import * as z from 'zod'

const percentage = z.number().min(0).max(100).meta({ unit: '%' })
const flow = z.int().min(10).max(100).meta({ title: 'Flow', unit: '%' })

/** The live values. With `call`, the dashboard shows a switch or a slider. */
export const valueKeys = {
  moisture: percentage.meta({ title: 'Moisture' }),
  watering: z.boolean().meta({ title: 'Watering' }),
  enabled: z.boolean().meta({ title: 'Enabled', call: 'pump.enable' }),
  flow: flow.meta({ call: 'pump.setFlow' }),
}

/** The settings in the map `limits`. */
export const limitKeys = {
  dry: percentage.default(35).meta({ title: 'Start watering below' }),
  wet: percentage.default(60).meta({ title: 'Stop watering at' }),
}

/** An entry of the feed `readings`. */
export type Reading = { moisture: number }

export const pumpService = inferService('pump', {
  water: { arguments: z.tuple([]) },
  waterAsLeader: { arguments: z.tuple([z.int()]) },
  enable: { arguments: z.tuple([z.boolean()]) },
  setFlow: { arguments: z.tuple([flow]) },
})

/** The nodes that elect the leader, from lyre.jsonc. */
const { VOTERS = '' } = process.env
export const voters = VOTERS.split(',')
