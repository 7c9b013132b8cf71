/** The record of secrets that a release has written still tells which values have changed. */

import { createHash } from 'node:crypto'
import { cpSync, realpathSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { SecretRecord } from '../../../src/fleet/laptop/secret-record.ts'
import { readProject } from '../../../src/project/read.ts'
import { newFolder } from '../../support/folders.ts'

const SAMPLES = new URL('../../fixtures/samples/', import.meta.url)
/** This machine has got the value `s3$cret`. */
const FRONT = { machine: 'front', name: 'TOKEN' }
/** This machine has got the value `old`. */
const BACK = { machine: 'back', name: 'TOKEN' }
/** The laptop had no value for this secret. */
const PIN = { machine: 'front', name: 'PIN' }

/** Puts the record where the release would have saved it for a project in a new folder. */
function placeRecord(t: Test): (token: string) => SecretRecord {
  const home = newFolder(t)
  const file = join(home, 'lyre.jsonc')
  cpSync(new URL('project-writable/lyre.jsonc', SAMPLES), file)
  const name = createHash('sha256').update(realpathSync(file)).digest('hex').slice(0, 16)
  cpSync(new URL('secret-record', SAMPLES), join(home, '.config/lyre/secrets', `${name}.json`))

  const project = readProject(file)
  return (TOKEN) => new SecretRecord(project, { variables: { HOME: home, TOKEN }, warn: t.fail })
}

t.test('a secret has changed only for the machine that has got another value', async (t) => {
  const recordWith = placeRecord(t)
  t.same(recordWith('s3$cret').compare([FRONT, BACK, PIN], []).changed, [BACK])
  t.same(recordWith('old').compare([FRONT, BACK, PIN], []).changed, [FRONT])
})

t.test('the record keeps its other entries when a secret is settled', async (t) => {
  const recordWith = placeRecord(t)
  recordWith('s3$cret').settle([BACK])
  t.same(recordWith('s3$cret').compare([FRONT, BACK, PIN], []).changed, [])
  t.same(recordWith('old').compare([FRONT, BACK, PIN], []).changed, [FRONT, BACK])
})
