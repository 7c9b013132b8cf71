// What the list of devices allows the tabs of a server.

import { ARCHIVE_SERVICE } from '../../protocol/feeds/archive-lines.ts'
import { compareTexts } from '../../src/base/sort-order.ts'
import type { Lyre } from '../../src/index.ts'
import { type Actor, Rights } from '../../src/node/devices/rights.ts'
import type { ArchiveRow } from '../shared/feeds.ts'
import type { DescriptionRow, ServiceRow, SettingKey, SettingRight } from '../shared/operations.ts'

export function mayTab(lyre: Lyre, action: 'call' | 'write', subject: string): boolean {
  const rights = Rights.of(lyre)
  return rights.allows(tabOf(rights), action, subject)
}

/** Why a tab may not call a method, and how to allow it. Undefined if it may. */
export function objectionToCall(lyre: Lyre, method: string): string | undefined {
  const rights = Rights.of(lyre)
  return rights.objection(tabOf(rights), 'call', method)
}

function tabOf({ holder }: Rights): Actor {
  return { device: holder && { ...holder, via: 'tab' } }
}

export function settingsOf(lyre: Lyre, rows: readonly DescriptionRow[]): SettingRight[] {
  const keys = rows.flatMap(({ settings }) => settings).filter(({ key }) => !key.includes('*'))
  const distinct = new Map(keys.map((setting) => [`${setting.map}*${setting.key}`, setting]))
  return withRights(lyre, [...distinct.values()])
}

export function withRights(lyre: Lyre, keys: readonly SettingKey[]): SettingRight[] {
  return keys.map(({ map, key }) => ({
    map,
    key,
    isAllowed: mayTab(lyre, 'write', `${map}/${key}`),
  }))
}

export function forbiddenOf(lyre: Lyre, services: readonly ServiceRow[]): string[] {
  const calls = services.flatMap(({ name, nodes }) =>
    nodes.flatMap(({ methods }) => methods.map((method) => `${name}.${method}`)),
  )
  return [...new Set(calls)].filter((call) => !mayTab(lyre, 'call', call))
}

export function readableArchives(lyre: Lyre, services: readonly ServiceRow[]): ArchiveRow[] {
  return services
    .filter(({ name }) => name.startsWith(ARCHIVE_SERVICE) && mayTab(lyre, 'call', `${name}.read`))
    .flatMap(({ name, nodes }) => {
      const feed = name.slice(ARCHIVE_SERVICE.length)
      return nodes.map(({ uuid, name: node }) => ({ feed, uuid, node }))
    })
    .sort((one, other) => compareTexts(one.feed, other.feed) || compareTexts(one.node, other.node))
}
