// tools/build/page.mjs makes this module. The page is in a module, so that bundlers take it along.

declare module '#built' {
  /** The files of the page, by path. */
  export const FILES: Readonly<Record<string, string>>
}
