import { afterEach, expect } from '@jest/globals';
import { importGuideSpec } from './guide-spec.js';

// The checks use node:assert, which Jest doesn't count.
afterEach(() => expect.setState({ isExpectingAssertions: false }));

await importGuideSpec('docs/custom-store.md', 'storeContract(');
