import { importGuideSpec } from './guide-spec.js';

await importGuideSpec('shop/src/invoices.spec.ts');
