/** The built package in a process in which peers and nodes have come and gone (docs/adr/0007). */

import t from 'tap'
import { startChild } from '../support/child.ts'

const SCRIPT = new URL('./aging.mjs', import.meta.url)
const FLAGS = ['--allow-natives-syntax', '--expose-gc']
/** These hold keys, messages or connections. */
const HOLDERS = [
  'Lyre',
  'Mailbox',
  'MessageConnection',
  'PeerRecord',
  'Replica',
  'Tcp',
  'ZmtpMeshConnection',
]

t.test('objects stay fast after all earlier ones were collected, and none is kept', async (t) => {
  const child = startChild(t, SCRIPT, [t.testdir()], FLAGS)
  t.equal(await child.exited, 0, child.errors)
  const classes = async (event: string): Promise<string[]> => (await child.next(event)).classes
  const holders = async (event: string) =>
    (await classes(event)).filter((name) => HOLDERS.includes(name))
  t.same(await holders('alive'), HOLDERS)
  t.same(await classes('slow'), [])
  t.same(await holders('left'), [])
})
