// Tells a user's page that it is outdated: by an event, a reload, or else a warning.

import { APP_VERSION_PATH } from '../shared/tab-protocol.ts'
import type { BrowserLyre, JoinOptions } from './browser-lyre.ts'
import { idleReload } from './idle-reload.ts'
import { watchVersion } from './version-watch.ts'

const WARNING =
  "the server has a new version of this page: pass reload: true to join(), or listen to the event 'outdated'"

export function followUpdates(
  joining: Promise<BrowserLyre>,
  options: JoinOptions | undefined,
): void {
  // A worker has no page, and Vite's development server updates its own.
  if (typeof document === 'undefined' || (import.meta as { hot?: unknown }).hot) return

  const reload = options?.reload ? idleReload() : undefined
  let announced = ''
  const announce = (lyre: BrowserLyre): void => {
    if (!lyre.emit('outdated') && options?.reload === undefined) console.warn(WARNING)
  }
  const end = watchVersion(APP_VERSION_PATH, (version) => {
    if (version !== announced) joining.then(announce, () => {})
    announced = version
    reload?.()
  })

  // A page that is too old for its server has stopped, and needs the reload most of all.
  joining.then((lyre) => lyre.once('stop', () => lyre.connection.refusal ?? end()), end)
}
