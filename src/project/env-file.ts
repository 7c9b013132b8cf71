// Reads a file of variables beside the project file.

import { readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { parseEnv } from 'node:util'
import type { Environment } from '../node/flag-options.ts'
import type { Project } from './model.ts'

export function readEnvFile({ root }: Project, name: string): Environment {
  const path = join(root, name)
  // Python users often call their virtual environment .env.
  if (!statSync(path, { throwIfNoEntry: false })?.isFile()) return {}
  return parseEnv(readFileSync(path, 'utf8').trimStart()) as Environment
}
