// The list of rows. It follows the end of the log, until the user scrolls, selects or opens a row.

import type { VNode } from 'preact'
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { patternOf, wordsOf } from '../../shared/log.ts'
import type { LogReader } from './log-reader.ts'
import { Row } from './log-row.tsx'

/**
 * The list counts as scrolled to its end within this tolerance, because a zoomed page scrolls by
 * fractions of a pixel.
 */
const END_PIXELS = 4

export function Rows(props: {
  readonly reader: LogReader
  readonly chooseNode: (name: string) => void
}): VNode {
  const { reader, chooseNode } = props
  const { rows, isHeld, hasEarlier, filter } = reader.list
  const scroller = useRef<HTMLDivElement>(null)
  /** The row that keeps its place on the screen when earlier ones arrive. */
  const anchor = useRef<{ readonly row: HTMLElement; readonly top: number } | undefined>(undefined)
  const wasAtEnd = useRef(true)
  const [focusedId, setFocusedId] = useState<number>()

  const pattern = useMemo(() => {
    const words = wordsOf(filter.search)
    return words.length > 0 ? patternOf(words) : undefined
  }, [filter.search])

  const stick = (): void => {
    if (!reader.list.isHeld) scroller.current?.scrollTo(0, scroller.current.scrollHeight)
  }
  useLayoutEffect(() => {
    const observer = new ResizeObserver(stick)
    observer.observe(scroller.current!)
    return () => observer.disconnect()
  }, [])

  useLayoutEffect(() => {
    const list = scroller.current!
    if (!isHeld) for (const row of list.querySelectorAll('[open]')) row.removeAttribute('open')
    else if (anchor.current) list.scrollBy(0, anchor.current.row.offsetTop - anchor.current.top)
    anchor.current = undefined
    stick()
  }, [rows, isHeld])

  const handleScroll = (): void => {
    const list = scroller.current!
    const isAtEnd = list.scrollHeight - list.clientHeight - list.scrollTop <= END_PIXELS
    if (!isAtEnd) reader.hold()
    else if (!wasAtEnd.current && reader.list.isHeld && !isInUse(list)) reader.release()
    wasAtEnd.current = isAtEnd
  }

  const handleFocus = ({ target }: Event): void => {
    const row = (target as Element).closest('li')
    if (row === null) return
    setFocusedId(Number(row.getAttribute('data-id')))
    reader.hold()
  }

  const showEarlier = (): void => {
    const row = scroller.current!.querySelector('li')!
    anchor.current = { row, top: row.offsetTop }
    reader.showEarlier()
  }

  const tabStop = (isHeld && rows.find(({ id }) => id === focusedId)) || rows.at(-1)
  return (
    <div class="scroll" ref={scroller} onScroll={handleScroll}>
      {hasEarlier && (
        <button type="button" class="earlier" onClick={showEarlier}>
          Show earlier records
        </button>
      )}
      <ol
        aria-label="Records"
        onPointerDown={() => reader.hold()}
        onFocusIn={handleFocus}
        onKeyDown={moveFocus}
        // The click that ends a text selection must not toggle the row.
        onClick={(event) => event.detail === 1 && hasSelection() && event.preventDefault()}
      >
        {rows.map((row) => (
          <Row
            key={`${row.id} ${row.at}`}
            {...{ row, pattern, chooseNode }}
            clockOffsetMs={reader.clockOffsetMs}
            isTabStop={row === tabStop}
          />
        ))}
      </ol>
    </div>
  )
}

function hasSelection(): boolean {
  return getSelection()?.isCollapsed === false
}

function isInUse(list: Element): boolean {
  return hasSelection() || list.querySelector('[open], :focus-visible') !== null
}

/**
 * Moves the focus between rows with the arrow keys, so that the whole list needs only one tab stop.
 */
function moveFocus(event: KeyboardEvent): void {
  const rows = [...(event.currentTarget as Element).querySelectorAll('summary')]
  const index = rows.indexOf(event.target as HTMLElement)
  const places = { ArrowUp: index - 1, ArrowDown: index + 1, Home: 0, End: rows.length - 1 }
  const place = new Map(Object.entries(places)).get(event.key)
  if (index < 0 || place === undefined) return
  event.preventDefault()
  rows[place]?.focus()
}
