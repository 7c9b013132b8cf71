// The workloads of `lyre sim` in a build. `lyre/sim` does not export them, so they come from a file
// beside it.

import { existsSync } from 'node:fs'

/** The fields of a verdict that the benchmarks read. */
interface Verdict {
  readonly verdict: string
  readonly invariant?: string
  readonly digest: string
  readonly virtualSeconds: number
  readonly events: number
  readonly steps: number
  readonly records: number
}

interface Workloads {
  planRun(options: object): object
  run(plan: object, watch?: object, limits?: object): Promise<Verdict>
}

/** @param entry the URL of `lyre/sim` in that build. */
export function loadWorkloads(entry: string): Promise<Workloads> {
  // The last release has the second path.
  const urls = ['runs/run.js', 'run.js'].map((path) => new URL(path, entry))
  return import(String(urls.find((url) => existsSync(url)) ?? urls[0]))
}
