// The part `cost`: counts that do not depend on how fast or busy the machine is.

import type { Part } from '../part.ts'
import { runMeter, withFolder } from './isolation.ts'

export const describeNode = (): string =>
  `Node.js ${process.versions.node} on ${process.platform} ${process.arch}`

export const cost: Part = {
  // The bytes vary by a few percent, because V8 does not always optimize the same functions.
  attemptCount: 3,
  surroundings: describeNode,
  advise: () => 'Run ".ci/run budgets", which installs that version of Node.js.',
  measure: async (build) =>
    withFolder(build, (folder) => ({ ...runMeter(folder, 'calls'), ...runMeter(folder, 'heap') })),
}
