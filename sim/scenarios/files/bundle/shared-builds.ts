// Passes the output of esbuild from one thread to later ones. They start sooner, and run the same
// programs even if the user edits a file meanwhile.

import { SourceMap } from 'node:module'
import type * as Esbuild from 'esbuild'
import type { ProgramFunction } from '../../plan-and-result-types.ts'
import type { Project } from '../project-paths.ts'
import { type Built, build } from './build.ts'
import { listFunctions } from './function-catalogue.ts'
import type { BundleRequest } from './plugin.ts'
import { testRewrites } from './self-test.ts'

/** A build, and the functions that its files had at that time. */
interface Catalogued extends Built {
  readonly functions: readonly ProgramFunction[]
}

/** A build in a form that threads can send. */
export interface SharedBuild extends Omit<Catalogued, 'map'> {
  readonly key: string
  readonly outsideFiles: readonly string[]
}

let known: readonly SharedBuild[] = []
let publish: ((build: SharedBuild) => void) | undefined

/** @param onBuild gets each build that this thread has to make itself. */
export function shareBuilds(
  earlier: readonly SharedBuild[],
  onBuild: (build: SharedBuild) => void,
): void {
  known = earlier
  publish = onBuild
}

/** Requests with the same key give the same bundle. */
export function keyOf({ file, replaced, inert, app }: BundleRequest): string {
  return JSON.stringify([file, replaced, inert, app])
}

/** Builds a program and lists its functions, unless an earlier thread has done the work. */
export async function buildOrReuse(
  esbuild: typeof Esbuild,
  request: BundleRequest,
  project: Project,
): Promise<Catalogued> {
  const key = keyOf(request)
  const shared = known.find((one) => one.key === key)
  if (shared !== undefined) {
    // A build also teaches the project which other folders the program may read.
    for (const file of shared.outsideFiles) project.simulatedPathOf(file)
    return { ...shared, map: new SourceMap(JSON.parse(shared.mapText)) }
  }

  await testRewrites(esbuild)
  const built = await build(esbuild, request, project)
  const functions = await listFunctions(esbuild, built, project.folder)
  const { map: _, ...rest } = built
  publish?.({ ...rest, functions, key, outsideFiles: [...project.outsideFiles] })
  return { ...built, functions }
}
