// The WiFi of a run as the text of `lyre sim --wifi`.

import { splitList } from '../../src/node/options/flag-options.ts'
import type { RunWifi } from '../runs/wifi.ts'
import { resolveWifi } from '../world/wifi/settings.ts'

/**
 * Reads a list such as `n` or `g,basicRateMbps=6,isolation`.
 * @throws UsageError if a setting is wrong.
 */
export function readWifi(line: string): RunWifi {
  if (line === 'none') return line
  const [standard, ...words] = splitList(line)
  const settings = words.map((word) => {
    const [key = '', text = 'true'] = word.split(/=(.*)/)
    const isNumber = /^(\d*\.)?\d+(e-\d+)?$/.test(text)
    const isBoolean = text === 'true' || text === 'false'
    return [key, isNumber ? Number(text) : isBoolean ? text === 'true' : text]
  })
  return resolveWifi({ standard, ...Object.fromEntries(settings) })
}

/** The list that readWifi() reads, without the defaults. */
export function wifiLine(wifi: RunWifi): string {
  if (wifi === 'none') return wifi
  const { standard, ...settings } = resolveWifi(wifi)
  const defaults: object = resolveWifi(standard)
  const words = Object.entries(settings)
    .filter(([key, value]) => value !== Reflect.get(defaults, key))
    .map(([key, value]) => `${key}=${value}`)
  return [standard, ...words].join(',')
}
