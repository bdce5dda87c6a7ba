// The lint and format rules of the web console and its tests. `.ci/lint` applies them.
// The format is checked by rules, because a formatter such as Biome breaks up the markup in the htm templates.
import js from '@eslint/js';
import stylistic from '@stylistic/eslint-plugin';
import globals from 'globals';

export default [
  js.configs.recommended,
  stylistic.configs.customize({ semi: true, braceStyle: '1tbs', jsx: false }),
  {
    languageOptions: { globals: globals.browser },
    rules: {
      '@stylistic/arrow-parens': ['error', 'as-needed'],
      '@stylistic/indent': ['error', 2, { ignoredNodes: ['TemplateLiteral *'] }],
      '@stylistic/max-len': ['error', 120],
      '@stylistic/max-statements-per-line': ['error', { max: 2 }],
      '@stylistic/operator-linebreak': ['error', 'before', { overrides: { '=': 'after' } }],
      '@stylistic/quotes': ['error', 'single', { avoidEscape: true, allowTemplateLiterals: 'always' }],
      // Lists and conditions wrap where the markup around them reads best.
      '@stylistic/list-style': 'off',
      '@stylistic/multiline-ternary': 'off',
      // The console looks for control characters to detect binary values.
      'no-control-regex': 'off',
    },
  },
  { files: ['tests/cluster/**'], languageOptions: { globals: globals.node } },
];
