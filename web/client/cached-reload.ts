// Reloads a page from the browser's cache. If a plain reload loses its connection, the browser
// shows an error page, on which no script can try again.

import { ANSWER_MS, RELOAD_PARAMETER, SERVER_HEADER } from '../shared/tab-protocol.ts'

/** Changes nothing unless the whole document arrives, so the caller can try again. */
export async function reloadFromCache(): Promise<void> {
  const url = new URL(location.href)
  url.username = url.password = ''
  url.search += (url.search && '&') + RELOAD_PARAMETER

  try {
    const response = await fetch(url, {
      cache: 'reload',
      headers: { accept: 'text/html' },
      signal: AbortSignal.timeout(ANSWER_MS),
    })
    await response.text()
    if (!response.ok) return
    // Other servers know nothing of the parameter.
    if (response.headers.has(SERVER_HEADER)) location.replace(url)
    else location.reload()
  } catch {
    // The server is away.
  }
}
