// The parts that the lists of the Operate view share.

import type { ComponentChildren, VNode } from 'preact'
import { useState } from 'preact/hooks'
import { andMore } from '../../../protocol/base/short-lists.ts'
import { inOrder, label, localized } from '../text-formatting.ts'

/** The severity of a row, which is also its CSS class. */
export type Trouble = 'bad' | 'warn' | undefined

/** This many rows are shown at first. A longer list gets a search field. */
const SHORT_LIST = 8
const MORE_ROWS = 50
const NAMES_MAX = 12
const UNITS = ['KiB', 'MiB', 'GiB', 'TiB']

interface RowsProps<Row> {
  readonly rows: readonly Row[]
  /** The label of the search field. */
  readonly find: string
  /** The text by which rows are sorted and searched. */
  readonly textOf: (row: Row) => string
  readonly troubleOf: (row: Row) => Trouble
  /** Returns an `li` with a key. */
  readonly children: (row: Row) => VNode
}

/** A searchable list in which rows with problems come first. */
export function Rows<Row>({ rows, find, textOf, troubleOf, children }: RowsProps<Row>): VNode {
  const [search, setSearch] = useState('')
  const [countMax, setCountMax] = useState(SHORT_LIST)
  const found = rows
    .map((row) => ({ row, text: textOf(row), rank: ['warn', 'bad'].indexOf(troubleOf(row) ?? '') }))
    .filter(({ text }) => text.toLowerCase().includes(search.trim().toLowerCase()))
    .sort((one, other) => other.rank - one.rank || inOrder(one.text, other.text))
  return (
    <>
      {(rows.length > SHORT_LIST || search !== '') && (
        <Search name={find} value={search} onInput={setSearch} />
      )}
      <ul class="cards">{found.slice(0, countMax).map(({ row }) => children(row))}</ul>
      {found.length === 0 && <p class="hint">Nothing matches this search.</p>}
      {found.length > countMax && (
        <button type="button" onClick={() => setCountMax(countMax + MORE_ROWS)}>
          Show more ({numberOf(found.length - countMax)})
        </button>
      )}
    </>
  )
}

export function Search(props: {
  readonly name: string
  readonly value: string
  readonly onInput: (value: string) => void
}): VNode {
  return (
    <input
      type="search"
      aria-label={props.name}
      placeholder={props.name}
      value={props.value}
      onInput={({ currentTarget }) => props.onInput(currentTarget.value)}
    />
  )
}

/** A name that comes from a peer. */
export function Name({ of }: { readonly of: string }): VNode {
  return <bdi>{label(of, 255)}</bdi>
}

export function Names({ of }: { readonly of: readonly string[] }): VNode {
  return (
    <>
      {of
        .slice(0, NAMES_MAX)
        .map((name, index) => [index > 0 && ', ', <Name key={index} of={name} />])}
      {andMore(of.length - NAMES_MAX)}
    </>
  )
}

/** The state of a row in a few words. */
export function Tag(props: {
  readonly kind?: Trouble | 'good'
  readonly children: ComponentChildren
}): VNode {
  return <span class={`tag ${props.kind ?? ''}`}>{props.children}</span>
}

export function numberOf(count: number): string {
  return count.toLocaleString()
}

/** A size for people: `12 bytes`, `1.4 MiB`. */
export function sizeOf(bytes: number): string {
  if (bytes < 1_000) return bytes === 1 ? '1 byte' : `${bytes} bytes`
  const index = UNITS.findLastIndex((_, at) => bytes >= 1_000 * 1_024 ** at)
  const size = bytes / 1_024 ** (index + 1)
  return `${localized(size.toFixed(size < 10 ? 1 : 0))} ${UNITS[index]}`
}
