// The container of a view whose script and styles are loaded when it is first shown.

import type { VNode } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { load, loadStyles } from './lazy-scripts.ts'
import type { PageState } from './page-state.ts'

/** The class and the name of each view. */
const PANES = { log: ['logs', 'Log'], history: ['history', 'History'] } as const
type Name = keyof typeof PANES

/** Draws a view into an element, or removes it if there is no page state. */
type Draw = (element: Element, pageState: PageState | undefined) => void

const loaded = new Map<Name, Draw>()

export function LazyPane(props: { readonly name: Name; readonly pageState: PageState }): VNode {
  const { name, pageState } = props
  const place = useRef<HTMLDivElement>(null)
  const [hasFailed, setFailed] = useState(false)

  useLayoutEffect(() => {
    if (loaded.has(name) || hasFailed) return
    Promise.all([load(`lyre/${name}.js`), loadStyles(`lyre/${name}.css`)]).then(
      ([{ draw }]) => {
        loaded.set(name, draw)
        pageState.change({})
      },
      () => setFailed(true),
    )
  }, [hasFailed])

  useLayoutEffect(() => loaded.get(name)?.(place.current!, pageState))
  useLayoutEffect(() => {
    const element = place.current!
    return () => loaded.get(name)?.(element, undefined)
  }, [])

  return (
    <section class={PANES[name][0]} aria-label={PANES[name][1]}>
      {hasFailed && (
        <p class="empty">
          The server cannot be reached.{' '}
          <button type="button" onClick={() => setFailed(false)}>
            Try again
          </button>
        </p>
      )}
      <div ref={place} />
    </section>
  )
}
