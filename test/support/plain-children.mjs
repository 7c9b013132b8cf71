/**
 * .taprc loads this before each file of tests, so that child processes start as they do for users. With the hooks of tap, each
 * would start half a second later, read all source maps, and write to .tap/.
 */

import processOnSpawn from 'process-on-spawn'

// tap adds its hooks inside spawn(), whatever the environment that a test gives.
processOnSpawn.removeAllListeners()
delete process.env.NODE_OPTIONS

/** Node.js reads these certificates at each start, which can take longer than all else. Only npm needs them. */
export const { NODE_EXTRA_CA_CERTS } = process.env
delete process.env.NODE_EXTRA_CA_CERTS
