/** `lyre leader run` on machines that a partition separates. */

import { join } from 'node:path'
import t from 'tap'
import { MAIN } from '../support/command.ts'
import { Network } from './network.ts'

/**
 * Holds a lock for as long as it or its child lives, and reports whether another command had it.
 */
const COMMAND = `exec 9>"$0"; flock -n 9 && alone=true || alone=false
echo "{\\"event\\":\\"work\\",\\"alone\\":$alone,\\"term\\":$LYRE_TERM}"; sleep 600; :`

t.test('the command of a leader that is cut off ends before the next begins', async (t) => {
  const folder = t.testdir()
  const network = new Network(t)
  const lan = network.segment('lan')
  const start = (name: string, host: number, subcommand: string, ...rest: string[]) => {
    const machine = network.machine(name)
    const link = machine.plug(lan, { name: 'eth0', address: `10.1.0.${host}/24` })
    const role = ['pump', '--voters', 'a,b,c', '--interface', 'eth0']
    const own = ['--name', name, '--state', join(folder, name), ...rest]
    return {
      link,
      child: machine.start(process.execPath, MAIN, 'leader', subcommand, ...role, ...own),
    }
  }
  const command = ['--', 'sh', '-c', COMMAND, join(folder, 'lock')]
  start('c', 3, 'vote')
  const contenders = [start('a', 1, 'run', ...command), start('b', 2, 'run', ...command)]
  const works = contenders.map(({ child }) => child.next('work'))
  const first = await Promise.race(works.map((work, index) => work.then(() => index)))
  contenders[first].link.cut()
  const before = await works[first]
  const after = await works[1 - first]
  t.same([before.alone, after.alone], [true, true])
  t.ok(after.term > before.term)
})
