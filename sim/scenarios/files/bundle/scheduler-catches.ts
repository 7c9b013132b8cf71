// Reports the errors that schedulers catch from their jobs, because some of them print nothing.
// Other packages are left alone: they usually hand an error back to the program.

import type { AnyNode } from 'acorn'
import { noteFailure } from '../../errors/error-hooks.ts'
import { ownSites } from '../../stack-traces.ts'
import type { Edits } from './edits.ts'
import { isScheduler, LOADER, SCHEDULER } from './module-names.ts'
import type { ParsedBundle } from './parsed-bundle.ts'
import { isFunction, lastNameOf, type Syntax } from './syntax.ts'

/** Begins each error handler of a scheduler with noteCatch(). */
export function instrumentSchedulers(bundle: ParsedBundle, edits: Edits): void {
  const addNote = (body: AnyNode, error: AnyNode | null | undefined): void => {
    if (error?.type === 'Identifier') edits.enclose(body, `${LOADER}.noteCatch(${error.name});`)
  }
  for (const node of bundle.nodesOf(isScheduler)) {
    if (node.type === 'CatchClause') addNote(node.body, node.param)
    else if (isFunction(node) && isCallOfCatch(node.parent)) addNote(node.body, node.params[0])
  }
}

function isCallOfCatch(node: Syntax): boolean {
  return node.type === 'CallExpression' && lastNameOf(node.callee) === 'catch'
}

/** Reports an error that came out of the user's code, unlike those of the scheduler's parser. */
export function noteCatch(error: unknown): void {
  if (!(error instanceof Error)) return
  const [aboveScheduler] = String(error.stack).split(SCHEDULER)
  if (ownSites({ stack: aboveScheduler }).length > 0) noteFailure({ error })
}
