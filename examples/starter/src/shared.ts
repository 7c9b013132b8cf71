// The validators give the programs their types, and check what arrives from the network.
import { inferService } from 'lyre/services'
import * as z from 'zod'

export const valueKeys = { temperature: z.number(), enabled: z.boolean(), heating: z.boolean() }
export const settingKeys = { target: z.number().min(5).max(30) }
export const heaterService = inferService('heater', {
  enable: { arguments: z.tuple([z.boolean()]) },
})
