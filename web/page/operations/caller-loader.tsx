// Loads the form for calls, the tables of jobs and the offers, which a first visit does not need.

import type { VNode } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { load } from '../lazy-scripts.ts'
import type { CallerProps } from './operations-state.ts'
import type * as script from './services.tsx'

let view: typeof script | undefined

export function CallerLoader(
  props: CallerProps & { readonly part: 'draw' | 'drawJobs' | 'drawOffers' },
): VNode {
  const place = useRef<HTMLDivElement>(null)
  const [hasFailed, setFailed] = useState(false)
  const fetchView = async (): Promise<void> => {
    view ??= await load('lyre/calls.js').catch(() => view)
    setFailed(view === undefined)
    props.operator.update()
  }

  useLayoutEffect(() => view?.[props.part](place.current!, props))
  useLayoutEffect(() => {
    const element = place.current!
    void fetchView()
    return () => view?.[props.part](element, undefined)
  }, [])
  return (
    <>
      {hasFailed && (
        <button type="button" onClick={fetchView}>
          The server cannot be reached: try again
        </button>
      )}
      <div ref={place} />
    </>
  )
}
