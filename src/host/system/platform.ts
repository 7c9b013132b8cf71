// The platform that native addons have to be built for.

/** The system and the processor of this process. */
export const systemPlatform: { readonly system: string; readonly processor: string } = {
  system: process.platform,
  processor: process.arch,
}
