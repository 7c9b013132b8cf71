// Keeps the compiled code of the command, because compiling takes a quarter of a short call.

import { mkdirSync, statSync } from 'node:fs'
import module from 'node:module'
import { dirname, join } from 'node:path'
import type { ProcessIo } from './process-io.ts'

type Variables = ProcessIo['variables']

/** Lets others than the owner write. */
const SHARED_MODE = 0o022

/** Does nothing before Node.js 22.8, or if the user has no folder for it. */
export function useCompileCache(variables: Variables): void {
  const { enableCompileCache } = module as { enableCompileCache?(folder: string): unknown }
  const folder = enableCompileCache && cacheFolderOf(variables)
  if (folder !== undefined) enableCompileCache?.(folder)
}

/**
 * Creates the folder. Whoever can write to it can run code as this user, so undefined if it is not
 * the user's alone, as under `sudo -E`. The default of Node.js lies in the shared temporary folder.
 */
export function cacheFolderOf({
  XDG_CACHE_HOME,
  LOCALAPPDATA,
  HOME,
}: Variables): string | undefined {
  const base = XDG_CACHE_HOME || LOCALAPPDATA || (HOME && join(HOME, '.cache'))
  if (!base) return undefined

  const folder = join(base, 'lyre')
  try {
    for (const path of [dirname(base), base, folder]) {
      if (path !== dirname(base)) mkdirSync(path, { recursive: true, mode: 0o700 })
      if (!isOwn(path)) return undefined
    }
    return folder
  } catch {
    // A disk that is read-only or full only costs time.
    return undefined
  }
}

function isOwn(path: string): boolean {
  const { uid, mode } = statSync(path)
  // Windows has no such numbers, and keeps the folders of its users apart.
  return process.getuid === undefined || (uid === process.getuid() && (mode & SHARED_MODE) === 0)
}
