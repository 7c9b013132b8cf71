/** Loads the modules of commit 08de43b, the first one with calls, live values and files. */

import { createRequire } from 'node:module'
import t from 'tap'
import { buildRelease } from '../release.ts'

export const load = createRequire(`${buildRelease(t, '08de43b')}/`)
