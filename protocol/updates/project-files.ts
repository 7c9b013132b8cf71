// Recognizes the entries of a project that need care. All names begin with the top folder.
// Spec: facts.md.

const ENV_FILE = /\/\.env(?:\.[^/]+)?$/
const TEMPLATE = /\.(?:example|sample|template|dist|defaults)$/
const IN_PACKAGES = /^[^/]+\/node_modules(?:\/|$)/

/** Whether an entry is the version's `node_modules`, or lies in it. */
export function isInPackages(name: string): boolean {
  return IN_PACKAGES.test(name)
}

/** Whether a file is a `.env` or one of its variants, which usually hold secrets. */
export function isEnvFile(name: string): boolean {
  return ENV_FILE.test(name) && !TEMPLATE.test(name) && !isInPackages(name)
}

/** The name without its top folder. It is empty for the top folder itself. */
export function innerName(name: string): string {
  return name.replace(/^[^/]*\/?/, '')
}
