// src/lamp.ts
import { startLyre } from 'lyre'
import { serve } from 'lyre/services'
import { lampService } from './lamp-service.ts'
import { network } from './shared.ts'

let timer: NodeJS.Timeout | undefined

function set(isOn: boolean): string {
  clearTimeout(timer)
  if (isOn) timer = setTimeout(set, 60_000, false).unref() // it goes off after a minute
  const state = `the lamp is ${isOn ? 'on' : 'off'}`
  console.log(state) // switch your relay here
  return state
}

const lyre = await startLyre({ name: 'porch', want: [], ...network })
serve(lyre, lampService, { set })
