// Opens a host or a worker. A node has at most one of each for a queue, because each owns a file.

import { type Lyre, perNode, Scope, UsageError } from '../kit.ts'

const scopesOf = perNode(() => new Map<string, Scope>())

/**
 * Waits for the start of the node, and then calls `open`.
 * @param what such as `the host of the queue picks`.
 * @throws UsageError if the node already has such a thing, or stops; what `open` throws.
 */
export async function openOnce<Thing>(
  lyre: Lyre,
  what: string,
  open: (scope: Scope) => Promise<Thing>,
): Promise<Thing> {
  const scopes = scopesOf(lyre)
  const earlier = scopes.get(what)
  if (earlier?.isClosed === false) {
    throw new UsageError(`this node already is ${what}: close() that first`)
  }

  const scope = Scope.ofStore(lyre)
  scopes.set(what, scope)
  const forget = (): unknown => scopes.get(what) === scope && scopes.delete(what)
  scope.own(() => void Promise.all([earlier?.undone(), scope.undone()]).then(forget))
  const failure = `this node cannot become ${what}`
  try {
    // The earlier one may still be writing its file.
    await earlier?.undone()
    if (lyre.state !== 'stopping') await scope.started(failure)
    if (lyre.state === 'started' && !scope.isClosed) {
      const thing = await open(scope)
      if (!scope.isClosed) return thing
    }
    throw new UsageError(`${failure}, because it stops`)
  } catch (error) {
    scope.close()
    throw error
  }
}
