// A project on the disk, for the tests of `lyre dev`.

import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { readProject } from '../../../../src/project/read.ts'
import { newFolder } from '../../../support/folders.ts'

const DEFAULTS = {
  name: 'shed',
  app: '.',
  programs: { sensor: { run: 'sensor.js' } },
  machines: { pi: { programs: ['sensor'] } },
}

export function createProject(t: object, settings: object, files: Record<string, string> = {}) {
  const root = join(newFolder(t), 'my project')
  const write = (name: string, text: string): void => {
    mkdirSync(dirname(join(root, name)), { recursive: true })
    writeFileSync(join(root, name), text)
  }
  write('lyre.jsonc', JSON.stringify({ ...DEFAULTS, ...settings }))
  for (const [name, text] of Object.entries(files)) write(name, text)
  return { project: readProject(join(root, 'lyre.jsonc')), write }
}
