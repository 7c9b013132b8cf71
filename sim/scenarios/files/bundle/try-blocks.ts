// Lets a bundle say how each try block of the user's code ends.

import type { Edits } from './edits.ts'
import { isOwn, LOADER } from './module-names.ts'
import type { ParsedBundle } from './parsed-bundle.ts'

/**
 * Wraps the statements of each try block that has a catch block in another one, which calls
 * noteTry().
 */
export function watchTryBlocks(bundle: ParsedBundle, edits: Edits): void {
  for (const node of bundle.nodesOf(isOwn)) {
    if (node.type !== 'TryStatement' || !node.handler) continue
    // The blocks that a compiler has added, such as those for `using`, have no source.
    if (!bundle.isToken(node.block.start) || !bundle.isToken(node.handler.body.start)) continue

    const note = `${LOADER}.noteTry(${bundle.lineAt(node.start)}, __lyreThrown)`
    edits.enclose(
      node.block,
      ' let __lyreThrown; try {',
      ` } catch (error) { __lyreThrown = [error]; throw error } finally { ${note} }`,
    )
  }
}
