/**
 * Prints the processor time in which a new process loads an entry and creates its first socket:
 * `sockets-import ENTRY`.
 */

import { createRequire } from 'node:module'

const load = createRequire(import.meta.url)
const before = process.cpuUsage()
const { Push } = load(process.argv[2] ?? '')
// Otherwise a library could look fast by loading its code later.
new Push().close()
const { user, system } = process.cpuUsage(before)
console.log(JSON.stringify({ event: 'used', cpuMs: (user + system) / 1_000 }))
