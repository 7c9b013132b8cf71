/**
 * The built entry `lyre/zeromq` with pyzmq as the other side. One process of Python serves all
 * tests, and one process of each runtime. `LYRE_OTHER_RUNTIMES` names runtimes beside Node.js that
 * run TypeScript, one command a line.
 */

import { readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { fileURLToPath } from 'node:url'
import t, { type Test } from 'tap'
import { newFolder } from '../support/folders.ts'
import {
  answerPings,
  linger,
  missPings,
  missPongs,
  outliveServers,
  refuseLarge,
  resubscribe,
} from './sockets/connections.ts'
import { PAIRS } from './sockets/pairs.ts'
import { proxyRequests, proxyTasks, proxyTopics } from './sockets/proxies.ts'
import { ANY_PORT, Remote } from './sockets/remote.ts'
import { authenticate, encrypt, MECHANISMS } from './sockets/security.ts'

type Case = (t: Test, one: Remote, other: Remote) => Promise<void>

const pathOf = (path: string) => fileURLToPath(new URL(path, import.meta.url))
const { exports } = JSON.parse(readFileSync(pathOf('../../package.json'), 'utf8'))
const ENTRY = pathOf(`../../${exports['./zeromq'].import.default}`)
const { LYRE_OTHER_RUNTIMES = '' } = process.env
const RUNTIMES = [
  [process.execPath, '--import=tsx'],
  ...LYRE_OTHER_RUNTIMES.split('\n')
    .filter((line) => line.trim() !== '')
    .map((line) => line.trim().split(/\s+/)),
]

/**
 * Each runs twice: its name begins with Lyre or with pyzmq, and that side is the first argument.
 */
const CASES: [string, Case][] = [
  ...MECHANISMS.map((mechanism): [string, Case] => [
    `serves ${mechanism.name}, and its ZAP handler refuses one client`,
    (t, one, other) => authenticate(t, mechanism, one, other),
  ]),
  ['serves CURVE only to clients that know its key', encrypt],
  ['gets answers to its heartbeats', answerPings],
  ['connects again if its heartbeats get no answer', missPongs],
  ['is dropped if its heartbeats stop', missPings],
  ['subscribes again on a new connection', resubscribe],
  ['keeps messages for a server that is absent', outliveServers],
  ['delivers after close() to a reader with a full queue', linger],
  ['is dropped for a message above maxMessageSize', refuseLarge],
]

for (const { types, options = [], exchange } of PAIRS) {
  for (const transport of ['tcp', 'ipc']) {
    for (const isBinding of [true, false]) {
      const name = `${isBinding ? 'binds' : 'connects'} a ${types[0]} for a ${types[1]} over ${transport}`
      CASES.push([
        name,
        async (t, ones, others) => {
          const one = await ones.open(types[0], options[0])
          const other = await others.open(types[1], options[1])
          const [binder, dialler] = isBinding ? [one, other] : [other, one]
          const address = transport === 'tcp' ? ANY_PORT : `ipc://${newFolder(t)}/socket`
          await dialler.connect(await binder.bind(address))
          await exchange(t, one, other)
        },
      ])
    }
  }
}

const PROXY_CASES: [string, Case][] = [
  ['is a proxy from ROUTER to DEALER', proxyRequests],
  ['is a proxy from XSUB to XPUB', proxyTopics],
  ['is a proxy from PULL to PUSH', proxyTasks],
]

function runCases(t: Test, cases: readonly [string, Case][], one: Remote, other: Remote): void {
  for (const [name, run] of cases) {
    t.test(`${one.name} ${name}`, async (t) => {
      t.teardown(() => Promise.all([one.reset(), other.reset()]))
      await run(t, one, other)
    })
  }
}

t.test('Lyre talks with pyzmq', async (t) => {
  // Debian's package is for this Python, and another one may come first in the PATH.
  const pyzmq = new Remote(t, 'pyzmq', ['/usr/bin/python3', pathOf('sockets/remote.py')])
  for (const runtime of RUNTIMES) {
    await t.test(`on ${basename(runtime[0] ?? '')}`, async (t) => {
      const lyre = new Remote(t, 'Lyre', [...runtime, pathOf('sockets/remote-lyre.ts'), ENTRY])
      runCases(t, [...CASES, ...PROXY_CASES], lyre, pyzmq)
      runCases(t, CASES, pyzmq, lyre)
      t.test('Lyre has printed no warning', async (t) => t.equal(lyre.errors, ''))
    })
  }
})
