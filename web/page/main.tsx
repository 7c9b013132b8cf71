// Starts the page.

import { render } from 'preact'
import { ChatSession } from './chat-session.ts'
import { Page } from './page.tsx'
import { Viewer } from './page-state.ts'
import { Address } from './url-state.ts'

let isDue = false
const viewer = new Viewer(update)
const address = new Address(viewer)
const chat = new ChatSession(update)

/** Schedules a render. All changes before the next animation frame share it. */
function update(): void {
  if (isDue) return
  isDue = true
  requestAnimationFrame(() => {
    if (viewer.viewModel) address.align()
    isDue = false
    render(<Page viewer={viewer} chat={chat} />, document.getElementById('page')!)
  })
}

addEventListener(
  'keydown',
  ({ key }) =>
    key === 'Escape' && !document.querySelector('dialog[open]') && viewer.choose(undefined),
)
update()
