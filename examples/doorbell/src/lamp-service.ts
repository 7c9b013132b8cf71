// src/lamp-service.ts
import { defineService } from 'lyre/services'

export interface Lamp {
  set(isOn: boolean): string
}
export const lampService = defineService<Lamp>('lamp')
