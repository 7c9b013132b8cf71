/** Loads the modules of commit 08de43b, the first one with calls, live values and files. */

import { createRequire } from 'node:module'
import { buildRelease } from '../release.ts'

export const load = createRequire(`${buildRelease('08de43b')}/`)
