// Puts the programs of each machine on one card.

import { OWNER } from '../../../protocol/devices/rights.ts'
import type { ValueRow } from '../../shared/values.ts'
import type { ViewDevice, ViewNode } from '../../shared/view-model.ts'
import { groupBy } from '../group-by.ts'
import { machineOf } from '../node-conditions.ts'
import { inOrder } from '../text-formatting.ts'
import type { Trouble } from './problems.ts'
import { isPlain, type Program } from './programs.ts'

/** The most readings of one program on a card. The Values view shows the others. */
const READINGS_MAX = 4
/** A program that has ended keeps its place for this long, because it may only be restarting. */
const RESTART_MS = 5_000

export interface Reading {
  readonly row: ValueRow
  readonly node: ViewNode
  /** No other reading of its card has the same. */
  readonly title: string
}

/** A machine, or a node without one. */
export interface Card {
  /** Stays the same when its programs restart. */
  readonly key: string
  readonly name: string
  /** Undefined for a node without a machine. */
  readonly machine: ViewDevice | undefined
  /** Those whose readings and controls the card shows. */
  readonly programs: readonly Program[]
  /** The programs of a machine that are gone. */
  readonly gone: readonly Program[]
  readonly readings: readonly Reading[]
  /** How many further readings its programs have. */
  readonly hiddenCount: number
  /** The worst first. */
  readonly troubles: readonly Trouble[]
}

/** The name of a program without that of its machine. */
export function shortNameOf(node: ViewNode): string {
  const prefix = `${machineOf(node)?.name}/`
  return node.name.startsWith(prefix) ? node.name.slice(prefix.length) : node.name
}

export function hasValues({ programs, gone }: Card): boolean {
  return [...programs, ...gone].some(({ rows, controls }) => rows.length + controls.length > 0)
}

/**
 * The cards with readings or controls come first, and each kind by name. No trouble changes that
 * order, so nothing moves away under a finger.
 * @returns also the programs that need no card.
 */
export function cardsOf(
  programs: readonly Program[],
  troubles: readonly Trouble[],
  now: number,
): { readonly cards: Card[]; readonly plain: Program[] } {
  const byKey = groupBy(programs, ({ node, key }) => machineOf(node)?.id ?? key)
  const keysOf = new Map(
    [...byKey].flatMap(([key, own]) => own.map(({ node }) => [node.id, key] as const)),
  )
  const keyOf = ({ node, machine, who, isAlarm }: Trouble): string =>
    machine?.id ?? keysOf.get(node?.id ?? '') ?? (isAlarm ? `/${who}` : '')
  const troublesOf = groupBy(troubles, keyOf)
  // An alarm needs a card even if its subject is dismissed, or was never seen.
  const alarmed = troubles.filter(({ isAlarm }) => isAlarm).map(keyOf)

  const cards: Card[] = []
  const plain: Program[] = []
  for (const key of new Set([...byKey.keys(), ...alarmed])) {
    const own = (byKey.get(key) ?? []).sort((one, other) => inOrder(one.node.name, other.node.name))
    const card = cardOf(key, own, troublesOf.get(key) ?? [], now)
    // Owners are laptops, which come and go.
    const isInstalled = card.machine !== undefined && !card.machine.roles.includes(OWNER)
    if (isInstalled || card.troubles.length > 0 || !own.every(isPlain)) cards.push(card)
    else plain.push(...own)
  }

  const rank = (card: Card): number => Number(!hasValues(card))
  const isProgram = ({ node }: Program): number => Number(node.kind === 'program')
  return {
    cards: cards.sort((one, other) => rank(one) - rank(other) || inOrder(one.name, other.name)),
    plain: plain.sort(
      (one, other) => isProgram(other) - isProgram(one) || inOrder(one.node.name, other.node.name),
    ),
  }
}

function cardOf(
  key: string,
  all: readonly Program[],
  troubles: readonly Trouble[],
  now: number,
): Card {
  const [first] = all
  const machine = first ? machineOf(first.node) : troubles[0]?.machine
  const gone = all.filter(({ node: { death } }) => machine && death && now - death.at > RESTART_MS)
  const present = all.filter((program) => !gone.includes(program))

  const titleOf = distinctTitles(present)
  const readings = present.flatMap((program) =>
    program.readings
      .slice(0, READINGS_MAX)
      .map((row) => ({ row, node: program.node, title: titleOf(program, row) })),
  )
  const programs = present.map((program) => ({
    ...program,
    controls: program.controls.map((one) => ({ ...one, title: titleOf(program, one) })),
  }))
  const hiddenCount = present.flatMap((program) => program.readings).length - readings.length
  const name = machine?.name ?? first?.node.name ?? troubles[0]?.who ?? ''
  return { key, name, machine, programs, gone, readings, hiddenCount, troubles }
}

type Titled = Pick<ValueRow, 'key' | 'title'>

/** Adds the key to a title that a program has twice, and the program to one that another has. */
function distinctTitles(programs: readonly Program[]): (program: Program, item: Titled) => string {
  const items = programs.flatMap(({ node, readings, controls }) =>
    [...readings.slice(0, READINGS_MAX), ...controls].map(({ key, title = key }) => ({
      node,
      title,
    })),
  )
  const byTitle = groupBy(items, ({ title }) => title)

  return ({ node }, { key, title = key }) => {
    const same = byTitle.get(title) ?? []
    const ownCount = same.filter((item) => item.node === node).length
    const names = [ownCount < same.length && shortNameOf(node), ownCount > 1 && key].filter(Boolean)
    return names.length === 0 ? title : `${title} (${names.join(', ')})`
  }
}
