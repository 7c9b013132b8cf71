// The place for the controls of a card. It lazy-loads their script and styles.

import type { VNode } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import type { ViewModel } from '../../shared/view-model.ts'
import { load, loadStyles } from '../lazy-scripts.ts'
import type * as script from './controls-view.tsx'

const RETRY_MS = 2_000

let view: typeof script | undefined
let isRequested = false

async function loadView(): Promise<void> {
  isRequested = true
  try {
    await loadStyles('lyre/controls.css')
    view = await load('lyre/controls.js')
  } catch {
    setTimeout(loadView, RETRY_MS)
  }
}

/** Adds the controls of programs that are restarting. */
export function withRecentControls(viewModel: ViewModel): ViewModel {
  return view ? { ...viewModel, controls: view.recent.update(viewModel) } : viewModel
}

export function Controls(props: script.ControlsProps): VNode {
  const place = useRef<HTMLDivElement>(null)
  useLayoutEffect(() => view?.draw(place.current!, props))
  useLayoutEffect(() => {
    if (!isRequested) void loadView()
    const element = place.current!
    return () => view?.draw(element, undefined)
  }, [])
  return <div ref={place} />
}
