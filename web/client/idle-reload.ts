// Reloads a page at a moment when that takes nothing from its user.

import { reloadFromCache } from './cached-reload.ts'

const IDLE_MS = 10_000
/** Unfinished work gets this long. Without a limit, a stray letter would keep a wall tablet old. */
const ABANDONED_MS = 600_000
const TYPED =
  'textarea, [contenteditable], input:not([type=range], [type=checkbox], [type=radio], [type=search]), form :is(input, select)'

/** @returns a function that reloads the page, unless somebody is using it. */
export function idleReload(hasWork = (): boolean => false): () => void {
  let touchedAt = Number.NEGATIVE_INFINITY
  let edited: HTMLInputElement[] = []
  const note = ({ type, target }: Event): void => {
    touchedAt = performance.now()
    const element = target as HTMLInputElement
    edited = edited.filter(
      (one) => one.isConnected && !(type === 'submit' && element.contains(one)),
    )
    if (type === 'input' && element.matches(TYPED) && !edited.includes(element))
      edited.push(element)
  }
  for (const type of ['pointerdown', 'keydown', 'input', 'submit'])
    addEventListener(type, note, true)

  return () => {
    const isUnfinished =
      hasWork() || edited.some(({ isConnected, value }) => isConnected && value !== '')
    if (performance.now() - touchedAt > (isUnfinished ? ABANDONED_MS : IDLE_MS))
      void reloadFromCache()
  }
}
