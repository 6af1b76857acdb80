// For tests/lint.sh. The patterns start at the root of the repository.
import js from '@eslint/js';
import globals from 'globals';
import typescript from 'typescript-eslint';

const pages = ['lib/http/page/web/**', 'examples/auction/**'];
const anywhere = ['lib/typescript/src/**'];

export default [
  js.configs.recommended,
  { rules: { 'eqeqeq': ['error', 'smart'], 'no-var': 'error', 'prefer-const': 'error' } },
  ...typescript.configs.recommended.map((part) => ({ ...part, files: ['**/*.ts'] })),
  { files: anywhere, languageOptions: { globals: globals['shared-node-browser'] } },
  { files: [...pages, 'tests/page/**'], languageOptions: { globals: globals.browser } },
  { ignores: [...pages, ...anywhere], languageOptions: { globals: globals.nodeBuiltin } },
];
