// Types of the module that tools/build/page.mjs generates. The page's files are embedded in a
// module, so that bundlers include them.

declare module '#built' {
  /** The files of the page, by path. */
  export const FILES: Readonly<Record<string, string>>
  /** The code of web/client/reload-guard.ts. */
  export const RELOAD_GUARD: string
  /** The names in src/node/warnings/codes.ts, which has only types. */
  export const CODES: ReadonlySet<string>
  /** The files of cli/subcommands/dev/injected/, by path. */
  export const DEV_SCRIPTS: Readonly<Record<string, string>>
}
