// The errors with which Lyre's own services refuse a call. They are answers, so the serving node
// neither logs nor reports them.

const errors = new WeakSet<object>()

export function blameCaller(error: Error): void {
  errors.add(error)
}

export function isCallersError(error: unknown): boolean {
  return errors.has(error as object)
}
