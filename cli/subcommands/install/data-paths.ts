// Translates --data for a machine, where the folder of the application has another path.

import { existsSync } from 'node:fs'
import { basename, isAbsolute, relative, resolve, sep } from 'node:path'
import { UsageError } from '../../../src/index.ts'

/**
 * @param typed relative to the folder, to the working folder or to the parent of the folder.
 * @returns a path such as `./dist/data/`.
 * @throws UsageError if it is not inside the folder.
 */
export function portableDataPath(folder: string, typed: string): string {
  const portable = typed.replaceAll(sep, '/')
  const [first = ''] = portable.split('/')
  const isInner = first !== '.' && first !== '..' && existsSync(resolve(folder, first))
  const inner = (isInner ? [folder] : ['.', resolve(folder, '..'), folder])
    .map((base) => relative(folder, resolve(base, typed)))
    .find((path) => path !== '' && path.split(sep)[0] !== '..' && !isAbsolute(path))
  if (inner === undefined || /[*?,]/.test(typed)) {
    throw new UsageError(
      `--data has to be one path inside ${folder}, such as data/ or shop.db, and not ${JSON.stringify(typed)}`,
    )
  }

  const isFolder = portable.endsWith('/')
  return `./${basename(resolve(folder))}/${inner.replaceAll(sep, '/')}${isFolder ? '/' : ''}`
}
