import { chmodSync, statSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { createLyre } from '../../../../src/index.ts'
import { newFolder } from '../../../support/folders.ts'

const skip = process.platform === 'win32' && 'Windows has no modes'
const modeOf = (path) => statSync(path).mode & 0o777

t.test('a new state folder is private, and an existing one keeps its mode', { skip }, async (t) => {
  process.umask(0o022)
  const parent = join(newFolder(t), 'states')
  const state = join(parent, 'door')
  createLyre({ interface: '127.0.0.1', state })
  t.strictSame([modeOf(parent), modeOf(state)], [0o755, 0o750])

  chmodSync(parent, 0o775)
  createLyre({ interface: '127.0.0.1', state: parent })
  t.equal(modeOf(parent), 0o775)
})
