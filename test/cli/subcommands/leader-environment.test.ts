/** The environment of the command of `lyre leader run`. */

import t from 'tap'
import { environmentOf } from '../../../cli/subcommands/leader/environment.ts'

const network = { PATH: '/bin', LYRE_PORT: '5671', LYRE_KEY_FILE: 'key' }
const own = { LYRE_NAME: 'pi-1', LYRE_STATE: 'votes' }

t.test(
  'the command keeps the network and the name, and nothing that the node has taken',
  async (t) => {
    const variables = { ...network, ...own, LYRE_MAILBOX_PORT: '5000', LYRE_METRICS: '9100' }
    t.strictSame(environmentOf(variables, { name: 'pi-1', state: './votes', term: 3 }), {
      ...network,
      LYRE_NAME: 'pi-1',
      LYRE_LEADER: 'pi-1',
      LYRE_TERM: '3',
    })
  },
)

t.test('the command keeps a folder that the node does not use', async (t) => {
  t.has(environmentOf(own, { name: 'other', state: 'other', term: 3 }), own)
})
