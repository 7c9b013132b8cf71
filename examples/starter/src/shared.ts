// The validators give the programs their types, and check what arrives from the network.
import { inferService } from 'lyre/services'
import * as z from 'zod'

// The dashboard shows the titles and units. `call` gives a value a switch, a slider or a choice.
export const valueKeys = {
  temperature: z.number().meta({ title: 'Temperature', unit: '°C' }),
  enabled: z.boolean().meta({ title: 'Enabled', call: 'heater.enable' }),
  heating: z.boolean().meta({ title: 'Heating' }),
}
export const settingKeys = {
  target: z.number().min(5).max(30).default(20).meta({ title: 'Target', unit: '°C' }),
}
export const heaterService = inferService('heater', {
  enable: { arguments: z.tuple([z.boolean()]) },
})
