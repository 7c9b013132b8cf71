// Lets a user enter a secret, and see one for a moment.

import type { VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'

/** A user may walk away from a shared panel. */
const SHOWN_MS = 30_000

/** The attributes of an input that hides what is typed. A browser must not fill in a login. */
export const PASSWORD = { type: 'password', autocomplete: 'new-password' } as const

/** The name of the secret that is shown, and a function that shows or hides one. */
export function useShownSecret(): [string | undefined, (name: string) => void] {
  const [shown, setShown] = useState<string>()
  useEffect(() => {
    if (shown === undefined) return undefined
    const timer = setTimeout(() => setShown(undefined), SHOWN_MS)
    return () => clearTimeout(timer)
  }, [shown])
  return [shown, (name) => setShown(name === shown ? undefined : name)]
}

export function ShowSecret(props: {
  readonly title: string
  readonly isShown: boolean
  readonly toggle: () => void
}): VNode {
  const verb = props.isShown ? 'Hide' : 'Show'
  return (
    <button type="button" class="show" aria-label={`${verb} ${props.title}`} onClick={props.toggle}>
      {verb}
    </button>
  )
}
