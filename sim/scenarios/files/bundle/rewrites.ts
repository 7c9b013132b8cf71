// Turns the output of esbuild into the code that a simulated process runs.

import { markAwaits } from './await-marks.ts'
import type { Built } from './build.ts'
import { guardCatchBlocks, guardCatchBlocksOfPackages } from './catch-blocks.ts'
import { askForModuleObjects } from './common-js.ts'
import { type Edited, Edits } from './edits.ts'
import { replaceGlobalIdioms } from './global-idioms.ts'
import { watchHandedErrors } from './mock-callbacks.ts'
import { instrumentMocks } from './mock-calls.ts'
import type { ParsedBundle } from './parsed-bundle.ts'
import { instrumentSchedulers } from './scheduler-catches.ts'
import { removeLateDeclarations, restoreDeclarations } from './temporal-dead-zone.ts'
import { awaitImportsTogether } from './top-level-await.ts'
import { watchThrowers, watchTryBlocks } from './try-blocks.ts'

export interface Rewritten extends Edited {
  /** The variables that the code expects from `createLateScope()`. */
  readonly late: readonly string[]
}

/** Where two rewrites add a statement at one place, that of the earlier one runs first. */
export function rewrite(bundle: ParsedBundle, { files, main, mocks }: Built): Rewritten {
  const edits = new Edits()
  guardCatchBlocks(bundle, edits)
  guardCatchBlocksOfPackages(bundle, edits)
  restoreDeclarations(bundle, edits)
  const late = removeLateDeclarations(bundle, edits)
  instrumentMocks(bundle, edits, mocks)
  watchHandedErrors(bundle, edits, mocks)
  instrumentSchedulers(bundle, edits)
  awaitImportsTogether(bundle, edits, files, main)
  watchTryBlocks(bundle, edits)
  watchThrowers(bundle, edits)
  markAwaits(bundle, edits)
  askForModuleObjects(bundle, edits)
  replaceGlobalIdioms(bundle, edits)
  return { ...edits.applyTo(bundle), late }
}
