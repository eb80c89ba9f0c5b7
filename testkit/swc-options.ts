import type { Options } from '@swc/core';

/** How the tests and `npm run start:dev` compile TypeScript. */
export const SWC_OPTIONS = {
  swcrc: false,
  jsc: {
    target: 'es2024',
    parser: { syntax: 'typescript', decorators: true },
    transform: { legacyDecorator: true, decoratorMetadata: true },
    keepClassNames: true,
  },
} satisfies Options;
