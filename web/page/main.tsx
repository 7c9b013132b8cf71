// Starts the page.

import { render } from 'preact'
import { idleReload } from '../client/idle-reload.ts'
import { watchVersion } from '../client/version-watch.ts'
import { VERSION_PATH } from '../shared/tab-protocol.ts'
import { ChatSession } from './chat-session.ts'
import { Page } from './page.tsx'
import { PageState } from './page-state.ts'
import { UrlState } from './url-state.ts'

let isDue = false
const pageState = new PageState(update)
const urlState = new UrlState(pageState)
const chat = new ChatSession(update)

/** Schedules a render. All changes before the next animation frame share it. */
function update(): void {
  if (isDue) return
  isDue = true
  requestAnimationFrame(() => {
    if (pageState.viewModel) urlState.align()
    isDue = false
    render(<Page pageState={pageState} chat={chat} />, document.getElementById('page')!)
  })
}

addEventListener(
  'keydown',
  ({ key }) =>
    key === 'Escape' && !document.querySelector('dialog[open]') && pageState.choose(undefined),
)
watchVersion(
  VERSION_PATH,
  idleReload(() => pageState.openCallCount > 0),
)
update()
