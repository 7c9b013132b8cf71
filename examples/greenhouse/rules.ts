// What the devices of each role may do, for the demo and the scenario. The tutorial gives the same rules with lyre allow.
import type { Right } from 'lyre/devices'

export const rules: [role: string, right: Right, ...patterns: string[]][] = [
  ['sensor', 'set', 'moisture', 'homeassistant/moisture'],
  ['sensor', 'append', 'readings'],
  ['pump', 'serve', 'pump'],
  ['pump', 'set', 'watering'],
  ['controller', 'call', 'pump.water'],
  ['voter', 'lead', 'gardener'],
  ['logger', 'share', 'readings'],
  ['tab', 'call', 'pump.water'],
  ['tab', 'write', 'limits/dry', 'limits/wet'],
]

/** A new list gives these rights to everyone. */
export const withdrawn: Right[] = ['set', 'append', 'shout']
