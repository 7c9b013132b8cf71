// Keeps the values of `.env` from programs in other languages, which the preload does not reach.

import { delimiter, join } from 'node:path'
import type { Environment } from '../../../src/node/options/flag-options.ts'
import { readEnvFile } from '../../../src/project/env-file.ts'
import type { Project } from '../../../src/project/model.ts'
import { devFolderOf } from '../../shared/dev-folder.ts'

/** Gives the other names of `.env` empty values, because loaders skip a variable that is set. */
export function withEnvFileHidden(project: Project, variables: Environment): Environment {
  // writePreload() has put sitecustomize.py there.
  const folder = join(devFolderOf(project), 'python')
  const { PYTHONPATH } = variables
  const hidden = Object.keys(readEnvFile(project, '.env')).filter((name) => !(name in variables))
  return {
    ...variables,
    ...Object.fromEntries(hidden.map((name) => [name, ''])),
    LYRE_DEV_HIDDEN: hidden.join(' '),
    PYTHONPATH: PYTHONPATH ? folder + delimiter + PYTHONPATH : folder,
  }
}
