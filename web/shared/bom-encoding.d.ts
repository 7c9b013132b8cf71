// The type of the one function that Lyre uses of `@exodus/bytes`, for web/tsconfig.json. The
// package's own declarations would bring the types of Node.js into the check of browser code.

export function getBOMEncoding(input: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' | null
