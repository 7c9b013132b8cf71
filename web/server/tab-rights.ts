// What the list of devices allows the tabs of a server.

import type { Lyre } from '../../src/index.ts'
import { Rights } from '../../src/node/devices/rights.ts'
import type { DescriptionRow, Overview, ServiceRow } from '../shared/operations.ts'

export function mayTab(lyre: Lyre, action: 'call' | 'write', subject: string): boolean {
  const rights = Rights.of(lyre)
  return rights.allows(
    { device: rights.holder && { ...rights.holder, via: 'tab' } },
    action,
    subject,
  )
}

export function writableOf(lyre: Lyre, rows: readonly DescriptionRow[]): Overview['writable'] {
  const keys = rows
    .flatMap(({ settings }) => settings)
    .filter(({ map, key }) => !key.includes('*') && mayTab(lyre, 'write', `${map}/${key}`))
  return [...new Map(keys.map(({ map, key }) => [`${map}*${key}`, { map, key }])).values()]
}

export function forbiddenOf(lyre: Lyre, services: readonly ServiceRow[]): string[] {
  const calls = services.flatMap(({ name, nodes }) =>
    nodes.flatMap(({ methods }) => methods.map((method) => `${name}.${method}`)),
  )
  return [...new Set(calls)].filter((call) => !mayTab(lyre, 'call', call))
}
