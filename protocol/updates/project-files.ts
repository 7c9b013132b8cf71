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
  return ENV_FILE.test(name) && !isEnvTemplate(name) && !isInPackages(name)
}

/** Whether a file is named like a `.env`, but is only an example of one. */
export function isEnvTemplate(name: string): boolean {
  return ENV_FILE.test(name) && TEMPLATE.test(name)
}

/**
 * Whether a shipped file stays on a machine when the next version lacks it.
 * @param ignored the fact of the version that ships it.
 */
export function isKeptFile(name: string, ignored: ReadonlySet<string>): boolean {
  return isEnvFile(name) || ignored.has(innerName(name))
}

/** The name without its top folder. It is empty for the top folder itself. */
export function innerName(name: string): string {
  return name.replace(/^[^/]*\/?/, '')
}
