// src/porch-light.ts
import { type Lyre, typedGroup, typedValues } from 'lyre'
import { openMap } from 'lyre/maps'
import { use } from 'lyre/services'
import { lampService } from './lamp-service.ts'
import { Ring, settingKeys, valueKeys } from './shared.ts'

export async function runPorchLight(lyre: Lyre) {
  const live = typedValues(lyre, valueKeys)
  const lamp = use(lyre, lampService, { peer: 'porch', timeoutMs: 2_000 })
  const settings = await openMap(lyre, 'settings', { keys: settingKeys, defaults: true })

  typedGroup(lyre, 'BELL', Ring).subscribe(() => {
    const isBright = live.values('lux').some(({ value }) => value >= settings.get('darkBelowLux'))
    console.log(isBright ? 'it is bright enough' : 'it is dark')
    if (!isBright) lamp.set(true).catch(console.error)
  })
}
