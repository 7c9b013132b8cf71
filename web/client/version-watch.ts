// Notices that the server has another version of this page.

import { ANSWER_MS, SERVER_HEADER, WATCHING_EVENT } from '../shared/tab-protocol.ts'
import { ROOT } from './server-url-and-token.ts'

const POLL_MS = 2_500

/**
 * @param onOutdated is called after each answer that shows it, so the server is there for a reload.
 * @returns a function that ends this.
 */
export function watchVersion(path: string, onOutdated: (version: string) => void): () => void {
  let own = ''
  let previous = ''
  let isEnded = false
  let timer: ReturnType<typeof setTimeout> | undefined

  const poll = async (): Promise<void> => {
    const version = await fetchVersion(path).catch(() => '')
    if (isEnded) return
    timer = setTimeout(poll, POLL_MS)
    own ||= version
    // A version that does not last is a build or a copy under way.
    const hasLasted = version !== '' && version === previous
    previous = version
    if (hasLasted && version !== own) onOutdated(version)
  }

  dispatchEvent(new Event(WATCHING_EVENT))
  void poll()
  return () => {
    isEnded = true
    clearTimeout(timer)
  }
}

async function fetchVersion(path: string): Promise<string> {
  const response = await fetch(new URL(`.${path}`, ROOT), {
    signal: AbortSignal.timeout(ANSWER_MS),
  })
  if (!response.headers.has(SERVER_HEADER)) return ''
  // After a rollback, the server may be too old to know this path.
  if (response.status === 404) return 'earlier'
  return response.ok ? response.text() : ''
}
