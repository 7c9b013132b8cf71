// Shows the progress of `lyre share` and `lyre deploy` in reading their files, which takes a while
// for large files.

import { formatSize } from '../../../src/base/sizes.ts'
import type { ReadProgress } from '../../../src/libraries/files/index.ts'
import type { Visit } from '../../shared/subcommand-runner.ts'
import { ProgressBar } from '../../terminal/transfer-progress.ts'

const LARGE_BYTES = 104_857_600

/** @returns the handler for the progress, and a function that removes the bar. */
export function showReading({ network, print }: Visit): {
  onProgress(progress: ReadProgress): void
  clear(): void
} {
  const bar = new ProgressBar(network)
  let isPrinted = false
  return {
    onProgress(progress) {
      if (!isPrinted && progress.total >= LARGE_BYTES)
        print(`reading ${formatSize(progress.total)}`)
      isPrinted = true
      if (progress.bytes < progress.total) bar.draw(progress, ['reading'])
      else bar.clear()
    },
    clear: () => bar.clear(),
  }
}
