// The version of package.json, which a test compares with it. An import of that file would make tsc
// copy it beside each compiled tool.

export const LYRE_VERSION = '0.14.0'
