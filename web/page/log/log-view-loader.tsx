// The container of the Log view. It lazy-loads the script and the styles of the view.

import type { VNode } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { load, loadStyles } from '../lazy-scripts.ts'
import type { PaneProps } from '../shared-components.tsx'
import type * as script from './log-view.tsx'

let view: typeof script | undefined

export function LogPane({ pageState }: PaneProps): VNode {
  const place = useRef<HTMLDivElement>(null)
  const [hasFailed, setFailed] = useState(false)

  useLayoutEffect(() => {
    if (view !== undefined || hasFailed) return
    Promise.all([load('lyre/log.js'), loadStyles('lyre/log.css')]).then(
      ([loaded]) => {
        view = loaded
        pageState.change({})
      },
      () => setFailed(true),
    )
  }, [hasFailed])

  useLayoutEffect(() => view?.draw(place.current!, pageState))
  useLayoutEffect(() => {
    const element = place.current!
    return () => view?.draw(element, undefined)
  }, [])

  return (
    <section class="logs" aria-label="Log">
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
