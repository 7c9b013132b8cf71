/**
 * The libraries beside those of commit 08de43b. Their tests share a process, so that it is built
 * once.
 */

import './calls.ts'
import './files.ts'
