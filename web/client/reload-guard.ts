// The first script of a page that has reloaded itself. The page's own scripts may not arrive, or
// fail, so this one repeats the reload until the page watches its version again.

import { RELOAD_PARAMETER, WATCHING_EVENT } from '../shared/tab-protocol.ts'
import { reloadFromCache } from './cached-reload.ts'

const RETRY_MS = 5_000

let hasFailed = false
let isWatching = false
const missingStyles: HTMLLinkElement[] = []

function noteFailure({ target }: Event): void {
  if (target === window || target instanceof HTMLScriptElement) hasFailed = true
  if (target instanceof HTMLLinkElement && target.rel === 'stylesheet') missingStyles.push(target)
}

function retryStyles(link: HTMLLinkElement): void {
  const copy = link.cloneNode() as HTMLLinkElement
  copy.onerror = () => retryStyles(copy)
  setTimeout(() => link.replaceWith(copy), RETRY_MS)
}

async function retryPage(): Promise<void> {
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS))
    if (isWatching) return
    // A page without a failure may be waiting for its user before it joins.
    if (hasFailed) await reloadFromCache()
  }
}

// The page finds the document and the URL that its author wrote.
document.currentScript?.remove()
const url = new URL(location.href)
url.search = url.search.replace(RegExp(`[?&]${RELOAD_PARAMETER}\\b`, 'g'), '')
history.replaceState(null, '', url)

addEventListener('error', noteFailure, true)
addEventListener('unhandledrejection', noteFailure)
addEventListener(WATCHING_EVENT, () => {
  isWatching = true
})
addEventListener('DOMContentLoaded', () => {
  missingStyles.forEach(retryStyles)
  void retryPage()
})
