// Sums the counts of several commands and prints one line: node scripts/test/total.ts <exit code> <file …>
import { existsSync, readFileSync } from 'node:fs';
import { lineOf } from '../../testkit/counts.ts';

const [status, ...files] = process.argv.slice(2);
const total = { passed: 0, failed: 0, skipped: 0 };
for (const file of files) {
  // A killed command writes no file, and counts as one failure.
  const {
    passed = 0,
    failed = 0,
    skipped = 0,
  } = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : { failed: 1 };
  total.passed += passed;
  total.failed += failed;
  total.skipped += skipped;
}
if (status !== '0' && total.failed === 0) total.failed = 1;
console.log(lineOf(total));
