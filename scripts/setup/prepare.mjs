// npm runs this to install the package from git, and to pack it. It does so several times, and only the first one builds.
import { setUpLibrary } from './build.mjs';

await setUpLibrary();
