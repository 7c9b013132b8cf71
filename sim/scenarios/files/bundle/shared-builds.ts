// Passes the output of esbuild from one thread to later ones. They start sooner, and run the same
// programs even if the user edits a file meanwhile.

import { SourceMap } from 'node:module'
import type * as Esbuild from 'esbuild'
import type { Project } from '../project-paths.ts'
import { type Built, build } from './build.ts'
import type { BundleRequest } from './plugin.ts'
import { testRewrites } from './self-test.ts'

/** A build in a form that threads can send. */
export interface SharedBuild extends Omit<Built, 'map'> {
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
export function keyOf({ file, replaced, app }: BundleRequest): string {
  return JSON.stringify([file, replaced, app])
}

/** Like build(), unless an earlier thread has done the work. */
export async function buildOrReuse(
  esbuild: typeof Esbuild,
  request: BundleRequest,
  project: Project,
): Promise<Built> {
  const key = keyOf(request)
  const shared = known.find((one) => one.key === key)
  if (shared !== undefined) {
    // A build also teaches the project which other folders the program may read.
    for (const file of shared.outsideFiles) project.simulatedPathOf(file)
    return { ...shared, map: new SourceMap(JSON.parse(shared.mapText)) }
  }

  await testRewrites(esbuild)
  const { map, ...rest } = await build(esbuild, request, project)
  publish?.({ ...rest, key, outsideFiles: [...project.outsideFiles] })
  return { ...rest, map }
}
