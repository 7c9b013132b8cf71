// The places for controls and settings. It lazy-loads their script and styles.

import type { Ref, VNode } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import type { ViewModel } from '../../shared/view-model.ts'
import { load, loadStyles } from '../lazy-scripts.ts'
import type * as script from './controls-view.tsx'
import type { SettingsProps } from './settings-view.tsx'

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
  return (
    <div
      ref={usePlace<HTMLDivElement>(
        (place, isShown) => view?.draw(place, isShown ? props : undefined),
        true,
      )}
    />
  )
}

export function Settings(props: SettingsProps): VNode {
  const draw = (place: Element, isShown: boolean): void =>
    view?.drawSettings(place, isShown ? props : undefined)
  return (
    <li class="settings" ref={usePlace<HTMLLIElement>(draw, props.overview.settings.length > 0)} />
  )
}

function usePlace<Place extends Element>(
  draw: (place: Element, isShown: boolean) => void,
  isNeeded: boolean,
): Ref<Place> {
  const place = useRef<Place>(null)
  useLayoutEffect(() => {
    if (isNeeded && !isRequested) void loadView()
    draw(place.current!, true)
  })
  useLayoutEffect(() => {
    const element = place.current!
    return () => draw(element, false)
  }, [])
  return place
}
