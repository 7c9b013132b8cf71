/** `lyre dev` goes on with the folder that a release has written. */

import { join } from 'node:path'
import t from 'tap'
import { DEV_OWNER, devNetworkOf } from '../../../../cli/shared/dev-folder.ts'
import { devHomeOf } from '../../../../cli/subcommands/dev/environment.ts'
import { createLyre } from '../../../../src/index.ts'
import { devices } from '../../../../src/libraries/devices/index.ts'
import { readProject } from '../../../../src/project/read.ts'
import { newFolder } from '../../../support/folders.ts'
import { unpackSample } from '../../../support/listed-files.ts'
import { freePort } from '../../../support/nodes.ts'

t.test('a program keeps its keys, its list of devices and its state', async (t) => {
  const root = newFolder(t)
  unpackSample('project-folder.ndjson', root)
  const project = readProject(join(root, 'lyre.jsonc'))
  const lyre = createLyre({
    ...devNetworkOf(project, 'front'),
    beaconPort: await freePort(),
    name: 'front/door',
    state: devHomeOf(project, project.machines[0], project.programs[0]),
  })
  t.teardown(() => lyre.stop())

  await lyre.start()
  const listed = devices(lyre).list().devices
  t.same(listed.map(({ name }) => name).sort(), ['front', DEV_OWNER])
  t.equal(lyre.stableId, 'c5146e4025974fb99165823906b799ca')
})
