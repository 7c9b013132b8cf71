// src/shared.ts
import * as z from 'zod'

export const network = { interface: '127.0.0.1' } // keeps the app on this machine
export const Ring = z.object({ door: z.string() })
export const valueKeys = { lux: z.number() }
export const settingKeys = { darkBelowLux: z.number().min(0).default(50) }
