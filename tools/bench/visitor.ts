/** The peers that age a node: at each `come` a new node meets it, and at `go` that node stops. */

import { pathToFileURL } from 'node:url'
import type { Lyre } from 'lyre'
import { acceptedBy } from './accepted-options.ts'
import type { VisitorTask } from './aging.ts'
import { fail, obey, tell } from './contender.ts'

/** The service `visit`. */
export interface Visit {
  greet(): string
}

const task: VisitorTask = JSON.parse(process.argv[2] ?? '{}')
process.on('uncaughtException', fail)
const build: typeof import('lyre') = await import(
  task.lyre === undefined ? 'lyre' : pathToFileURL(task.lyre).href
)
const atOnce = acceptedBy(build, { searchMs: 0 })
let lyre: Lyre

async function come(): Promise<void> {
  lyre = build.createLyre({ interface: '127.0.0.1', beacon: false, ...atOnce, ...task.options })
  await lyre.start()
  lyre.requirePeer(task.host)
  await lyre.waitForPeers(1)
  if (task.hasCalls) {
    const { defineService, serve, use } = await import('lyre/services')
    const visit = defineService<Visit>('visit')
    await use(lyre, visit).greet()
    serve(lyre, visit, { greet: () => 'hello' })
  }
  tell('come')
}

obey({ come, go: () => lyre.stop().then(() => tell('go')) })
