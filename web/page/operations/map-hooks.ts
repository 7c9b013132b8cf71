// Follows a map for a component of the page.

import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import { MapCopy } from '../../client/map-replica.ts'
import type { Conflicts, KeysCheck } from '../../shared/maps.ts'
import type { PageState } from '../page-state.ts'

/** A deploy can change the rules of a holder, and the page cannot see that in its name. */
const RECHECK_MS = 5_000
const LOSERS_MS = 10_000

/** Follows a map while the component is there. `version` grows with each change. */
export function useCopy(
  pageState: PageState,
  name: string,
): { copy: MapCopy; version: number; error: Error | undefined } {
  const changeCount = useRef(0)
  const [state, setState] = useState({ version: 0, error: undefined as Error | undefined })
  const copy = useMemo(
    () =>
      new MapCopy(name, {
        request: (command) => pageState.request(command),
        change: () => changeCount.current++,
        answered: (error) => setState({ version: changeCount.current, error }),
      }),
    [pageState, name],
  )
  useEffect(() => {
    void copy.follow()
    return () => copy.close()
  }, [copy])
  return { copy, ...state }
}

/** The single settings that a holder ignores. Only holders can check patterns and refinements. */
export function useRefused(copy: MapCopy, declared: readonly string[]): readonly string[] {
  const [refused, setRefused] = useState<readonly string[]>([])
  const stored = declared
    .map((key) => ({ key, value: copy.get(key)?.value, isBytes: false }))
    .filter(({ value }) => value !== undefined && !(value instanceof Uint8Array))

  const ask = async (entries: typeof stored, signal: AbortSignal): Promise<string[]> => {
    if (entries.length === 0 || signal.aborted) return []
    // Checks run one at a time, so this one must not wait long for a silent holder.
    const command = { mapCheck: copy.name, entries, timeoutMs: RECHECK_MS }
    const { refusals } = await copy.ask<KeysCheck>(command, false)
    // Each holder names only its first refusal.
    const keys = refusals.map(({ key }) => key)
    const rest = entries.filter(({ key }) => !keys.includes(key))
    return rest.length === entries.length ? [] : [...keys, ...(await ask(rest, signal))]
  }
  useEffect(
    () => poll((signal) => ask(stored, signal).catch(() => []), setRefused, RECHECK_MS),
    [copy, JSON.stringify(stored), copy.status?.holders.join()],
  )
  return refused
}

/**
 * A holder can keep a new conflict without a change of the map.
 * @param round a change of it asks again at once.
 */
export function useConflicts(copy: MapCopy, round: unknown): Conflicts {
  const [conflicts, setConflicts] = useState<Conflicts>({ count: 0, first: [] })
  const versions = conflicts.first.map(({ lost }) => copy.get(lost.key)?.writtenAt)
  const ask = () => copy.ask<Conflicts>({ mapConflicts: copy.name }, true).catch(() => conflicts)
  useEffect(
    () => poll(ask, setConflicts, LOSERS_MS),
    [copy, round, versions.join(), copy.status?.holders.join()],
  )
  return conflicts
}

/** Those of the keys that a tab lacks the right to write. */
export function useForbidden(copy: MapCopy, keys: readonly string[]): readonly string[] {
  const [forbidden, setForbidden] = useState<readonly string[]>([])
  const ask = () => copy.ask<string[]>({ mapForbidden: copy.name, keys }, true).catch(() => [])
  useEffect(() => poll(ask, setForbidden, RECHECK_MS), [copy, JSON.stringify(keys)])
  return forbidden
}

/**
 * Asks now, and again after each answer and a pause.
 * @returns a function that ends this.
 */
function poll<Answer>(
  ask: (signal: AbortSignal) => Promise<Answer>,
  take: (answer: Answer) => void,
  pauseMs: number,
): () => void {
  const end = new AbortController()
  let timer: ReturnType<typeof setTimeout> | undefined
  const next = async (): Promise<void> => {
    const answer = await ask(end.signal)
    if (end.signal.aborted) return
    take(answer)
    timer = setTimeout(next, pauseMs)
  }
  void next()
  return () => {
    end.abort()
    clearTimeout(timer)
  }
}
